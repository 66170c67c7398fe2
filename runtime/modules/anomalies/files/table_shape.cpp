#include "runtime/modules/anomalies/files/table_shape.hpp"

#include <fmt/core.h>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/unicode.hpp>
#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/times.hpp>

#include <algorithm>
#include <map>
#include <numeric>

namespace troupe::anomalies {
namespace {

using tables::table_column;

constexpr std::size_t sampled_cells = 1000;
constexpr std::size_t max_key_candidates = 32;
constexpr std::size_t min_rows_of_series = 10;  // on average

bool has_heading(const table_column& column, std::string_view words) {
  return !column.heading.empty() && tables::is_among(tables::lower_case(column.heading), words);
}

bool has_written_times(const table_column& column) {
  const auto cell = std::ranges::find_if_not(column.cells, tables::is_missing);
  return cell != column.cells.end() && tables::read_written_time(*cell);
}

/// The first numbers of a column; none if it has text.
std::vector<double> first_numbers(const table_column& column) {
  std::vector<double> numbers;
  if (is_text_column(column)) return numbers;
  for (std::size_t row = 0; row < std::min(column.cells.size(), sampled_cells); ++row)
    if (const auto number = tables::read_number(column.cells[row], tables::decimal_mark::point))
      numbers.push_back(number->value);
  return numbers;
}

/// Nine in ten steps go one way. Those that go nowhere do not count.
bool run_one_way(const std::vector<double>& numbers) {
  std::size_t up = 0;
  std::size_t down = 0;
  for (std::size_t i = 1; i < numbers.size(); ++i) {
    up += numbers[i] > numbers[i - 1] ? 1U : 0U;
    down += numbers[i] < numbers[i - 1] ? 1U : 0U;
  }
  return std::max(up, down) > 9 * std::min(up, down);
}

/// 2001 to 2096, in seconds or their fractions.
bool is_epoch(double count) {
  while (count > 1e11) count /= 1000;
  return count > 1e9 && count < 4e9;
}

int score_as_time(const table_column& column, const std::vector<double>& numbers, bool is_first) {
  const bool runs = run_one_way(numbers) || numbers.size() == 1;
  const bool is_since_1970 = std::ranges::all_of(numbers, is_epoch);
  const bool is_named = tables::names_time(column.heading) || has_heading(column, "clock");
  return (is_named ? 2 : 0) + (is_since_1970 && (runs || is_named) ? 4 : 0) +
         (is_first && runs ? 1 : 0);
}

bool has_repeats(std::vector<std::string_view> cells) {
  std::ranges::sort(cells);
  return 4 * (cells.end() - std::unique(cells.begin(), cells.end())) > std::ssize(cells);
}

// A column of remarks is mostly empty.
bool may_be_key(const table_column& column) {
  return 2 * std::ranges::count(column.cells, "") < std::ssize(column.cells) &&
         (is_text_column(column) || names_id(column.heading)) && !has_written_times(column) &&
         has_repeats({column.cells.begin(), column.cells.end()});
}

/// The rows of a table in the order of time, split into series by more and more columns.
class series_split {
 public:
  explicit series_split(const std::vector<double>& seconds)
      : seconds_(seconds), by_time_(seconds.size()), series_(seconds.size()) {
    std::iota(by_time_.begin(), by_time_.end(), 0);
    std::ranges::stable_sort(by_time_, {}, [&](std::size_t row) { return seconds[row]; });
  }

  struct changes {
    std::size_t all = 0;
    std::size_t at_one_time = 0;
  };

  /// How often the cell differs from that of the row before it in its series.
  [[nodiscard]] changes changes_in(const table_column& column) const {
    changes found;
    std::vector<std::optional<std::size_t>> latest(count_);
    for (const std::size_t row : by_time_) {
      const std::optional<std::size_t> before = std::exchange(latest[series_[row]], row);
      if (!before || column.cells[*before] == column.cells[row]) continue;
      ++found.all;
      found.at_one_time += seconds_[*before] == seconds_[row] ? 1U : 0U;
    }
    return found;
  }

  /// Does nothing, and returns false, if there would be more than `max_count` series.
  bool split_by(const table_column& column, std::size_t max_count) {
    std::map<std::pair<std::size_t, std::string_view>, std::size_t> numbers;
    std::vector<std::size_t> series(series_.size());
    for (std::size_t row = 0; row < series.size() && numbers.size() <= max_count; ++row)
      series[row] =
          numbers.try_emplace({series_[row], column.cells[row]}, numbers.size()).first->second;
    if (numbers.size() > max_count) return false;
    series_ = std::move(series);
    count_ = numbers.size();
    return true;
  }

 private:
  const std::vector<double>& seconds_;
  std::vector<std::size_t> by_time_;
  std::vector<std::size_t> series_;  // of each row
  std::size_t count_ = 1;
};

// One series has one value at a time, so a change at one time weighs more. For a status, only that counts.
std::size_t weight_as_key(const table_column& column, const series_split& split) {
  const series_split::changes found = split.changes_in(column);
  const bool describes =
      has_heading(column, "status state level severity quality result unit units");
  return (describes ? 0 : found.all) + 2 * found.at_one_time;
}

bool names_series(const table_column& column) {
  return is_text_column(column) &&
         (names_id(column.heading) ||
          has_heading(column,
                      "series metric host instance service sensor name metric_name __name__ "
                      "hostname device measurement _measurement _field"));
}

}  // namespace

result<std::size_t> column_named(const tables::table& cells, const std::string& name,
                                 std::string_view option) {
  const auto found =
      std::ranges::find(cells.columns, composed(name),
                        [](const table_column& column) { return composed(column.heading); });
  const std::size_t index = found != cells.columns.end()
                                ? static_cast<std::size_t>(found - cells.columns.begin())
                                : parse_number<std::size_t>(name).value_or(0) - 1;
  if (index < cells.columns.size() && !cells.columns[index].cells.empty()) return index;
  std::vector<std::string> headings;
  for (const table_column& column : cells.columns)
    if (!column.heading.empty()) headings.push_back(tables::quoted_cell(column.heading));
  return error{errc::bad_input,
               fmt::format("{}: no column that is left has the heading or number {}{}{:.400}",
                           option, tables::quoted_cell(name),
                           headings.empty() ? "" : "; there are ", join(headings, ", "))};
}

result<std::optional<std::size_t>> column_of_counted_times(const tables::table& cells) {
  if (tables::names_time(cells.columns.front().heading) ||
      std::ranges::any_of(cells.columns, has_written_times))
    return std::optional<std::size_t>();
  std::optional<std::size_t> best;
  int best_score = 0;
  bool is_first = true;
  for (std::size_t index = 0; index < cells.columns.size(); ++index) {
    const table_column& column = cells.columns[index];
    const std::vector<double> numbers = first_numbers(column);
    if (numbers.empty()) continue;
    const int score = score_as_time(column, numbers, std::exchange(is_first, false));
    if (score > best_score) best = index;
    best_score = std::max(best_score, score);
  }
  if (best) return best;
  return error{errc::bad_input,
               "no column looks like times; name one with --time, count the rows with --time rows, "
               "or compare them in any order with --table"};
}

std::vector<std::size_t> find_key_columns(const tables::table& cells,
                                          const std::vector<double>& seconds) {
  series_split split(seconds);
  std::vector<std::size_t> keys;
  std::vector<std::size_t> open;
  for (std::size_t index = 0; index < cells.columns.size(); ++index) {
    const table_column& column = cells.columns[index];
    if (keys.size() + open.size() == max_key_candidates || !may_be_key(column)) continue;
    (names_series(column) && split.split_by(column, seconds.size()) ? keys : open).push_back(index);
  }
  const auto weight = [&](std::size_t index) { return weight_as_key(cells.columns[index], split); };
  while (!open.empty()) {
    const auto best = std::ranges::max_element(open, {}, weight);
    if (3 * weight(*best) < seconds.size()) break;
    if (split.split_by(cells.columns[*best], seconds.size() / min_rows_of_series))
      keys.push_back(*best);
    open.erase(best);
  }
  // What never changes within a series completes its name.
  const bool has_many_series = !keys.empty();
  std::ranges::copy_if(open, std::back_inserter(keys), [&](std::size_t index) {
    return has_many_series && split.changes_in(cells.columns[index]).all == 0;
  });
  std::ranges::sort(keys);
  return keys;
}

void attach_units(tables::table& cells) {
  const auto headed = [&](std::string_view words) {
    return std::ranges::find_if(
        cells.columns, [&](const table_column& column) { return has_heading(column, words); });
  };
  const auto units = headed("unit units");
  const auto values = headed("value");
  if (units == cells.columns.end() || values == cells.columns.end()) return;
  for (std::size_t row = 0; row < values->cells.size(); ++row) {
    std::string joined = concat({values->cells[row], " ", units->cells[row]});
    if (tables::read_number(joined, tables::decimal_mark::point))
      values->cells[row] = std::move(joined);
  }
  *units = {};
}

}  // namespace troupe::anomalies
