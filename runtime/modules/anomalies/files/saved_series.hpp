#pragma once

#include <troupe/tables/times.hpp>

#include "actors/anomalies/replay.hpp"

namespace troupe::anomalies {

struct series_layout {
  tables::notation_options notation = {};
  /// The headings of the columns that say which series a row belongs to. If there are none, and many times repeat,
  /// the columns of text do.
  std::vector<std::string> keys = {};
};

/// Reads a table with times, or the JSON of a Prometheus range query. `text` comes from `tables::decode_text`.
[[nodiscard]] result<recording> read_recording(std::string_view text, const series_layout& layout);

}  // namespace troupe::anomalies
