#pragma once

#include <array>
#include <cmath>
#include <cstdint>
#include <optional>

#include "actors/modules/anomalies/state_archive.hpp"

// Forecasts from what a series did at the same phase before. Times and steps are in seconds.

namespace troupe::anomalies {

inline constexpr std::uint32_t day_seconds = 86'400;
inline constexpr std::uint32_t week_seconds = 7 * day_seconds;

/// The mean value at each phase of a period of the calendar.
template <std::size_t Slots, std::uint32_t Period>
class season_profile {
 public:
  /// Interpolates between the two nearest slots. Returns `fallback` if neither has been seen.
  [[nodiscard]] double forecast(double time, double fallback) const {
    const double position = position_of(time);
    const slot& before = slots_[static_cast<std::size_t>(position) % Slots];
    const slot& after = slots_[static_cast<std::size_t>(position + 1) % Slots];
    if (before.points == 0) return after.points == 0 ? fallback : after.mean;
    if (after.points == 0) return before.mean;
    return before.mean + (position - std::floor(position)) * (double{after.mean} - before.mean);
  }

  /// `periods` is how many of them are remembered.
  void learn(double time, double value, double step, double periods) {
    slot& nearest = slots_[(static_cast<std::size_t>(2 * position_of(time)) + 1) / 2 % Slots];
    const double max_points = periods * std::max(1.0, Period / (Slots * step));
    nearest.points = static_cast<float>(std::min(nearest.points + 1.0, max_points));
    nearest.mean += static_cast<float>((value - nearest.mean) / nearest.points);
  }

  void transfer(state_archive& archive) { archive(slots_); }

 private:
  struct slot {
    float mean = 0;
    float points = 0;
    void transfer(state_archive& archive) { archive(mean, points); }
  };

  static double position_of(double time) {
    const double periods = time / Period;
    return (periods - std::floor(periods)) * Slots;
  }

  std::array<slot, Slots> slots_{};
};

/// Finds a period of 4 to 80 bins by the autocorrelation of the last 256 bins, and forecasts the median of
/// the last three periods. A period that is slightly off does no harm, since no phase is kept.
class cycle_finder {
 public:
  /// The finder starts anew when `bin_seconds` changes by much, after a long gap, and when time goes back.
  void learn(double time, double value, double bin_seconds);
  [[nodiscard]] std::optional<double> forecast(double time) const;
  [[nodiscard]] std::optional<double> period() const;

  void transfer(state_archive& archive);

 private:
  static constexpr std::size_t bin_count = 256;
  static constexpr std::size_t max_lag = 80;

  [[nodiscard]] double value_at(double position) const;
  void search();

  double start_ = 0;
  double bin_seconds_ = 0;
  double lag_ = 0;              // in bins; 0 without a period
  std::uint64_t open_bin_ = 0;  // counted from `start_`
  std::uint64_t next_search_ = 96;
  std::uint32_t open_points_ = 0;
  std::array<float, bin_count> bins_{};
};

/// Blends the forecasts of the day, the week and two cycles by how well each has done lately.
class season_model {
 public:
  static constexpr std::size_t forecaster_count = 4;

  struct forecasts {
    std::array<double, forecaster_count> each = {};
    double blend = 0;
  };

  /// `level` stands in for a phase that has not been seen.
  [[nodiscard]] forecasts forecast(double time, double level) const;
  /// The profiles learn `clipped`, so that an incident is not expected again on the next day.
  void learn(double time, double value, double clipped, double step, const forecasts& last);

  /// The period of the cycle that forecasts best, unless the day or the week does as well.
  [[nodiscard]] std::optional<double> period() const;

  void transfer(state_archive& archive) { archive(count_, errors_, day_, week_, cycles_); }

 private:
  std::uint64_t count_ = 0;
  std::array<double, forecaster_count> errors_{};
  season_profile<96, day_seconds> day_;
  season_profile<168, week_seconds> week_;
  std::array<cycle_finder, 2> cycles_{};  // with bins of 1 step and of 12
};

}  // namespace troupe::anomalies
