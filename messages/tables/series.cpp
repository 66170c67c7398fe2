#include "messages/tables/series.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>

#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/table.hpp>

namespace troupe::tables {
namespace {

bool has_cells(const table_column& column) {
  return !std::ranges::all_of(column.cells, is_missing);
}

// The first cell of a column as a date or a time of day. It has neither if the cell is none.
written_time first_time(const table_column& column) {
  const auto cell = std::ranges::find_if_not(column.cells, is_missing);
  return cell == column.cells.end() ? written_time{}
                                    : read_written_time(*cell).value_or(written_time{});
}

// Cells that look like times count more than a heading that names time, unless that is the first one.
int time_score(const table_column& column, bool is_first) {
  if (!has_cells(column)) return -1;
  const written_time time = first_time(column);
  const int heading_score = is_first ? 3 : 1;
  return (names_time(column.heading) ? heading_score : 0) + (time.clock || time.has_date() ? 2 : 0);
}

class series_reader {
 public:
  series_reader(table cells, const time_context& context)
      : table_(std::move(cells)), context_(context) {}

  result<series_table> read() && {
    if (table_.lines.empty()) return series_table{};
    table_column times = take_time_column();
    if (auto error = read_times(times)) return error;
    std::set<decimal_mark> marks;
    for (const table_column& column : table_.columns)
      if (const auto mark = shown_decimal_mark(column.cells)) marks.insert(*mark);
    if (marks.size() == 1) table_mark_ = *marks.begin();
    for (std::size_t index = 0; index < table_.columns.size(); ++index)
      if (auto error = read_column(index)) return error;
    return std::move(result_);
  }

  result<timed_table> read_only_times(std::optional<std::size_t> column) && {
    table_column times = take_time_column(column);
    if (auto error = read_times(times)) return error;
    return timed_table{.rest = std::move(table_),
                       .written_times = std::move(times.cells),
                       .seconds = std::move(seconds_),
                       .warnings = std::move(result_.warnings)};
  }

 private:
  [[nodiscard]] std::string at_line(std::size_t row, std::string_view text) const {
    return concat({"line ", std::to_string(table_.lines[row]), ": ", text});
  }

  [[nodiscard]] std::string column_name(std::size_t index) const {
    const std::string& heading = table_.columns[index].heading;
    return concat({"column ", heading.empty() ? std::to_string(index + 1) : quoted_cell(heading)});
  }

  // Leaves the column empty. Dates and times of day in two columns are joined, and a date that is written
  // once holds for the rows below it.
  table_column take_time_column(std::optional<std::size_t> chosen = {}) {
    auto best = std::ranges::max_element(table_.columns, {}, [&](const table_column& column) {
      return time_score(column, &column == table_.columns.data());
    });
    if (chosen) best = table_.columns.begin() + static_cast<std::ptrdiff_t>(*chosen);
    const written_time time = first_time(*best);
    const bool is_written = time.clock || time.has_date();
    if (!chosen && !is_written && best != std::ranges::find_if(table_.columns, has_cells))
      result_.warnings.push_back(
          concat({"the times were taken from ",
                  column_name(static_cast<std::size_t>(best - table_.columns.begin()))}));
    table_column times = std::exchange(*best, {});
    if (time.has_date() == time.clock.has_value()) return times;
    const auto other = std::ranges::find_if(table_.columns, [&](const table_column& column) {
      const written_time half = first_time(column);
      return half.has_date() != time.has_date() && half.clock.has_value() == time.has_date();
    });
    if (other == table_.columns.end()) return times;
    table_column dates = std::exchange(*other, {});
    if (time.has_date()) std::swap(dates, times);
    std::string_view date;
    for (std::size_t row = 0; row < times.cells.size(); ++row) {
      if (!dates.cells[row].empty()) date = std::string_view(dates.cells[row]).substr(0, 64);
      if (!times.cells[row].empty()) times.cells[row] = concat({date, " ", times.cells[row]});
    }
    return times;
  }

  // The reader of cells cannot tell the id #12 from the time 12 in a row that is switched off.
  void remove_hashed_rows(table_column& times) {
    std::vector<bool> is_kept;
    is_kept.reserve(times.cells.size());
    for (const std::string& cell : times.cells)
      is_kept.push_back(!cell.starts_with('#') || is_missing(cell));
    if (std::ranges::count(is_kept, true) == 0) return;
    const auto filter = [&](auto& cells) {
      std::size_t kept = 0;
      for (std::size_t row = 0; row < cells.size(); ++row)
        if (is_kept[row]) std::swap(cells[kept++], cells[row]);
      cells.resize(kept);
    };
    filter(times.cells);
    filter(table_.lines);
    for (table_column& column : table_.columns) filter(column.cells);
  }

  error read_times(table_column& times) {
    if (table_.columns.front().cells.empty()) remove_hashed_rows(times);  // The times stood first.
    std::size_t rows = times.cells.size();
    while (rows > 0 && std::ranges::none_of(with_ascii_forms(times.cells[rows - 1]), is_digit))
      --rows;
    if (rows > 0 && rows < times.cells.size()) {
      result_.warnings.push_back(
          at_line(rows, concat({quoted_cell(times.cells[rows]),
                                " is no time, so the rows from here on are not used"})));
      times.cells.resize(rows);
      for (table_column& column : table_.columns)
        column.cells.resize(std::min(rows, column.cells.size()));
    }
    time_reader reader(times.cells, concat({times.heading, " ", times.unit}), context_);
    warn(reader.doubt());
    for (const std::string& cell : times.cells) {
      const auto seconds = reader.read(cell);
      if (!seconds)
        return {errc::bad_input,
                at_line(seconds_.size(), concat({quoted_cell(cell),
                                                 " is no time such as 12:03:10, "
                                                 "2024-01-15 12:03:10 or 95.5 (seconds)"}))};
      seconds_.push_back(*seconds);
    }
    rows_by_time_.resize(seconds_.size());
    std::iota(rows_by_time_.begin(), rows_by_time_.end(), 0);
    std::ranges::stable_sort(rows_by_time_, {}, [&](std::size_t row) { return seconds_[row]; });
    return {};
  }

  error read_column(std::size_t index) {
    const table_column& column = table_.columns[index];
    if (!has_cells(column)) return {};
    const number_notation notation =
        context_.options.mark ? number_notation{*context_.options.mark}
                              : find_number_notation(column.cells, table_mark_, table_.separator);
    series values{.heading = column.heading, .column = index + 1};
    std::optional<std::string> unit;
    std::vector<std::size_t> text_rows;
    for (const std::size_t row : rows_by_time_) {
      if (is_missing(column.cells[row])) continue;
      const auto number = read_number(column.cells[row], notation.mark);
      if (number && !unit) unit = number->unit;
      if (!number || number->unit != unit) {
        text_rows.push_back(row);
        continue;
      }
      values.seconds.push_back(seconds_[row]);
      values.values.push_back(number->value);
      values.resolution = std::min(values.resolution, number->resolution);
    }
    if (text_rows.empty()) {
      warn(notation.doubt);
      result_.columns.push_back(std::move(values));
      return {};
    }
    const std::string reason =
        concat({quoted_cell(column.cells[text_rows.front()]), " is no number",
                unit ? " like the others of its column" : ""});
    if (text_rows.size() <= values.values.size())
      return {errc::bad_input,
              at_line(text_rows.front(), concat({reason, "; leave out words, or the whole cell"}))};
    result_.warnings.push_back(
        at_line(text_rows.front(), concat({reason, ", so ", column_name(index), " is not used"})));
    return {};
  }

  void warn(const std::optional<doubt>& guess) {
    if (guess) result_.warnings.push_back(at_line(guess->index, guess->text));
  }

  table table_;
  time_context context_;
  std::optional<decimal_mark> table_mark_;
  std::vector<double> seconds_;  // of each row
  std::vector<std::size_t> rows_by_time_;
  series_table result_;
};

}  // namespace

result<timed_table> with_times(table cells, const time_context& context,
                               std::optional<std::size_t> column) {
  return series_reader(std::move(cells), context).read_only_times(column);
}

result<series_table> read_series(std::string_view bytes, const time_context& context) {
  const auto text = decode_text(bytes);
  if (!text) return text.error();
  auto cells = read_table(*text);
  if (!cells) return cells.error();
  return series_reader(*std::move(cells), context).read();
}

}  // namespace troupe::tables
