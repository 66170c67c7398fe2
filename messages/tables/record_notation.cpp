#include "messages/tables/record_notation.hpp"

#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <cmath>

namespace troupe::tables {
namespace {

bool has_whole_date(const std::optional<written_time>& time) {
  return time && time->numbers.size() + (time->named_month > 0 ? 1 : 0) >= 3;
}

// 4/4/2024 and 2024-03-05 say nothing about the order of the dates that follow.
bool depends_on_order(std::string_view cell) {
  const std::optional<written_time> time = read_written_time(cell);
  return time && time->date(date_order::day_first, 0) != time->date(date_order::month_first, 0);
}

std::optional<double> number_without_unit(std::string_view cell, decimal_mark mark) {
  const std::optional<cell_number> number = read_number(cell, mark);
  return number && number->unit.empty() ? std::optional(number->value) : std::nullopt;
}

}  // namespace

std::vector<doubt> record_notation::decide(std::span<const std::string> dates,
                                           std::span<const std::string> fractions, char separator) {
  std::vector<doubt> doubts;
  if (std::ranges::any_of(dates, depends_on_order)) {
    const time_reader& reader = sampled_dates_.emplace(dates, "", time_context{options_});
    if (const std::optional<doubt>& guess = reader.doubt()) doubts.push_back(*guess);
  }
  if (!options_.mark) options_.mark = shown_decimal_mark(fractions);
  const auto has_comma = [](const std::string& cell) { return cell.find(',') != cell.npos; };
  if (options_.mark || std::ranges::none_of(fractions, has_comma)) return doubts;
  const number_notation numbers = find_number_notation(fractions, std::nullopt, separator);
  if (!numbers.doubt) return doubts;
  options_.mark = numbers.mark;
  doubts.push_back(*numbers.doubt);
  return doubts;
}

std::optional<double> record_notation::read_date(std::string_view cell) {
  if (!has_whole_date(read_written_time(cell))) return std::nullopt;
  if (sampled_dates_) return sampled_dates_->read(cell);
  const std::string only(cell);
  time_reader reader({&only, 1}, "", {.options = options_, .expected = previous_date_});
  const std::optional<double> offset = reader.read(cell);
  if (!offset || (reader.doubt() && depends_on_order(cell))) return std::nullopt;
  const double seconds = *offset + previous_date_.value_or(period{}).start;
  previous_date_ = period{std::floor(seconds), seconds};
  return seconds;
}

std::optional<double> record_notation::read_fraction(std::string_view cell) const {
  if (options_.mark) return number_without_unit(cell, *options_.mark);
  const std::optional<double> value = number_without_unit(cell, decimal_mark::point);
  const bool is_sure =
      cell.find(',') == cell.npos || value == number_without_unit(cell, decimal_mark::comma);
  return is_sure ? value : std::nullopt;
}

std::optional<double> record_notation::read_whole(std::string_view cell) const {
  const decimal_mark absent =
      cell.find(',') == cell.npos ? decimal_mark::comma : decimal_mark::point;
  const std::optional<double> value = number_without_unit(cell, options_.mark.value_or(absent));
  return value && *value == std::floor(*value) ? value : std::nullopt;
}

std::string_view without_quotes(std::string_view cell) {
  const bool is_quoted = cell.size() > 2 && cell.starts_with('"') && cell.ends_with('"');
  return is_quoted ? cell.substr(1, cell.size() - 2) : cell;
}

std::optional<double> seconds_of_day_number(double days) {
  return time_reader({}, "", {.options = {.unit = time_unit::days}}).read(exact_number(days));
}

}  // namespace troupe::tables
