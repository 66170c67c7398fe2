#pragma once

#include <troupe/tables/times.hpp>

#include "actors/modules/anomalies/replay.hpp"

namespace troupe::anomalies {

struct series_layout {
  tables::notation_options notation = {};
  // Columns by heading or number. What is empty is guessed.
  std::vector<std::string> keys =
      {};                 // They say which series a row belongs to. "none" names no column.
  std::string time = {};  // "rows" counts the rows.
  std::vector<std::string> values = {};
};

struct saved_recording : recording {
  // The columns that were taken. They are empty if the file is no table, and `time_column` if rows are counted.
  std::string time_column = {};
  std::vector<std::string> key_columns = {};
  std::vector<std::string> value_columns = {};

  [[nodiscard]] bool counts_rows() const { return time_column.empty() && !value_columns.empty(); }
  /// Names the columns in a sentence, if there are any.
  [[nodiscard]] std::string shape_text() const;
};

/// Reads what `read_saved_table` does, or the JSON of a Prometheus range query.
[[nodiscard]] result<saved_recording> read_recording(std::string_view text,
                                                     const series_layout& layout);

}  // namespace troupe::anomalies
