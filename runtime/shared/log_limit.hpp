#pragma once

#include <troupe/ids.hpp>

#include <chrono>
#include <mutex>

#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

/// Admits 100 lines of one kind in 10 s, for failures that many keys may have at once. Thread-safe.
class log_limit {
 public:
  [[nodiscard]] bool admits(time_point now) {
    constexpr int max_lines = 100;
    const std::lock_guard hold(lock_);
    if (now >= period_end_) {
      period_end_ = now + std::chrono::seconds(10);
      lines_ = 0;
    }
    return lines_ < max_lines && ++lines_ > 0;
  }

 private:
  spin_lock lock_;
  int lines_ = 0;
  time_point period_end_ = time_point::min();
};

}  // namespace troupe::detail
