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

/// The deleter of the worker of a key with `save`.
struct worker_owner {
  std::shared_ptr<any_keyed_worker> worker;
  std::shared_ptr<key_origin> origin;
  // What it saved before its first request, if that lacks a field of the key's bytes, and until a request changes it.
  std::unique_ptr<const std::string> first_state = {};
  bool has_saved = false;

  void operator()(any_keyed_worker* /*address*/) {
    run_off_links([ending = std::move(worker)] {});
  }
};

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
