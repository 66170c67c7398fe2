#pragma once

#include <troupe/keyed.hpp>

#include <atomic>
#include <memory>
#include <string>

#include "runtime/service/calls/keyed_work.hpp"
#include "runtime/service/keys/remembered_requests.hpp"
#include "runtime/service/keys/saved_object.hpp"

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
  mutable key_state state;                          // The key takes it.
  any_value request = {};                           // that it responds to
  std::optional<remembered_request> identity = {};  // It is remembered with the state.
};

/// `response` is null if the value had no envelope.
[[nodiscard]] error check_keyed_response(const keyed_response* response, const void* request);

/// Null unless the session is an open `turn`. Only its scope may ask.
[[nodiscard]] const std::shared_ptr<const keyed_request>& request_of_session(
    const key_lifetime* session);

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
  std::shared_ptr<key_origin> origin = std::make_shared<key_origin>();
};

/// The supervised worker behind a keyed service. It runs a `turn` for each request that the router gives it.
[[nodiscard]] std::unique_ptr<any_worker> make_key_runner(key_runner_setup setup);

}  // namespace troupe::detail
