#include "actors/trees/row_cursor.hpp"

#include <fmt/core.h>
#include <troupe/tables/numbers.hpp>
#include <troupe/tables/table.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace troupe::trees {
namespace {

// `take_row` takes spaces at the end of a line for a further cell. It leaves a line whole if it begins
// with "# ", since a comment may have any quotes.
void complete_cells(tables::table_row& row, char separator) {
  if (separator == ' ' && row.cells.back().empty()) row.cells.pop_back();
  if (separator == ' ' || row.cells.size() > 1 || !row[0].starts_with("# ")) return;
  std::string_view rest = std::string_view(row[0]).substr(1);
  tables::table_row split = tables::take_row(rest, separator);
  if (split.has_open_quote || split.cells.size() > tables::max_columns) return;
  split.cells.front().insert(0, "# ");
  row = std::move(split);
}

// Cells such as "-" are missing values, and no rule.
bool says_nothing(const tables::table_row& row) {
  return row.is_blank() &&
         (row.cells.size() <= 1 || !std::ranges::all_of(row.cells, tables::is_missing));
}

bool is_hashed(const tables::table_row& row) {
  return row.cells.size() > 1 && row[0].starts_with('#') && says_nothing(row);
}

}  // namespace

void row_cursor::reject(std::string_view reason) const {
  throw std::invalid_argument(fmt::format("line {}: {}", line, reason));
}

bool row_cursor::advance() {
  while (text.size() > (has_more_text ? max_row_bytes : 0)) {
    const std::size_t size = text.size();
    tables::table_row row = tables::take_row(text, separator);
    line = std::exchange(next_line, next_line + row.lines);
    if (row.has_open_quote) reject("a quote is never closed; close or remove it");
    if (size - text.size() > max_row_bytes) reject("a row has at most 8 MiB");
    if (row.cells.size() > tables::max_columns) reject("a table has at most 1,024 columns");
    complete_cells(row, separator);
    has_hash = is_hashed(row);
    if (!has_hash && says_nothing(row)) continue;
    cells = std::move(row.cells);
    return true;
  }
  return false;
}

bool row_cursor::advance_to_plain_row() {
  while (advance())
    if (!has_hash) return true;
  return false;
}

void row_cursor::refill(std::string& buffer, const text_source& source) {
  buffer.erase(0, buffer.size() - text.size());
  for (has_more_text = true; has_more_text && buffer.size() < 2 * max_row_bytes;) {
    const std::string piece = source();
    has_more_text = !piece.empty();
    buffer += piece;
  }
  text = buffer;
}

}  // namespace troupe::trees
