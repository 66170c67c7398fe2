#pragma once

#include <atomic>
#include <mutex>
#include <vector>

#include "runtime/service/calls/service_job.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

/// The functions that wait for one worker, in their order. Any thread may `add`; the rest is for the worker.
class posted_functions {
 public:
  /// Returns false, and leaves the function to the caller, after `close`.
  [[nodiscard]] bool add(posted_function&& function) {
    const std::lock_guard hold(lock_);
    if (is_closed_) return false;
    added_.push_back(std::move(function));
    has_added_.store(true, std::memory_order_relaxed);
    return true;
  }

  /// Makes those that were added so far available to `next`.
  /// A function that it misses wakes the worker again.
  void collect() {
    if (!has_added()) return;
    if (2 * position_ > std::ssize(taken_))
      taken_.erase(taken_.begin(), taken_.begin() + std::exchange(position_, 0));
    const std::lock_guard hold(lock_);
    has_added_.store(false, std::memory_order_relaxed);
    if (taken_.empty()) return taken_.swap(added_);
    std::ranges::move(added_, std::back_inserter(taken_));
    added_.clear();
  }
  [[nodiscard]] bool has_added() const noexcept {
    return has_added_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] bool has_next() const noexcept {
    return taken_.begin() + position_ != taken_.end();
  }
  [[nodiscard]] posted_function next() { return std::move(taken_.begin()[position_++]); }

  /// Destroys all without a call.
  void close() {
    {
      const std::lock_guard hold(lock_);
      is_closed_ = true;
    }
    taken_.clear();
    position_ = 0;
    added_.clear();
  }

 private:
  spin_lock lock_;
  std::vector<posted_function> added_;
  std::atomic<bool> has_added_ = false;
  bool is_closed_ = false;
  std::vector<posted_function> taken_;
  std::ptrdiff_t position_ = 0;
};

}  // namespace troupe::detail
