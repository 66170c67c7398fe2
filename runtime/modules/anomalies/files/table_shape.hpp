#pragma once

#include "runtime/modules/anomalies/files/number_table.hpp"

// Which column of a table has the times, and which ones tell its series apart.

namespace troupe::anomalies {

/// By its heading, or else by its number from 1. The error begins with `option`.
[[nodiscard]] result<std::size_t> column_named(const tables::table& cells, const std::string& name,
                                               std::string_view option);

/// Returns `nullopt` if a column has dates or times of day, which `tables::with_times` finds, and an error if
/// no column can be the time.
[[nodiscard]] result<std::optional<std::size_t>> column_of_counted_times(
    const tables::table& cells);

/// Returns the columns that say which series a row belongs to. Within a series, the cell of such a column changes
/// from one time to the next, while a status stays for long.
[[nodiscard]] std::vector<std::size_t> find_key_columns(const tables::table& cells,
                                                        const std::vector<double>& seconds);

/// Appends the cells of a column "unit" to those of a column "value", and empties it.
void attach_units(tables::table& cells);

}  // namespace troupe::anomalies
