#pragma once

#include "runtime/node/scheduler.hpp"
#include "runtime/service/calls/awaiting_session.hpp"
#include "runtime/service/keys/key_runner.hpp"

// What the runner of keys shares with their lanes.

namespace troupe::detail {

[[nodiscard]] inline const keyed_request& job_in(const any_value& content) {
  const auto* const envelope = envelope_of<key_envelope>(content);
  if (envelope == nullptr) [[unlikely]]
    throw std::logic_error("a request to a keyed service has lost its key");
  return static_cast<const keyed_request&>(*envelope);
}

struct running_session : awaiting_session {
  explicit running_session(const key_runner_setup& setup) noexcept {
    encode = setup.encode;
    max_timers = setup.max_timers;
  }
};

[[nodiscard]] inline error check_no_outbox(const std::vector<key_send>& sends) {
  if (sends.empty()) return {};
  return {errc::bad_config, "only a stored key has an outbox: use `send` of the receiver's handle"};
}

}  // namespace troupe::detail
