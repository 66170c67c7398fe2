#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

// What the detectors report.

namespace troupe::anomalies {

using seconds = std::chrono::duration<double>;

/// A time of the calendar. Seasons are learned by it, so it must go on across a restart.
using moment = std::chrono::sys_time<seconds>;

[[nodiscard]] constexpr moment moment_at(double seconds_since_1970) noexcept {
  return moment{seconds{seconds_since_1970}};
}

enum class severity : std::uint8_t { low, medium, high, critical };

/// The methods that vote. The first two are the statistics, and the other four the ensemble.
enum class member : std::uint8_t {
  adaptive_threshold,
  season,
  moving_average,
  quartile_fence,
  outlier_factor,
  isolation_forest,
};
inline constexpr std::size_t member_count = 6;

/// How a series departs from what was expected.
enum class symptom : std::uint8_t { above, below, erratic, stuck, unusual_shape, broken_relation };

[[nodiscard]] std::string_view to_string(severity level) noexcept;
[[nodiscard]] std::string_view to_string(member voter) noexcept;

/// A score of this much or more is an alarm, for every series, vote and mode.
inline constexpr double alarm_score = 0.5;

/// Returns the severity of an alarm with this score.
[[nodiscard]] severity severity_of(double score) noexcept;

/// The range in which a value was expected.
struct band {
  double low = 0;
  double expected = 0;
  double high = 0;
};

struct anomaly {
  std::string series = {};
  std::string partner = {};  // the other series of a broken relation
  moment time = {};          // of the point that raised the alarm
  moment since = {};         // when the series began to depart; not after `time`
  double value = 0;          // for a counter, its rate for each second
  band range = {};
  symptom kind = symptom::above;
  severity level = severity::low;
  double score = 0;                  // from `alarm_score` to 1; it is no probability
  double confidence = 0;             // from 0 to 1
  std::vector<member> members = {};  // those that agree
  seconds resolution = {};           // the span over which `value` is a mean; 0 for a single point
};

/// Returns one line for people, such as "latency is 480, above the expected 95 to 130". Names are
/// copied as they are, so the caller escapes the line for its medium.
[[nodiscard]] std::string describe(const anomaly& found);

/// Returns `metric{label="value"}`. Quotes are escaped, so that different labels never give the same name.
[[nodiscard]] std::string series_name(std::string_view metric,
                                      const std::map<std::string, std::string>& labels);

/// Returns a value with four significant digits, and without an exponent where that is short.
[[nodiscard]] std::string value_text(double value);

}  // namespace troupe::anomalies
