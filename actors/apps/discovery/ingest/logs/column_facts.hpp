#pragma once

#include <algorithm>

#include "actors/apps/discovery/ingest/logs/line_cells.hpp"

namespace troupe::logs {

/// What the cells of one column have in common. There must be at least one.
class column_facts {
 public:
  /// `heading` is empty if the log has none.
  column_facts(std::vector<line_cell> cells, std::string_view heading);

  [[nodiscard]] const std::vector<line_cell>& cells() const { return cells_; }
  [[nodiscard]] std::size_t distinct() const { return distinct_; }

  /// Returns the heading or else the word before the numbers, in lower case. It is empty if the word says
  /// nothing about them, as "Rx" or "can0" does.
  [[nodiscard]] const std::string& label() const { return label_; }

  /// Whether at least nine in ten cells pass the test.
  template <class Test>
  [[nodiscard]] bool mostly(Test test) const {
    return std::ranges::count_if(cells_, test) * 10 >= std::ssize(cells_) * 9;
  }

  /// Whether it counts lines, in decimal.
  [[nodiscard]] bool is_counter() const;
  /// Whether it is decimal and rises, as a time does, but for a few overflows.
  [[nodiscard]] bool rises() const;
  /// Whether its numbers are unlikely to be hex, because they vary widely and have neither letters nor zeros
  /// in front.
  [[nodiscard]] bool looks_decimal() const;

 private:
  std::vector<line_cell> cells_;
  std::size_t distinct_ = 0;
  std::string label_;
  std::vector<double> steps_;  // from each cell to the next; empty unless all are decimal
};

/// Whether many different bytes all have two decimal digits in hex, which hardly happens by chance.
[[nodiscard]] bool are_decimal_digits(const byte_string& bytes, std::size_t min_distinct);

/// How a column of CAN identifiers is written.
struct id_notation {
  int base = 16;
  bool is_certain = false;
};

/// Returns `nullopt` if the cells cannot be CAN identifiers. `label` may name the base.
[[nodiscard]] std::optional<id_notation> find_id_notation(cell_span cells, std::string_view label);

}  // namespace troupe::logs
