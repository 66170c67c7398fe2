#pragma once

#include <troupe/ids.hpp>

#include <chrono>
#include <concepts>

namespace troupe {

/// Any `std::chrono` duration as an argument. One beyond a century, such as `seconds::max()`, counts as
/// a century, so neither its conversion nor its sum with a time point overflows. NaN counts as 0.
class time_limit {
 public:
  static constexpr duration century = std::chrono::years(100);

  constexpr time_limit() = default;
  template <class Rep, class Period>
  // NOLINTNEXTLINE(google-explicit-constructor): callers pass `50ms`
  constexpr time_limit(std::chrono::duration<Rep, Period> time) {
    const double seconds = std::chrono::duration<double>(time).count();
    constexpr double max_seconds = std::chrono::duration<double>(century).count();
    if (seconds >= max_seconds) {
      value = century;
    } else if (seconds <= -max_seconds) {
      value = -century;
    } else if (seconds < max_seconds) {
      value = std::chrono::duration_cast<duration>(time);
    }
  }
  template <std::convertible_to<duration> Time>
  // NOLINTNEXTLINE(google-explicit-constructor): it takes all that a `duration` takes
  constexpr time_limit(const Time& time) : time_limit(static_cast<duration>(time)) {}

  duration value{0};
};

}  // namespace troupe
