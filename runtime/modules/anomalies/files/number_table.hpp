#pragma once

#include <troupe/tables/numbers.hpp>
#include <troupe/tables/table.hpp>

namespace troupe::anomalies {

/// The columns of a saved table that have numbers.
struct number_table {
  std::vector<std::string> names = {};            // clean text, and unique
  std::vector<std::vector<double>> columns = {};  // NaN where a value is missing or infinite
  std::vector<std::string> notes = {};            // what was guessed or left out
};

/// Reads the cells of a table that has rows. `text` comes from `tables::decode_text`.
[[nodiscard]] result<tables::table> read_cells(std::string_view text);

/// Whether most of the cells that are not empty are no numbers.
[[nodiscard]] bool is_text_column(const tables::table_column& column);

/// Leaves out columns of text, row numbers and a column "label". Cells such as "950 ms" and "1.2 s" are converted
/// to the first unit of their column. The error names a cell that does not fit its column.
[[nodiscard]] result<number_table> read_numbers(const tables::table& cells,
                                                std::optional<tables::decimal_mark> mark);

}  // namespace troupe::anomalies
