#include "runtime/modules/anomalies/files/saved_series.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <cmath>
#include <utility>

#include "messages/tables/series.hpp"
#include "runtime/modules/anomalies/files/number_table.hpp"
#include "runtime/modules/anomalies/files/range_query.hpp"

namespace troupe::anomalies {
namespace {

using key_columns = std::vector<tables::table_column>;

template <class Value>
bool repeats_often(std::vector<Value> values) {
  std::ranges::sort(values);
  return 4 * (values.end() - std::unique(values.begin(), values.end())) > std::ssize(values);
}

result<key_columns> take_keys(tables::timed_table& timed,
                              const std::vector<std::string>& headings) {
  std::vector<tables::table_column>& columns = timed.rest.columns;
  key_columns keys;
  for (const std::string& heading : headings) {
    const auto found = std::ranges::find(columns, heading, &tables::table_column::heading);
    if (found == columns.end() || found->cells.empty())
      return error{errc::bad_input,
                   fmt::format("--by: no column beside the times has the heading {}",
                               tables::quoted_cell(heading))};
    keys.push_back(std::exchange(*found, {}));
  }
  if (!keys.empty()) return keys;
  const bool has_many_series = repeats_often(timed.seconds);
  for (tables::table_column& column : columns) {
    const bool is_named =
        !column.heading.empty() && tables::is_among(tables::lower_case(column.heading),
                                                    "series metric host instance service sensor");
    // A column of remarks is mostly empty.
    if ((has_many_series || is_named) && is_text_column(column) && repeats_often(column.cells) &&
        2 * std::ranges::count(column.cells, "") < std::ssize(column.cells))
      keys.push_back(std::exchange(column, {}));
  }
  return keys;
}

// Sorting would let a later row change the score of an earlier one, so a few rows out of order stay in place.
void order_rows(std::vector<std::size_t>& rows, const tables::timed_table& timed,
                std::vector<std::string>& notes) {
  std::vector<std::size_t> backward;
  std::size_t repeated = 0;
  for (std::size_t i = 1; i < rows.size(); ++i) {
    if (timed.seconds[rows[i]] < timed.seconds[rows[i - 1]]) backward.push_back(rows[i]);
    if (timed.seconds[rows[i]] == timed.seconds[rows[i - 1]]) ++repeated;
  }
  if (4 * repeated > rows.size())
    notes.emplace_back(
        "many rows have the same time; if a column tells their series apart, name it with --by");
  if (10 * backward.size() > rows.size() - repeated) {
    std::ranges::stable_sort(rows, {}, [&](std::size_t row) { return timed.seconds[row]; });
    notes.emplace_back("the rows were sorted by time; a table that has no times needs --table");
  } else if (!backward.empty()) {
    notes.push_back(
        fmt::format("line {}: the time goes back, so up to 16 rows are skipped; sort the rows, or "
                    "tell series apart with --by",
                    timed.rest.lines[backward.front()]));
  }
}

struct row_group {
  std::string key;
  std::vector<std::size_t> rows = {};
};

/// In the order in which they begin. It stops at one group more than there may be series.
std::vector<row_group> group_rows(const key_columns& keys, std::size_t rows) {
  std::vector<row_group> groups;
  std::map<std::string, std::size_t> positions;
  for (std::size_t row = 0; row < rows && groups.size() <= recording::max_series; ++row) {
    const std::string key =
        join(keys, ", ", [&](const auto& column) { return clean_text(column.cells[row]); });
    const auto [position, is_new] = positions.try_emplace(key, groups.size());
    if (is_new) groups.push_back({key});
    groups[position->second].rows.push_back(row);
  }
  return groups;
}

void add_series(const row_group& group, const number_table& values, recording& out) {
  for (std::size_t column = 0; column < values.columns.size(); ++column) {
    recorded_series& series = out.series.emplace_back();
    series.name = group.key.empty() ? values.names[column]
                                    : fmt::format("{} of {}", values.names[column], group.key);
    for (const std::size_t row : group.rows)
      if (const double value = values.columns[column][row]; std::isfinite(value))
        series.points.push_back({row, value});
  }
}

result<recording> recording_of(tables::timed_table timed, const series_layout& layout) {
  for (std::size_t row = 0; row < timed.seconds.size(); ++row) {
    if (std::abs(timed.seconds[row]) <= recording::max_seconds) continue;
    return error{errc::bad_input,
                 fmt::format("line {}: {} is no time from 1685 to 2254; see --time-unit",
                             timed.rest.lines[row], tables::quoted_cell(timed.written_times[row]))};
  }
  const result<key_columns> keys = take_keys(timed, layout.keys);
  if (!keys) return keys.error();
  const result<number_table> values = read_numbers(timed.rest, layout.notation.mark);
  if (!values) return values.error();
  std::vector<row_group> groups = group_rows(*keys, timed.seconds.size());
  if (groups.size() * values->columns.size() > recording::max_series)
    return error{errc::too_large,
                 fmt::format("more than {} series; name fewer columns with --by, or split the file",
                             recording::max_series)};
  recording out{.seconds = timed.seconds,
                .written_times = std::move(timed.written_times),
                .notes = std::move(timed.warnings)};
  out.notes.insert(out.notes.end(), values->notes.begin(), values->notes.end());
  for (row_group& group : groups) {
    order_rows(group.rows, timed, out.notes);
    add_series(group, *values, out);
  }
  return out;
}

}  // namespace

result<recording> read_recording(std::string_view text, const series_layout& layout) {
  if (is_json(text)) return read_range_query(text);
  result<tables::table> cells = read_cells(text);
  if (!cells) return cells.error();
  if (cells->columns.size() < 2)
    return error{errc::bad_input, "it has one column; expected times and values, or else --table"};
  result<tables::timed_table> timed =
      tables::with_times(*std::move(cells), {.options = layout.notation});
  if (!timed) return timed.error();
  return recording_of(*std::move(timed), layout);
}

}  // namespace troupe::anomalies
