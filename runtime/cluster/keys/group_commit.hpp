#pragma once

#include <deque>
#include <functional>
#include <vector>

#include "actors/cluster/cluster_context.hpp"

namespace troupe::cluster {

/// Lets the writes of keys share commits. One commit runs at a time, and the writes that arrive
/// meanwhile form the next group, so no write waits for a timer. All calls and callbacks are on one thread.
///
/// A key has one open request to the store, which bounds the queue and keeps the order with its claims
/// and erasures. If a key is dropped and claimed again while its write waits, that write is fenced.
class group_commit {
 public:
  static constexpr std::size_t max_writes = 64;
  static constexpr std::size_t max_group_bytes = 256U << 10U;  // of states and timers
  static constexpr std::size_t max_write_bytes = 64U << 10U;

  struct dependencies {
    /// Commits all writes or none, and calls back once, after it has returned.
    std::function<void(std::vector<store_request>, lease_store::callback)> commit;
    std::function<time_point()> now;
  };

  explicit group_commit(dependencies deps) : deps_(std::move(deps)) {}

  /// Whether the request is a write that deletes nothing, and so small that it does not hold up the others.
  [[nodiscard]] static bool accepts(const store_request& request);
  /// Takes requests that it `accepts`, or else only claims, and calls `done` after its commit. If its turn does not come
  /// within `max_wait`, it fails without being written.
  void submit(store_request request, duration max_wait, lease_store::callback done);

 private:
  struct pending_write {
    store_request request;
    time_point deadline;
    lease_store::callback done;
  };

  void advance();
  [[nodiscard]] std::vector<pending_write> take_group();
  void commit(std::vector<pending_write> writes);

  const dependencies deps_;
  std::deque<pending_write> waiting_;
  std::size_t open_commits_ = 0;  // more than 1 while the writes of a fenced group are repeated
};

}  // namespace troupe::cluster
