#pragma once

#include <troupe/tables/numbers.hpp>
#include <troupe/tables/table.hpp>

namespace troupe::anomalies {

/// The cells of a file, and what its form says about them.
struct saved_table {
  tables::table cells = {};
  std::optional<tables::decimal_mark> mark = {};
  bool is_long = false;  // It has the columns time, series and value.
  std::vector<std::string> notes = {};
};

/// Whether the text is JSON in none of the forms that `read_saved_table` knows.
[[nodiscard]] bool is_other_json(std::string_view text);

/// Reads a table in text, also as psql and mysql print it, JSON lines, a JSON list of records, CloudWatch's JSON, or
/// InfluxDB's line protocol. `text` comes from `tables::decode_text`.
[[nodiscard]] result<saved_table> read_saved_table(std::string_view text);

}  // namespace troupe::anomalies
