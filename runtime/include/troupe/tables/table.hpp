#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>

// Tables in text, as spreadsheets, loggers and people write them. All functions take the result of
// `decode_text`. `read_table` reads a whole table. For a stream, call `find_layout` with its beginning and
// `take_row` with each line from `first_line` on.

namespace troupe::tables {

inline constexpr std::size_t max_columns = 1024;
inline constexpr std::size_t max_cells = std::size_t{1} << 22U;  // rows times columns

struct table_row {
  std::vector<std::string> cells = {};  // at most one more than `max_columns`
  std::size_t lines = 1;                // more if a cell in quotes has line ends
  bool has_open_quote = false;          // The text has ended inside of quotes.

  /// Returns the cell, or an empty one if the row has fewer.
  [[nodiscard]] const std::string& operator[](std::size_t column) const;
  /// Whether the row says nothing: it is empty, a rule of dashes, a comment with # or a code fence.
  [[nodiscard]] bool is_blank() const;
};

/// Removes the first row from `text` (RFC 4180). Cells lose their quotes, and the spaces outside of them.
/// The separator ' ' stands for any run of spaces.
table_row take_row(std::string_view& text, char separator);

struct table_layout {
  char separator = ',';                    // or ';', '\t', '|', ' ', or what a line "sep=" names
  std::vector<std::string> headings = {};  // empty if the table has none
  std::vector<std::string> units = {};     // from the row below the headings, if there is one
  std::size_t first_line = 1;  // where the rows begin, behind titles, headings and units
};

/// Finds the separator, the headings and the first row of values, from the first 200 rows.
[[nodiscard]] table_layout find_layout(std::string_view text);

struct table_column {
  std::string heading = {};
  std::string unit = {};
  std::vector<std::string> cells = {};  // one for each row
};

struct table {
  char separator = ',';
  std::vector<table_column> columns = {};
  std::vector<std::size_t> lines = {};  // the line on which each row begins
};

/// Reads all rows but blank ones and repeated headings. The error names the line of an open quote, of a
/// cell without a heading, or where a limit is passed.
[[nodiscard]] result<table> read_table(std::string_view text);

}  // namespace troupe::tables
