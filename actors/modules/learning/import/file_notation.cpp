#include "actors/modules/learning/import/file_notation.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <utility>

namespace troupe::learning {
namespace {

// Points put the day first by custom, which says nothing about the dates with slashes of another tool.
std::optional<tables::date_order> order_shown_by(const tables::written_time& time) {
  using enum tables::date_order;
  const bool fits_day_first = time.date(day_first, 0).has_value();
  if (time.date_separator == '.' || fits_day_first == time.date(month_first, 0).has_value())
    return std::nullopt;
  return fits_day_first ? day_first : month_first;
}

}  // namespace

std::optional<double> file_notation::date(std::string_view cell) {
  const std::optional<tables::written_time> written = tables::read_written_time(cell);
  if (!written) return std::nullopt;
  if (const auto seconds = tables::record_notation({.order = order_}).read_date(cell)) {
    if (const auto order = order_shown_by(*written)) shown_orders_.insert(*order);
    return seconds;
  }
  if (order_) return std::nullopt;
  if (is_trial_) return 0;
  read_ahead_once();
  if (shown_orders_.size() != 1) return std::nullopt;
  return tables::record_notation({.order = *shown_orders_.begin()}).read_date(cell);
}

std::optional<double> file_notation::fraction(std::string_view cell) {
  return choose(cell, tables::number_readings::of_fraction(cell));
}

std::optional<double> file_notation::count(std::string_view cell) {
  return choose(cell, tables::number_readings::of_count(cell));
}

void file_notation::note_time(std::string_view cell, std::string_view remark) {
  if (note_.empty()) note_ = concat({"the time ", tables::quoted_cell(cell), remark});
}

std::optional<double> file_notation::choose(std::string_view cell,
                                            const tables::number_readings& number) {
  if (number.shown) shown_marks_.insert(*number.shown);
  if (!number.is_ambiguous()) return number.point;
  if (is_trial_) return 1;
  read_ahead_once();
  if (shown_marks_.empty() && cell.find(',') == cell.npos)
    shown_marks_.insert(tables::decimal_mark::point);
  return shown_marks_.size() == 1 ? number.value_for(*shown_marks_.begin()) : std::nullopt;
}

void file_notation::read_ahead_once() {
  const file_reader read_ahead = std::exchange(read_ahead_, {});
  if (!read_ahead) return;
  file_notation trial(order_, {});
  trial.is_trial_ = true;
  read_ahead(trial);
  shown_orders_.merge(trial.shown_orders_);
  shown_marks_.merge(trial.shown_marks_);
}

}  // namespace troupe::learning
