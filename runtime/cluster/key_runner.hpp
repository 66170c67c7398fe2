#pragma once

#include <troupe/keyed.hpp>

#include <atomic>
#include <memory>
#include <string>

#include "actors/cluster/cluster_context.hpp"

namespace troupe::cluster {

/// A request to a keyed service, with all that its key has.
struct keyed_request {
  std::string key;
  detail::any_value request;
  mutable key_state
      state;  // The first attempt takes the worker: one that has crashed may have changed it.
  std::function<void()> release;  // see `call_control`
  mutable std::atomic<bool> is_worker_taken = false;
  mutable std::atomic<bool> is_released = false;
};

struct keyed_response {
  detail::any_value response;
  key_state state;
  detail::any_value request = {};  // that it responds to
};

/// Interceptors see the program's own request and response. What the cluster adds to them travels in
/// the deleter of their pointer.
template <class Envelope>
struct envelope_holder {
  std::shared_ptr<const Envelope> envelope;
  void operator()(const void* /*content*/) const noexcept {}
};

template <class Envelope>
detail::any_value enclose(const detail::any_value& content,
                          std::shared_ptr<const Envelope> envelope) {
  return {content.get(), envelope_holder<Envelope>{std::move(envelope)}};
}

/// Returns null for a value that an interceptor has made.
template <class Envelope>
const Envelope* envelope_of(const detail::any_value& content) {
  const auto* holder = std::get_deleter<envelope_holder<Envelope>>(content);
  return holder == nullptr ? nullptr : holder->envelope.get();
}

struct key_runner_setup {
  detail::keyed_factory make;
  const std::type_info* request_type = nullptr;
  std::uint32_t max_timers = 0;
};

/// The supervised worker behind a keyed service. Each request brings the worker of its key along, and the
/// response takes it back.
[[nodiscard]] std::unique_ptr<detail::any_worker> make_key_runner(key_runner_setup setup);

}  // namespace troupe::cluster
