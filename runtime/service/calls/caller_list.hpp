#pragma once

#include <atomic>
#include <memory>

#include "runtime/node/watchdog.hpp"
#include "runtime/service/calls/open_request_count.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

class dispatcher;

/// Calls a callback of the program, if there is one. Its exception is logged, and must not end a router.
void invoke_callback(watchdog::callback& done, any_result&& response, const logger& log);

/// The calls of one service that have no response yet. Thread-safe.
class caller_list final : public watched_calls {
 public:
  /// A part of the record of a call. Between `add` and `remove`, the watchdog may take its callback.
  using entry = deadline_list::entry;

  /// `watch` and `calls` may be null.
  caller_list(std::shared_ptr<open_request_count> in_node, std::shared_ptr<watchdog> watch,
              std::shared_ptr<dispatcher> calls, logger log)
      : in_node_(std::move(in_node)),
        watch_(std::move(watch)),
        calls_(std::move(calls)),
        log_(std::move(log)) {}

  void add(entry& call) {
    in_node_->add();
    {
      const std::lock_guard hold(lock_);
      deadlines_.add(call);
      if (call.is_admitted) admitted_.store(admitted() + 1, std::memory_order_relaxed);
      size_.store(size() + 1, std::memory_order_relaxed);
    }
    if (watch_) watch_->expect(call.deadline);
  }
  void remove(entry& call) {
    const std::lock_guard hold(lock_);
    deadlines_.remove(call);
    if (call.is_admitted) admitted_.store(admitted() - 1, std::memory_order_relaxed);
    size_.store(size() - 1, std::memory_order_relaxed);
  }
  /// Follows `remove`, because the caller may send its next request at once. A stop of the node waits for it.
  void finish(watchdog::callback& done, any_result&& response) const {
    invoke_callback(done, std::move(response), log_);
    in_node_->remove();
  }

  [[nodiscard]] std::uint64_t size() const noexcept {
    return size_.load(std::memory_order_relaxed);
  }
  /// The entries with `is_admitted`.
  [[nodiscard]] std::uint64_t admitted() const noexcept {
    return admitted_.load(std::memory_order_relaxed);
  }
  /// Those whose callers still wait, since the watchdog has not ended them.
  [[nodiscard]] std::uint64_t awaited();
  time_point end_calls(time_point latest_deadline, const error& reason) override;

  std::atomic<std::uint64_t> deferred = 0;  // see `routed_service_client::add_deferred`

 private:
  const std::shared_ptr<open_request_count> in_node_;
  const std::shared_ptr<watchdog> watch_;
  const std::shared_ptr<dispatcher> calls_;
  const logger log_;
  spin_lock lock_;
  deadline_list deadlines_;
  std::atomic<std::uint64_t> size_ = 0;
  std::atomic<std::uint64_t> admitted_ = 0;
};

}  // namespace troupe::detail
