#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>

namespace troupe::questions {

/// What a display or meter has shown of one quantity.
struct readings {
  std::string name;
  std::vector<double> seconds =
      {};  // since the first message, ascending; empty for one value at any time
  std::vector<double> values = {};
  double resolution = 1;  // of the last digit that was written

  /// Appends a value such as "23.5" or "23,5". Returns false if it is no finite number.
  bool add_value(std::string_view text);
};

/// Reads a time, and returns the seconds since `start`, which counts from 1970. The forms are seconds
/// since `start`, seconds since 1970, "12:03", "12:03:10" and "2024-01-15 12:03:10". Times are local
/// unless they end in Z. One without a date is at most an hour before `start`.
[[nodiscard]] std::optional<double> parse_time(std::string_view text, double start);

/// Reads a table whose first column has times, and each further one a quantity. A first line without a
/// time has their names. Commas, semicolons or tabs separate the cells, which may be empty. The error
/// names the line.
[[nodiscard]] result<std::vector<readings>> parse_readings(std::string_view table, double start);

}  // namespace troupe::questions
