#pragma once

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include "runtime/cli/console.hpp"
#include "runtime/cli/table.hpp"

// What the reports of all commands share.

namespace troupe::cli {

/// JSON in ASCII, whatever its strings hold, and the end of the line.
template <class Json>
[[nodiscard]] std::string json_line(const Json& value, int indent = -1) {
  return value.dump(indent, ' ', true, Json::error_handler_t::replace) + '\n';
}

/// These make strings of a response safe for a terminal, and throw if the response has none there.
[[nodiscard]] std::string text_of(const nlohmann::json& value);
[[nodiscard]] std::string text_at(const nlohmann::json& object, const char* member);
[[nodiscard]] std::string list_at(const nlohmann::json& object, const char* member);

/// "2026-01-31 12:00:00", in UTC.
[[nodiscard]] std::string time_text(std::int64_t milliseconds_since_1970);

/// In quotes, and never a formula for a spreadsheet.
[[nodiscard]] std::string csv_cell(std::string_view text);

/// Prints `if_empty`, where there is one, in place of a table without rows.
void print_table(console& io, const table& rows, std::string_view if_empty = {});

}  // namespace troupe::cli
