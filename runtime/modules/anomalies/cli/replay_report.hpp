#pragma once

#include <iosfwd>

#include "runtime/modules/anomalies/files/saved_series.hpp"

namespace troupe::anomalies {

/// "2026-01-31 12:00:00" in UTC, with milliseconds if there are any, or "row 7" if rows are counted.
[[nodiscard]] std::string time_text(double time, const saved_recording& input);

/// With nine decimals, and never rounded up to an alarm.
[[nodiscard]] std::string score_text(double score);

/// Writes `timestamp,anomaly_score` for each row.
void write_scores(std::ostream& out, const recording& input, const replay_result& found);

/// A page without scripts that lists the incidents, and draws each series with its expected band.
[[nodiscard]] std::string replay_page(std::string_view title, const saved_recording& input,
                                      const replay_result& found);

}  // namespace troupe::anomalies
