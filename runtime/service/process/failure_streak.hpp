#pragma once

#include <troupe/ids.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace troupe::detail {

/// Decides when the process of one worker has failed for so long that a new one is worth its start. Unlike the router's
/// ejection it needs no sibling that does better. So the requests may be at fault, and each replacement doubles the time.
class failure_streak {
 public:
  static constexpr std::uint64_t min_failures = 10;
  static constexpr duration first_min_time = std::chrono::seconds(5);
  static constexpr duration max_min_time = std::chrono::minutes(10);
  static constexpr duration hold_time = std::chrono::seconds(1);

  void record_success(time_point now) noexcept {
    clear();
    if (now - last_replacement_ >= max_min_time) min_time_ = first_min_time;
  }
  /// Failures at the same moment, as those of a batch, count once.
  void record_failure(time_point now) noexcept {
    if (failures_ > 0 && now == last_) return;
    if (failures_++ == 0) first_ = now;
    last_ = now;
  }
  void record_replacement(time_point now) noexcept {
    last_replacement_ = now;
    min_time_ = std::min(2 * min_time_, max_min_time);
  }
  /// For each new process.
  void clear() noexcept { failures_ = 0; }

  [[nodiscard]] bool is_too_long() const noexcept {
    return failures_ >= min_failures && last_ - first_ >= min_time_;
  }
  /// Until then, a process whose streak is too long gets no request, so that it becomes idle. One long request, such as
  /// a stream, must not keep all callers out.
  [[nodiscard]] time_point end_of_hold() const noexcept { return last_ + hold_time; }

 private:
  std::uint64_t failures_ = 0;
  time_point first_;
  time_point last_;
  time_point last_replacement_;
  duration min_time_ = first_min_time;
};

}  // namespace troupe::detail
