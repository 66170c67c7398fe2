#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

// Numbers as people and spreadsheets write them: 1,234.5, 1.234,5, 1 234,5, 1'234.5, 1.2E+03, (12), 23 V.

namespace troupe::tables {

enum class decimal_mark : std::uint8_t { point, comma };

struct cell_number {
  double value = 0;
  double resolution = 1;  // of the last digit that is written
  std::string unit = {};  // what stands around the digits, such as "°C", "%" or "$"
};

/// Two readings of a column are possible, and one was guessed.
struct doubt {
  std::size_t index = 0;  // of a cell that shows it
  std::string text;       // names the cell, the guess and the option that settles it
};

/// Whether a cell says that there is no value: it is empty, or such as "-", "n/a", "NaN" or "#DIV/0!".
[[nodiscard]] bool is_missing(std::string_view cell);

/// Reads a cell that is a number of less than 1e19. `mark` only decides cells such as 1,651 and 1.651,
/// since all others have one reading.
[[nodiscard]] std::optional<cell_number> read_number(std::string_view cell, decimal_mark mark);

/// Returns the decimal mark that cells such as 23,5 or 1,234.5 show, unless none does or they disagree.
[[nodiscard]] std::optional<decimal_mark> shown_decimal_mark(std::span<const std::string> cells);

struct number_notation {
  decimal_mark mark = decimal_mark::point;
  std::optional<tables::doubt> doubt = {};
};

/// Decides the decimal mark of a column: by its own cells, else by `table_mark`, which is what the other
/// columns show, else by a guess that the `separator` of the table helps with. The doubt names the option
/// --decimal-mark.
[[nodiscard]] number_notation find_number_notation(std::span<const std::string> cells,
                                                   std::optional<decimal_mark> table_mark,
                                                   char separator);

}  // namespace troupe::tables
