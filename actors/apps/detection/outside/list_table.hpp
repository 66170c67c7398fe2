#pragma once

#include <map>

#include "actors/apps/detection/outside/indicator_list.hpp"
#include "actors/apps/detection/outside/list_columns.hpp"
#include "actors/apps/packets/leftovers.hpp"

namespace troupe::detection {

/// Turns the rows of a table, or the records of JSON, into entries of a list. Add columns and rows, and then call
/// `finish`. A cell may hold several values, with a line end between them.
class list_table {
 public:
  static constexpr std::size_t sample_rows = 100;

  /// `list` must outlive it.
  list_table(indicator_list& list, const column_choice& choice) : list_(list), columns_(choice) {}

  [[nodiscard]] list_columns& columns() { return columns_; }
  /// Ends the rows so far, because other headings follow.
  void replace_columns(list_columns columns);
  void add_row(tables::table_row row, indicator_list::line_number line);
  /// The error says which chosen column is missing.
  [[nodiscard]] error finish();

 private:
  /// What a row says of its indicators.
  struct row_context {
    const tables::table_row& row;
    indicator_list::line_number line;
    bool is_exception = false;
  };

  void end_sample();
  void end_rows();
  void read_row(const tables::table_row& row, indicator_list::line_number line);
  /// Returns the cell of the first column with this role, which then counts as used.
  [[nodiscard]] std::string_view use_cell(const tables::table_row& row, column_role role);
  /// Returns what the cell of this role says, or `nullopt` if it is empty or neither yes nor no.
  [[nodiscard]] std::optional<bool> use_mark(const tables::table_row& row, column_role role,
                                             indicator_list::line_number line);
  [[nodiscard]] std::vector<std::size_t> indicator_columns(const tables::table_row& row) const;
  [[nodiscard]] std::string_view use_type(const tables::table_row& row);
  [[nodiscard]] bool is_withdrawn(const row_context& context, std::string_view text);
  void add_value(const row_context& context, std::string_view text);
  void add_address(const row_context& context, const indicator& host, std::string_view text);
  void add_entry(const row_context& context, result<indicator> entry, std::string_view text);

  indicator_list& list_;
  list_columns columns_;
  ingest::leftovers left_;
  // The first rows wait here until the columns are settled.
  std::vector<tables::table_row> sample_;
  std::vector<indicator_list::line_number> sample_lines_;
  // By the hash of value and source, if a later row can remove them.
  std::multimap<std::uint64_t, indicator_list::line_number> removable_lines_;
};

}  // namespace troupe::detection
