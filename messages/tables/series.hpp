#pragma once

#include <troupe/tables/series.hpp>
#include <troupe/tables/table.hpp>

// The first half of `read_series`, for readers that need the rows in the order of the file.

namespace troupe::tables {

struct timed_table {
  table rest = {};  // The columns of the times are empty, and all others end with the last time.
  std::vector<std::string> written_times = {};
  std::vector<double> seconds = {};
  std::vector<std::string> warnings = {};
};

/// Finds and reads the times of a table that has rows. `column` says where they are.
[[nodiscard]] result<timed_table> with_times(table cells, const time_context& context,
                                             std::optional<std::size_t> column = {});

}  // namespace troupe::tables
