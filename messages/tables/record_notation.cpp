#include "messages/tables/record_notation.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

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

bool is_whole_number(std::optional<double> value) { return value && *value == std::floor(*value); }

bool is_ambiguous_number(const std::string& cell) {
  return number_readings::of_fraction(cell).is_ambiguous();
}

std::string_view option_value_of(decimal_mark mark) {
  return mark == decimal_mark::point ? "point" : "comma";
}

}  // namespace

number_readings number_readings::of_fraction(std::string_view cell) {
  const std::optional<double> point = number_without_unit(cell, decimal_mark::point);
  if (!point || cell.find_first_of(".,") == cell.npos || may_be_regrouped_fraction(cell))
    return {point, point, std::nullopt};
  const std::string only(cell);
  return {point, number_without_unit(cell, decimal_mark::comma), shown_decimal_mark({&only, 1})};
}

number_readings number_readings::of_count(std::string_view cell) {
  number_readings number = of_fraction(cell);
  if (is_whole_number(number.point) != is_whole_number(number.comma))
    number.shown = is_whole_number(number.point) ? decimal_mark::point : decimal_mark::comma;
  if (!is_whole_number(number.point)) number.point.reset();
  if (!is_whole_number(number.comma)) number.comma.reset();
  return number;
}

void record_notation::decide(const notation_sample& sample, char separator) {
  if (std::ranges::any_of(sample.dates, depends_on_order)) {
    const time_reader& reader = sampled_dates_.emplace(sample.dates, "", time_context{options_});
    if (const std::optional<doubt>& guess = reader.doubt()) notes_.push_back(guess->text);
  }
  if (!mark_) decide_mark(sample, separator);
}

void record_notation::decide_mark(const notation_sample& sample, char separator) {
  // Cells that contradict the mark are noted when they are read.
  const auto take_first_shown = [&](const std::vector<std::string>& cells, auto readings_of) {
    for (auto cell = cells.begin(); cell != cells.end() && !mark_; ++cell)
      observe(*cell, readings_of(*cell).shown);
  };
  take_first_shown(sample.fractions, number_readings::of_fraction);
  if (mark_) return;
  take_first_shown(sample.counts, number_readings::of_count);
  const auto fraction = std::ranges::find_if(sample.fractions, is_ambiguous_number);
  if (fraction != sample.fractions.end()) {
    const number_notation usual = find_number_notation({&*fraction, 1}, std::nullopt, separator);
    const bool is_guess = mark_ ? mark_ != usual.mark : usual.doubt.has_value();
    if (!mark_) observe(*fraction, usual.mark);
    if (is_guess) note_guess(*fraction);
  }
  const auto count = std::ranges::find_if(sample.counts, is_ambiguous_number);
  if (mark_ || count == sample.counts.end()) return;
  // A count has a mark between thousands more often than it has three decimals.
  observe(*count, count->find(',') == count->npos ? decimal_mark::comma : decimal_mark::point);
  note_guess(*count);
}

void record_notation::observe(std::string_view cell, std::optional<decimal_mark> shown) {
  if (!shown || shown == mark_) return;
  if (!mark_) {
    mark_ = shown;
    deciding_cell_ = cell;
  } else if (!deciding_cell_.empty()) {
    notes_.push_back(concat({quoted_cell(deciding_cell_), " and ", quoted_cell(cell),
                             " disagree on the decimal mark; --decimal-mark ",
                             option_value_of(*mark_), " was assumed for cells such as 1.651"}));
    deciding_cell_.clear();
  }
}

void record_notation::note_guess(std::string_view cell) {
  const number_readings number = number_readings::of_fraction(cell);
  notes_.push_back(
      concat({quoted_cell(cell), " is ambiguous: it is ", exact_number(number.point.value_or(0)),
              " with --decimal-mark point, and ", exact_number(number.comma.value_or(0)),
              " with --decimal-mark comma; ", option_value_of(mark_.value_or(decimal_mark::point)),
              " was assumed"}));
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

std::optional<double> record_notation::read_fraction(std::string_view cell) {
  if (mark_ == decimal_mark::point || cell.find('.') == cell.npos)
    if (const auto value = parse_number<double>(cell)) return value;
  const number_readings number = number_readings::of_fraction(cell);
  observe(cell, number.shown);
  if (!mark_ && number.is_ambiguous()) {
    if (cell.find(',') != cell.npos) return std::nullopt;
    observe(cell, decimal_mark::point);
  }
  return number.value_for(mark_.value_or(decimal_mark::point));
}

std::optional<double> record_notation::read_whole(std::string_view cell) {
  const number_readings number = number_readings::of_count(cell);
  observe(cell, number.shown);
  if (!mark_ && number.is_ambiguous()) return std::nullopt;
  return number.value_for(mark_.value_or(decimal_mark::point));
}

bool may_be_regrouped_fraction(std::string_view cell) {
  const auto points = std::ranges::count(cell, '.');
  const auto commas = std::ranges::count(cell, ',');
  return points + commas > 1 && (points == 0 || commas == 0);
}

std::optional<double> seconds_of_count(double count, time_unit unit) {
  return time_reader({}, "", {.options = {.unit = unit}}).read(exact_number(count));
}

}  // namespace troupe::tables
