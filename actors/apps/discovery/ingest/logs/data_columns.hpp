#pragma once

#include "actors/apps/discovery/ingest/logs/column_facts.hpp"

namespace troupe::logs {

/// The numbers of one line, without its words.
struct number_row {
  std::vector<line_cell> cells;
  std::string_view text;
  std::uint64_t line = 0;
  std::optional<double> seconds;
};

/// The lines of a sample that have bytes in the same block of adjacent numbers, and where in it the bytes are.
struct data_columns {
  std::vector<const number_row*> rows;
  std::span<const std::string> headings;
  std::size_t block = 0;     // the index of the block's first number
  std::size_t first = 0;     // of the first byte
  std::size_t trailing = 0;  // numbers at the end of the block that are no bytes
  cell_form form = cell_form::padded;

  /// Returns the cells of a row's block from `index` on, without the trailing ones.
  [[nodiscard]] cell_span cells_from(const number_row& row, std::size_t index) const;
  [[nodiscard]] column_facts column(std::size_t index) const;
  /// Returns the last column before the trailing ones.
  [[nodiscard]] column_facts last_column() const;
  /// Whether a column counts the bytes that begin at `index`.
  [[nodiscard]] bool is_length(const column_facts& candidate, std::size_t index) const;
  /// Returns the number of bytes in all different messages.
  [[nodiscard]] std::size_t distinct_bytes() const;

  /// Whether at least four in five rows pass the test.
  template <class Test>
  [[nodiscard]] bool mostly(Test test) const {
    const auto passes = [&](const number_row* row) { return test(*row); };
    return std::ranges::count_if(rows, passes) * 5 >= std::ssize(rows) * 4;
  }
};

/// Finds the form and the first column of the bytes in the block that begins at the index `block`. A column of
/// another meaning is still among them if its numbers look like bytes. `rows` must outlive the result.
[[nodiscard]] std::optional<data_columns> find_data(std::span<const number_row> rows,
                                                    std::size_t block,
                                                    const parser_options& options);

}  // namespace troupe::logs
