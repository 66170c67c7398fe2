#pragma once

#include <array>
#include <cstdint>

#include "actors/modules/anomalies/anomaly.hpp"
#include "actors/modules/anomalies/fences.hpp"
#include "actors/modules/anomalies/seasons.hpp"
#include "actors/modules/anomalies/shape_memory.hpp"

namespace troupe::anomalies {

/// One value of a series, with what is known about its feed. Times are in seconds.
struct sample {
  double time = 0;
  double value = 0;
  double step = 1;   // the usual time between two samples
  double grain = 0;  // what one event adds to the value of a series that counts; 0 for others
};

/// Where a signal stands against the nearer of its fences. Both amounts are fractions of the
/// width of the fences.
struct finding {
  double evidence = 0;  // beyond the edge, which few blocks reach
  double support = 0;   // beyond the median peak
  double since = 0;
  bool is_low = false;
};

struct observation {
  std::array<finding, signals::count> findings = {};
  band range = {};
  bool knows_shapes = false;  // Without their fences, the two members that compare shapes abstain.
};

/// Derives the signals from each sample, measures them against their fences, and then learns from them.
/// It does not decide what is an alarm.
class signal_tracker {
 public:
  /// Without `has_all_signals`, only those of the default are measured, and no shape is compared.
  observation push(const sample& point, bool has_all_signals);

  [[nodiscard]] std::uint64_t count() const { return count_; }
  [[nodiscard]] std::optional<double> period() const { return seasons_.period(); }
  void transfer(state_archive& archive);

 private:
  void track_level(const sample& point);
  /// Returns the forecast.
  double track_season(const sample& point);
  void track_shape(const sample& point);
  [[nodiscard]] finding measure(std::size_t index, const sample& point) const;
  /// Limits a value to the fences of a signal and a margin.
  [[nodiscard]] double clipped(std::size_t index, double value, double grain) const;
  [[nodiscard]] double min_difference() const;

  std::uint64_t count_ = 0;
  signal_values values_{};
  std::array<double, 2> last_values_{};
  std::array<double, 2> last_scaled_{};
  double level_ = 0;
  double variance_ = 0;
  double recent_change_ = 0;  // of the residual from point to point
  double usual_change_ = 0;
  double repeat_ratio_ = 0;
  bool has_negatives_ = false;
  fence_set fences_;
  season_model seasons_;
  season_profile<48, day_seconds> noise_;
  shape_memory shapes_;
};

}  // namespace troupe::anomalies
