#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "actors/modules/anomalies/detector_options.hpp"
#include "actors/modules/anomalies/signal_tracker.hpp"

namespace troupe::anomalies {

/// Turns raw points into samples. It skips what is unusable, estimates the step, notices whole numbers,
/// and turns a counter into its rate for each second.
class feed_reader {
 public:
  explicit feed_reader(series_kind kind) : kind_(kind), is_counter_(kind == series_kind::counter) {}

  /// Returns `nullopt` for a point that is skipped. A counter has no rate at its first point, at a reset,
  /// and after a gap of more than three steps.
  std::optional<sample> read(double time, double value);

  /// For `series_kind::automatic` this may change, and what was learned before then is of no use.
  [[nodiscard]] bool is_counter() const { return is_counter_; }

  void transfer(state_archive& archive);

 private:
  void track_step(double gap);
  void guess_kind(double value);

  series_kind kind_;
  bool is_counter_;
  bool is_whole_ = true;
  std::uint64_t points_ = 0;
  std::uint64_t gap_count_ = 0;
  std::uint32_t backward_points_ = 0;  // in a row
  std::uint32_t rises_ = 0;
  std::uint32_t falls_ = 0;
  std::uint32_t resets_ = 0;
  double last_time_ = 0;
  double last_value_ = 0;
  double step_ = 300;  // until there is a gap
  std::array<double, 15> gaps_{};
};

}  // namespace troupe::anomalies
