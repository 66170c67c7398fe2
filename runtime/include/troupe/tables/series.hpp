#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/tables/times.hpp>

namespace troupe::tables {

/// The values of one column over time.
struct series {
  std::string heading = {};          // empty if the table has none
  std::size_t column = 0;            // counted from 1
  std::vector<double> seconds = {};  // ascending, as `time_reader` counts them
  std::vector<double> values = {};
  double resolution = 1;  // of the finest digit that is written, at most 1
};

struct series_table {
  std::vector<series> columns = {};  // those that have values
  /// What was guessed and what was left out. The caller must show these to the user.
  std::vector<std::string> warnings = {};
};

/// Reads a saved table that has a column of times, or one of dates and one of times of day, and columns
/// of numbers. Rows may stand in any order and have gaps. Columns of text and last rows without a time,
/// such as totals, are left out. Errors and warnings name the line or the column.
[[nodiscard]] result<series_table> read_series(std::string_view bytes, const time_context& context);

}  // namespace troupe::tables
