#pragma once

#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <vector>

#include "actors/cluster/cluster_context.hpp"

namespace troupe::cluster {

/// Lets the writes of keys share commits. One commit runs at a time, and the writes that arrive
/// meanwhile form the next group, so no write waits for a timer. Only a commit that stalls is passed.
/// All calls and callbacks are on one thread.
///
/// A key has one open request to the store, which bounds the queue and keeps the order with its claims
/// and erasures. If a key is dropped and claimed again while its write waits, that write is fenced.
class group_commit {
 public:
  static constexpr duration stall_time = std::chrono::milliseconds(100);
  static constexpr std::size_t max_group_bytes = 256U << 10U;
  static constexpr std::size_t max_write_bytes = 64U << 10U;

  using group = std::shared_ptr<const std::vector<store_request>>;

  struct dependencies {
    /// Commits all writes or none, and calls back once, after it has returned.
    std::function<void(group, lease_store::callback)> commit;
    std::function<time_point()> now;
    /// How many commits may stall before the writes wait for them.
    std::function<std::size_t()> max_stalled = [] { return 0; };
  };

  explicit group_commit(dependencies deps) : deps_(std::move(deps)) {}

  /// Whether the request is a write that deletes nothing, and so small that it does not hold up the others.
  [[nodiscard]] static bool accepts(const store_request& request);
  /// Takes requests that it `accepts`, or else only claims, and calls `done` after its commit. If its turn does not come
  /// within `max_wait`, it fails without being written.
  void submit(store_request request, duration max_wait, lease_store::callback done);
  /// Begins a commit if one may run. To be called now and then, so that a stall is noticed.
  void advance();
  [[nodiscard]] std::size_t open() const noexcept { return open_commits_.size(); }

 private:
  struct pending_write {
    store_request request;
    time_point deadline;
    lease_store::callback done;
  };

  [[nodiscard]] bool may_begin() const;
  void commit_next();
  void commit(const group& writes, std::vector<lease_store::callback> callbacks);
  void finish(const group& writes, const std::vector<lease_store::callback>& callbacks,
              const result<store_response>& response);

  const dependencies deps_;
  std::deque<pending_write> waiting_;
  std::list<time_point> open_commits_;  // their starts, in order
};

}  // namespace troupe::cluster
