#pragma once

#include <string>
#include <vector>

#include "runtime/cli/style.hpp"

namespace troupe::cli {

/// One cell: its text and what the text means. The text must not contain control characters.
struct cell {
  std::string text;
  ink meaning = ink::plain;
};

struct column {
  std::string title;
  bool align_right = false;  // for numbers
  bool can_shrink = false;   // narrowed first if the terminal is too narrow
};

/// A table with one heading line. Columns are as wide as their widest cell. If a row would be wider
/// than the terminal, the columns that can shrink become narrower: their cells are cut, except in
/// the last column, which continues on further lines. Rows may have notes: dim lines below them.
class table {
 public:
  explicit table(std::vector<column> columns) : columns_(std::move(columns)) {}

  void add(std::vector<cell> row);
  /// Adds a line below the last row, indented to the column `column_index`.
  void note(std::string text, std::size_t column_index);

  [[nodiscard]] bool empty() const noexcept { return rows_.empty(); }
  [[nodiscard]] std::string text(const style& style, std::size_t indent) const;

 private:
  struct table_row {
    std::vector<cell> cells;
    std::vector<std::pair<std::string, std::size_t>> notes;  // text, index of the column
  };

  [[nodiscard]] std::vector<std::size_t> widths(std::size_t available) const;
  [[nodiscard]] std::string row_text(const std::vector<cell>& cells,
                                     const std::vector<std::size_t>& width, const style& style,
                                     const std::string& margin) const;

  std::vector<column> columns_;
  std::vector<table_row> rows_;
};

}  // namespace troupe::cli
