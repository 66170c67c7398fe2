#pragma once

#include <troupe/tables/numbers.hpp>
#include <troupe/tables/table.hpp>

#include <span>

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

/// Whether a heading is such as "id", "host_id" or "itemid".
[[nodiscard]] bool names_id(std::string_view heading);

/// The rows of one series.
struct row_group {
  std::string key = {};
  std::vector<std::size_t> rows = {};
};

struct number_options {
  std::optional<tables::decimal_mark> mark = {};
  std::span<const row_group> groups =
      {};                 // Each has its own unit. None stands for one with all rows.
  bool uses_all = false;  // The user has chosen the columns.
};

/// Leaves out columns of text, of row numbers and of ids, and a column "label". Cells such as "950 ms" and "1.2 s" are converted
/// to the first unit of their column. The error names a cell that does not fit its column.
[[nodiscard]] result<number_table> read_numbers(const tables::table& cells,
                                                const number_options& options);

}  // namespace troupe::anomalies
