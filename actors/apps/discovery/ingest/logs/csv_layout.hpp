#pragma once

#include <troupe/tables/table.hpp>
#include "actors/apps/discovery/ingest/logs/notation.hpp"

namespace troupe::logs {

/// Returns the cells of one line.
[[nodiscard]] tables::table_row csv_row(std::string_view line, char separator);

/// How the cells of a table show bytes.
struct csv_notation {
  enum class kind : std::uint8_t { numbers, characters, bits, base64 };

  kind type = kind::numbers;
  notation form = notation::spaced;  // of numbers

  /// Returns no bytes unless the whole cell can be read.
  [[nodiscard]] byte_string parse(std::string_view cell) const;
};

/// Returns the first notation that reads most of the cells.
[[nodiscard]] csv_notation best_notation(sample_lines cells, const parser_options& options);

/// Which column of a table has what. A column that it lacks has the index `none`.
struct csv_layout {
  static constexpr std::size_t none = std::string::npos;

  tables::table_layout table = {};
  std::vector<std::size_t> data = {};  // one column, or one for each byte
  std::size_t response_data = none;
  std::size_t time = none;
  std::size_t sender = none;
  std::size_t flow = none;
  std::size_t transfer = none;
  std::size_t event = none;
  std::size_t i2c_read = none;
  std::size_t address = none;
  std::size_t can_length = none;
  std::size_t can_id = none;
  std::size_t is_extended = none;
  int id_base = 16;
  csv_notation bytes = {};
  bool has_single_bytes = false;
  bool address_has_read_bit = false;
  std::vector<tables::table_row> rows = {};  // of the sample
  std::vector<bad_line> doubts = {};

  [[nodiscard]] std::string heading(std::size_t column) const;
  [[nodiscard]] bool is_used(std::size_t column) const;
  [[nodiscard]] std::string data_of(const tables::table_row& row) const;
  /// Returns the cells of a column in the rows of the sample that have data.
  [[nodiscard]] std::vector<std::string> cells_of(std::size_t column) const;
};

/// Returns `nullopt` unless the sample is a table whose headings name a column of bytes.
[[nodiscard]] std::optional<csv_layout> find_csv_layout(sample_lines sample,
                                                        const parser_options& options);

}  // namespace troupe::logs
