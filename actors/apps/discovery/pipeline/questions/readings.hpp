#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/tables/times.hpp>

namespace troupe::questions {

/// What a display or meter has shown of one quantity.
struct readings {
  std::string name;  // as hints and exports can have it
  std::vector<double> seconds =
      {};  // since the first message, ascending; empty for one value at any time, and with `lines`
  std::vector<double> values = {};
  double resolution = 1;   // of the last digit that was written
  std::string title = {};  // for people: the name, or a heading in a script that a name cannot have
  std::vector<double> lines = {};  // in place of times: the `message::source` of each, ascending
  std::string zone =
      {};  // "local" or "shared" (with a log that names none), if the zone changes the times
};

/// Returns at most 64 of the readings, at even distances.
[[nodiscard]] readings thinned(readings measured);

struct readings_table {
  std::vector<readings> quantities = {};
  std::vector<std::string> warnings = {};  // what was guessed or left out
};

/// Returns how the times of readings are read that were taken during a capture.
[[nodiscard]] tables::time_context context_of_capture(tables::period capture,
                                                      const tables::notation_options& options = {});

/// Reads a saved table with times and a column for each quantity (docs/reference/tables.md). A first
/// column with the heading `line` may take the place of the times.
[[nodiscard]] result<readings_table> parse_readings(std::string_view table,
                                                    const tables::time_context& context);

/// Reads the texts of --name, --value and --at. `time` may be empty.
[[nodiscard]] result<readings_table> parse_reading(const std::string& name,
                                                   const std::string& value,
                                                   const std::string& time,
                                                   const tables::time_context& context);

}  // namespace troupe::questions
