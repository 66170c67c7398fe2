#include "runtime/modules/anomalies/files/saved_series.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "messages/tables/series.hpp"
#include "runtime/modules/anomalies/files/range_query.hpp"
#include "runtime/modules/anomalies/files/saved_table.hpp"
#include "runtime/modules/anomalies/files/table_shape.hpp"

namespace troupe::anomalies {
namespace {

using key_columns = std::vector<tables::table_column>;

constexpr std::size_t max_skipped_rows = 16;

std::string heading_at(const tables::table& cells, std::size_t index) {
  const std::string& heading = cells.columns[index].heading;
  return heading.empty() ? fmt::format("column {}", index + 1) : clean_text(heading);
}

/// Whether an option has this word, and not a column of that name.
bool is_keyword(const std::string& value, std::string_view word, const tables::table& cells) {
  return value == word && !column_named(cells, value, {});
}

result<std::optional<std::size_t>> time_column_of(const tables::table& cells,
                                                  const std::string& name) {
  if (name.empty()) return column_of_counted_times(cells);
  const result<std::size_t> named = column_named(cells, name, "--time");
  if (!named) return named.error();
  return std::optional(*named);
}

result<tables::timed_table> take_times(tables::table cells, const series_layout& layout,
                                       saved_recording& out) {
  if (is_keyword(layout.time, "rows", cells)) {
    tables::timed_table counted{.rest = std::move(cells)};
    for (std::size_t row = 1; row <= counted.rest.lines.size(); ++row) {
      counted.seconds.push_back(static_cast<double>(row));
      counted.written_times.push_back(std::to_string(row));
    }
    return counted;
  }
  if (cells.columns.size() < 2)
    return error{errc::bad_input,
                 "it has one column; expected times and values, or else --time rows or --table"};
  const auto column = time_column_of(cells, layout.time);
  if (!column) return column.error();
  std::vector<std::string> headings(cells.columns.size());
  for (std::size_t index = 0; index < headings.size(); ++index)
    headings[index] = heading_at(cells, index);
  auto timed = tables::with_times(std::move(cells), {.options = layout.notation}, *column);
  for (std::size_t index = 0; timed && index < headings.size(); ++index) {
    if (timed->rest.columns[index].cells.empty())
      out.time_column += concat({out.time_column.empty() ? "" : " and ", headings[index]});
  }
  return timed;
}

result<std::vector<std::size_t>> columns_named(const tables::table& cells,
                                               const std::vector<std::string>& names,
                                               std::string_view option) {
  std::vector<std::size_t> indices;
  for (const std::string& name : names) {
    if (option == "--by" && is_keyword(name, "none", cells)) continue;
    const result<std::size_t> index = column_named(cells, name, option);
    if (!index) return index.error();
    if (std::ranges::count(indices, *index) == 0) indices.push_back(*index);
  }
  return indices;
}

/// Leaves only the columns that may have values in `timed`.
result<key_columns> take_keys(tables::timed_table& timed, const series_layout& layout,
                              saved_recording& out) {
  tables::table& cells = timed.rest;
  const auto values = columns_named(cells, layout.values, "--value");
  if (!values) return values.error();
  auto indices = columns_named(cells, layout.keys, "--by");
  if (!indices) return indices.error();
  const auto is_value = [&](std::size_t index) { return std::ranges::count(*values, index) > 0; };
  if (layout.keys.empty()) {
    indices = find_key_columns(cells, timed.seconds);
    std::erase_if(*indices, is_value);
  }
  key_columns keys;
  for (const std::size_t index : *indices) {
    out.key_columns.push_back(heading_at(cells, index));
    keys.push_back(std::exchange(cells.columns[index], {}));
  }
  attach_units(cells);
  for (std::size_t index = 0; !values->empty() && index < cells.columns.size(); ++index)
    if (!is_value(index)) cells.columns[index] = {};
  return keys;
}

/// Rows that stand behind a later time, and do not repeat an earlier one, as those of a clock that was set back do.
std::size_t count_misplaced(const std::vector<std::size_t>& rows,
                            const std::vector<double>& seconds) {
  std::set<double> seen;
  return static_cast<std::size_t>(std::ranges::count_if(rows, [&](std::size_t row) {
    return seen.insert(seconds[row]).second && seconds[row] < *seen.rbegin();
  }));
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
  if (10 * backward.size() > rows.size() - repeated ||
      (!backward.empty() && count_misplaced(rows, timed.seconds) > max_skipped_rows)) {
    std::ranges::stable_sort(rows, {}, [&](std::size_t row) { return timed.seconds[row]; });
    notes.emplace_back("the rows were sorted by time");
  } else if (!backward.empty()) {
    notes.push_back(
        fmt::format("line {}: the time goes back, so up to 16 rows are skipped; sort the rows, or "
                    "tell series apart with --by",
                    timed.rest.lines[backward.front()]));
  }
}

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

void add_series(const row_group& group, const number_table& values, bool is_long, recording& out) {
  for (std::size_t column = 0; column < values.columns.size(); ++column) {
    recorded_series series{.name = is_long ? group.key : values.names[column]};
    if (!is_long && !group.key.empty()) series.name += concat({" of ", group.key});
    for (const std::size_t row : group.rows)
      if (const double value = values.columns[column][row]; std::isfinite(value))
        series.points.push_back({row, value});
    if (!series.points.empty()) out.series.push_back(std::move(series));
  }
}

result<saved_recording> recording_of(saved_table saved, series_layout layout) {
  saved_recording out{{.notes = std::move(saved.notes)}};
  if (saved.mark) layout.notation.mark = saved.mark;
  if (saved.is_long) layout.keys = {"series"};
  result<tables::timed_table> timed = take_times(std::move(saved.cells), layout, out);
  if (!timed) return timed.error();
  for (std::size_t row = 0; row < timed->seconds.size(); ++row) {
    if (std::abs(timed->seconds[row]) <= recording::max_seconds) continue;
    return error{
        errc::bad_input,
        fmt::format("line {}: {} is no time from 1685 to 2254; see --time-unit",
                    timed->rest.lines[row], tables::quoted_cell(timed->written_times[row]))};
  }
  const result<key_columns> keys = take_keys(*timed, layout, out);
  if (!keys) return keys.error();
  const error too_many{
      errc::too_large,
      fmt::format("more than {} series; name fewer columns with --by, or split the file",
                  recording::max_series)};
  std::vector<row_group> groups = group_rows(*keys, timed->seconds.size());
  if (groups.size() > recording::max_series) return too_many;
  const result<number_table> values =
      read_numbers(timed->rest, {layout.notation.mark, groups, !layout.values.empty()});
  if (!values) return values.error();
  out.value_columns = values->names;
  std::ranges::copy(timed->warnings, std::back_inserter(out.notes));
  std::ranges::copy(values->notes, std::back_inserter(out.notes));
  for (row_group& group : groups) {
    order_rows(group.rows, *timed, out.notes);
    add_series(group, *values, saved.is_long, out);
    if (out.series.size() > recording::max_series) return too_many;
  }
  out.seconds = std::move(timed->seconds);
  out.written_times = std::move(timed->written_times);
  return out;
}

}  // namespace

std::string saved_recording::shape_text() const {
  if (value_columns.empty()) return {};
  const auto listed = [](const std::vector<std::string>& names) {
    const std::size_t shown = std::min<std::size_t>(names.size(), 8);
    return join(std::span(names).first(shown), ", ", tables::quoted_cell) +
           (shown < names.size() ? fmt::format(" and {} more", names.size() - shown) : "");
  };
  return fmt::format("Time (--time): {}. Name (--by): {}. Value (--value): {}.",
                     counts_rows() ? "row 1 is second 1" : tables::quoted_cell(time_column),
                     key_columns.empty() ? "the headings" : listed(key_columns),
                     listed(value_columns));
}

result<saved_recording> read_recording(std::string_view text, const series_layout& layout) {
  if (is_other_json(text)) {
    if (!layout.time.empty() || !layout.values.empty())
      return error{errc::bad_config, "a range query has no columns for --time and --value"};
    result<recording> queried = read_range_query(text);
    if (!queried) return queried.error();
    return saved_recording{*std::move(queried)};
  }
  result<saved_table> saved = read_saved_table(text);
  if (!saved) return saved.error();
  return recording_of(*std::move(saved), layout);
}

}  // namespace troupe::anomalies
