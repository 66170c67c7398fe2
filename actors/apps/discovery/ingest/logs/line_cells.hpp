#pragma once

#include "actors/apps/discovery/ingest/logs/line_marks.hpp"

// A line as a row of words and numbers, and the bytes among them.

namespace troupe::logs {

struct line_cell {
  enum class kind : std::uint8_t {
    word,
    number,   // hex or decimal, or bytes such as 55:AA
    reading,  // a number with a unit
    stamp,    // what `time_reader` takes
  };

  kind type = kind::word;
  std::string_view text = {};
  std::string_view gap = {};  // the text since the previous cell that is no word
  std::size_t field = 0;      // how many of the table's separators stand before it

  /// Whether nothing but spaces and separators stands between this number and the previous one.
  [[nodiscard]] bool is_adjacent() const;
  /// Whether it is a whole number as people write them: decimal, and without a zero in front.
  [[nodiscard]] bool is_plain() const;
  /// Returns the text without 0x, $, h or x.
  [[nodiscard]] std::string_view digits() const;
  [[nodiscard]] std::optional<double> decimal() const;
  [[nodiscard]] std::optional<std::uint32_t> whole_number(int base) const;
};

using cell_span = std::span<const line_cell>;

struct cell_row {
  std::vector<line_cell> cells;   // They refer to the line.
  std::optional<double> seconds;  // of the stamp
};

[[nodiscard]] cell_row split_cells(std::string_view line, time_reader& times, char separator);

/// Returns the index behind the numbers that are adjacent to the one at `first`.
[[nodiscard]] std::size_t block_end(cell_span cells, std::size_t first);

enum class cell_form : std::uint8_t {
  padded,    // 0A, 0xA
  compact,   // 0AFF, 0A:FF
  decimal,   // 10
  unpadded,  // A
};

struct cell_run {
  byte_string bytes;
  std::size_t cells = 0;
};

/// Reads the bytes at the beginning of a block, as far as they have one form and one separator.
[[nodiscard]] cell_run read_run(cell_span block, cell_form form);

/// Whether the cell at `index` is further from the one before it than the cells at `usual` are.
[[nodiscard]] bool is_set_apart(cell_span block, std::size_t index, std::size_t usual);

/// Whether what follows the run in its block can be a remark, and is not more bytes behind a damaged one.
[[nodiscard]] bool ends_well(cell_span block, const cell_run& run);

/// Whether a length counts the bits of a run of one word, so that only zeros at one of its ends are left over.
[[nodiscard]] bool counts_bits(const line_cell& length, const cell_run& run);

/// Returns how many bytes of the run a length counts. That is fewer than all only if the others are a
/// remark, or zeros that fill a CAN frame. `nullopt` means that the length does not fit.
[[nodiscard]] std::optional<std::size_t> counted_bytes(const line_cell& length, cell_span block,
                                                       const cell_run& run);

}  // namespace troupe::logs
