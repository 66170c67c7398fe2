#pragma once

#include <troupe/ids.hpp>

#include <chrono>

namespace troupe::resilience {

/// Returns `from + span`, limited to the maximum of `time_point`.
[[nodiscard]] constexpr time_point later(time_point from, duration span) noexcept {
  return span > duration{0} && from > time_point::max() - span ? time_point::max() : from + span;
}

/// Converts the readings of a clock that may jump to a time that never goes back. Pure.
///
/// If a reading is at most `slack` before the newest one, it only arrived late, and the time stands
/// still. If it is further back, the clock has jumped: the time continues from where it was, so
/// that nothing waits for the clock to catch up. A jump ahead is accepted, since it cannot be
/// distinguished from a long sleep.
class monotonic_time {
 public:
  static constexpr duration slack = std::chrono::seconds(1);

  /// Returns the time at this reading of the clock.
  [[nodiscard]] time_point at(time_point reading) noexcept {
    if (reading < newest_) {
      if (newest_ - reading <= slack) return newest_ + shift_;
      shift_ += newest_ - reading;
    }
    newest_ = reading;
    return newest_ + shift_;
  }

  /// Returns the time at a future reading, such as a deadline, provided that the clock does not
  /// jump.
  [[nodiscard]] time_point ahead(time_point reading) const noexcept {
    return later(reading, shift_);
  }

  /// Returns the reading of the clock at `time`, provided that the clock does not jump.
  [[nodiscard]] time_point reading_at(time_point time) const noexcept { return time - shift_; }

 private:
  time_point newest_ = time_point::min();
  duration shift_{0};
};

}  // namespace troupe::resilience
