#pragma once

#include <deque>
#include <vector>

#include "runtime/service/keys/key_cell.hpp"
#include "runtime/service/worker/handler_runner.hpp"

namespace troupe::detail {

/// Has `key_supervisor::proceed` called for parked keys, on the workers of their service and between two requests. Hooks are no
/// requests, so they need no permit. Each key is one step, so a line of any number of generations needs no stack.
///
/// Where no worker can come, as after `close`, the calling thread does it.
///
/// Thread-safe. It has a lock because the end of a key cannot wait for a message; no other is taken under it.
class life_steps {
 public:
  life_steps(local_keys& keys, std::size_t workers) : keys_(keys), workers_(workers) {}

  void add(std::shared_ptr<entity_cell> cell);
  /// For each incarnation of the worker with this index.
  void attach(std::size_t index, const handler_runner& runner);
  void detach(std::size_t index, const handler_runner& runner);
  void close();

 private:
  struct worker {
    const handler_runner* runner = nullptr;  // only to compare
    std::weak_ptr<task_scope> scope = {};
    std::shared_ptr<const worker_queue> queue = {};
    bool is_called = false;
  };
  using lock = std::unique_lock<spin_lock>;

  /// Releases the lock.
  void call_workers(lock& hold);
  void run(std::size_t index, const std::shared_ptr<task_scope>& scope);
  [[nodiscard]] std::shared_ptr<entity_cell> take();

  local_keys& keys_;
  spin_lock lock_;
  std::deque<std::shared_ptr<entity_cell>> waiting_;
  std::vector<worker> workers_;
  bool is_closed_ = false;
};

}  // namespace troupe::detail
