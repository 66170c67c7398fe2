#pragma once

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
    if (!is_closed_) added_.push_back(std::move(function));
    return !is_closed_;
  }

  /// Makes those that were added so far available to `next`.
  void collect() {
    if (2 * position_ > std::ssize(taken_))
      taken_.erase(taken_.begin(), taken_.begin() + std::exchange(position_, 0));
    const std::lock_guard hold(lock_);
    if (added_.empty()) return;
    if (taken_.empty()) return taken_.swap(added_);
    std::ranges::move(added_, std::back_inserter(taken_));
    added_.clear();
  }
  [[nodiscard]] bool has_next() const noexcept { return position_ < std::ssize(taken_); }
  [[nodiscard]] posted_function next() { return std::move(taken_.begin()[position_++]); }

  /// Destroys all without a call.
  void close() {
    {
      const std::lock_guard hold(lock_);
      is_closed_ = true;
    }
    taken_.clear();
    added_.clear();
  }

 private:
  spin_lock lock_;
  std::vector<posted_function> added_;
  bool is_closed_ = false;
  std::vector<posted_function> taken_;
  std::ptrdiff_t position_ = 0;
};

}  // namespace troupe::detail
