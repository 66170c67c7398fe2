#pragma once

#include <troupe/keyed.hpp>

#include <atomic>
#include <memory>
#include <string>

#include "actors/cluster/cluster_context.hpp"
#include "runtime/service/keyed_work.hpp"

namespace troupe::cluster {

/// A request to a keyed service, with all that its key has.
struct keyed_request : detail::key_envelope {
  std::string service;
  std::uint64_t hold = 0;  // see `KeyHold.serial`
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

/// If this thread sends `call` to a key for a coroutine of another key, notes that in both, and
/// returns the request of that coroutine.
[[nodiscard]] std::weak_ptr<const keyed_request> link_to_awaiting_key(wire::Call& call);

struct key_runner_setup {
  detail::keyed_factory make;
  const std::type_info* request_type = nullptr;
  std::uint32_t max_timers = 0;
  // The runners of one version of the service share it, and mark the workers that they make with it.
  std::shared_ptr<const void> origin = std::make_shared<char>();
};

/// The supervised worker behind a keyed service. Each request brings the worker of its key along, and the
/// response takes it back. A worker of another version is replaced by one that is restored from its state.
[[nodiscard]] std::unique_ptr<detail::any_worker> make_key_runner(key_runner_setup setup);

}  // namespace troupe::cluster
