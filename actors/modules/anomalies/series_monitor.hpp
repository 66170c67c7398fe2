#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/result.hpp>

#include "actors/modules/anomalies/anomaly.hpp"
#include "actors/modules/anomalies/detector_options.hpp"

namespace troupe::anomalies {

/// What a monitor says about one point.
struct verdict {
  /// From 0 to 1. It reaches `alarm_score` exactly when `alarm` is set: a suppressed repeat stays below.
  double score = 0;
  std::optional<double> value = {};  // what was watched: the point, or the rate of a counter
  std::optional<band> range = {};    // unset while the monitor learns
  std::optional<anomaly> alarm = {};
  bool is_anomalous = false;  // An alarm was raised, and the series has not calmed down since.
};

/// Watches one series, point by point, and never looks ahead. It turns a counter into a rate, and gives
/// a fast feed to further detectors as means of 30 seconds or of 5 minutes, so that an outage is seen
/// at once and a leak over days. Each resolution takes about 15 KB. It raises no alarm for the first
/// `warm_up_points` points.
class series_monitor {
 public:
  static constexpr std::size_t warm_up_points = 100;

  /// Throws `std::invalid_argument` for a sensitivity out of its range.
  explicit series_monitor(std::string name, const detector_options& options = {});
  series_monitor(series_monitor&&) noexcept;
  series_monitor& operator=(series_monitor&&) noexcept;
  ~series_monitor();

  /// A value that is not finite or beyond 1e18, and a time before the last one, is skipped with a
  /// score of 0 and without `value`. After 16 such times in a row the clock counts as set back. Times may
  /// repeat, and have gaps and uneven steps.
  verdict push(moment time, double value);

  [[nodiscard]] bool is_counter() const;
  /// The period other than a day or a week that was found in the data.
  [[nodiscard]] std::optional<seconds> period() const;

  /// Returns all that was learned, as bytes with a version and a checksum.
  [[nodiscard]] std::string save() const;

  /// Returns a monitor that goes on exactly as the saved one would. The error is `bad_input` for bytes
  /// that are damaged, of another version, or of another kind of series.
  [[nodiscard]] static result<series_monitor> load(std::string name,
                                                   const detector_options& options,
                                                   std::string_view bytes);

 private:
  struct state;
  std::unique_ptr<state> state_;
};

}  // namespace troupe::anomalies
