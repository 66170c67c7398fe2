#pragma once

#include <cstdint>
#include <optional>

#include "actors/modules/anomalies/signal_tracker.hpp"
#include "actors/modules/anomalies/votes.hpp"

namespace troupe::anomalies {

struct detection {
  double strength = 0;                // of the vote; from 1 on, the sample departs
  std::optional<band> range = {};     // unset during the warm-up
  std::optional<anomaly> alarm = {};  // without the name of the series and the resolution
};

/// Returns the score of a strength: 0.5 for 1, and never quite 1.
[[nodiscard]] double score_of(double strength) noexcept;

/// Watches one series at one resolution, in constant memory. `series_monitor` prepares the samples.
///
///     calm --- departs: alarm ---> episode --- three times as strong: alarm ---> episode
///       ^                             |
///       +--- 32 points that do not ---+      or 4 hours, if these have 4 points or more
class detector {
 public:
  static constexpr std::uint64_t warm_up_points = 100;
  static constexpr std::uint64_t quiet_points = 32;

  detection push(const sample& point, const detector_options& options);

  /// The number of points since the last that departed, which is 0 if the latest did.
  [[nodiscard]] std::uint64_t calm_points() const { return calm_points_; }
  [[nodiscard]] std::optional<double> period() const { return signals_.period(); }

  void transfer(state_archive& archive) {
    archive(calm_points_, alarm_strength_, ballot_, signals_);
  }

 private:
  [[nodiscard]] anomaly explain(const sample& point, const observation& seen, mode voters) const;

  std::uint64_t calm_points_ = quiet_points;
  double alarm_strength_ = 0;
  ballot ballot_;
  signal_tracker signals_;
};

}  // namespace troupe::anomalies
