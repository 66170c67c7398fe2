#pragma once

#include <troupe/keyed.hpp>

#include <atomic>
#include <memory>
#include <string>

#include "runtime/service/calls/keyed_work.hpp"

namespace troupe::detail {

/// What a runner gets of a `key_request`: the message, with all that its key has.
struct keyed_request : key_envelope {
  std::string service;     // its name in the cluster; empty if the key stays on its node
  std::uint64_t hold = 0;  // tells this request from the others that have had the key
  any_value request;
  // The first attempt takes the worker: one that has crashed may have changed it.
  mutable key_state state;
  std::function<void()> release;  // frees the key; it may be empty
  mutable std::atomic<bool> is_worker_taken = false;
  mutable std::atomic<bool> is_released = false;
};

struct keyed_response {
  any_value response;
  mutable key_state state;  // The key takes it.
  any_value request = {};   // that it responds to
};

/// `response` is null if the value had no envelope.
[[nodiscard]] error check_keyed_response(const keyed_response* response, const void* request);

/// Null without a session, and once its request is gone.
[[nodiscard]] std::shared_ptr<const keyed_request> request_of_session(const key_lifetime* session);

/// If this thread sends a call for a coroutine of a key, returns the request of that coroutine, once.
[[nodiscard]] inline std::shared_ptr<const keyed_request> take_awaiting_request() {
  return request_of_session(std::exchange(awaiting_key::of_thread, nullptr));
}

struct key_runner_setup {
  keyed_factory make;
  std::string (*encode)(const any_value&) = nullptr;  // see `key_session`
  std::uint32_t max_timers = 0;
  bool saves = true;
  keyed_class worker = {};
  // The runners of one version of the service share it, and mark the workers that they make with it.
  std::shared_ptr<const void> origin = std::make_shared<char>();
};

/// The supervised worker behind a keyed service. Each request brings the worker of its key along, and the
/// response takes it back. A worker of another version is replaced by one that is restored from its state.
///
/// Without `save` it begins each request once at most, and changes its state in place. An exception,
/// or the end of the runner during a handler, is a failure of the key.
[[nodiscard]] std::unique_ptr<any_worker> make_key_runner(key_runner_setup setup);

}  // namespace troupe::detail
