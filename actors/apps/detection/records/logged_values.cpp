#include "actors/apps/detection/records/logged_values.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <cmath>

namespace troupe::detection {
namespace {

constexpr double max_log_seconds = 4.2e9;  // the year 2103; a time plus an interval fits as well
constexpr std::string_view coarse_remark =
    " has lost its seconds, so rates and rhythms are wrong; use the sensor's own file, or save the "
    "column with all digits";

std::optional<traffic_time> from_log_seconds(std::optional<double> seconds) {
  if (!seconds || !(*seconds >= 0 && *seconds <= max_log_seconds)) return std::nullopt;
  return std::chrono::microseconds(std::llround(*seconds * 1e6));
}

std::optional<double> seconds_of_year_first(const tables::written_time& written, double clock) {
  const auto day = written.date(tables::date_order::year_first, 1970);
  if (!day) return std::nullopt;
  return std::chrono::duration<double>(day->time_since_epoch()).count() + clock -
         written.zone.value_or(0);
}

// A spreadsheet shows a long number as 1.77271E+09, and saves what it shows.
bool is_rounded_beyond_seconds(std::string_view text) {
  if (text.find("E+") == std::string_view::npos) return false;
  const auto number = tables::read_number(text, tables::decimal_mark::point);
  return number && number->resolution > 1;
}

}  // namespace

std::string_view logged_values::interval_forms(std::string_view text) {
  if (!tables::may_be_regrouped_fraction(text)) return "a number of seconds";
  return "a number of seconds; a spreadsheet that expects another decimal mark turns 4.364000 into "
         "4.364.000, so use the sensor's own file";
}

void logged_values::decide_by(const logged_values& trial, char separator) {
  notation_.decide(trial.sample_, separator);
}

std::optional<traffic_time> logged_values::time(std::string_view text, const time_zone& zone) {
  const bool has_clock = text.find(':') != std::string_view::npos;
  if (const std::optional<double> number = has_clock ? std::nullopt : fraction(text)) {
    const std::optional<tables::time_unit> unit = options().unit;
    if (unit == tables::time_unit::days) return day_number(text, zone);
    if (is_rounded_beyond_seconds(text)) note_once(coarse_remark, text);
    if (unit) return from_log_seconds(tables::seconds_of_count(*number, *unit));
    // Zeek can be set to write milliseconds.
    if (const auto time = from_log_seconds(*number > 1e11 ? *number / 1e3 : *number)) return time;
  }
  const std::optional<tables::written_time> written = tables::read_written_time(text);
  if (!written || !written->clock) return std::nullopt;
  const bool is_of_sensor = text.size() >= 19 && written->numbers.size() == 3 &&
                            written->numbers.front() >= 1000 && written->named_month == 0;
  const std::optional<traffic_time> time =
      from_log_seconds(is_of_sensor ? seconds_of_year_first(*written, *written->clock)
                                    : seconds_of_saved_date(text));
  return time && !written->zone ? zone.to_utc(*time) : time;
}

std::optional<double> logged_values::seconds_of_saved_date(std::string_view text) {
  if (is_sampling_) sample_.dates.emplace_back(text);
  if (std::ranges::count(text, ':') == 1) note_once(coarse_remark, text);
  return notation_.read_date(text);
}

std::optional<traffic_time> logged_values::day_number(std::string_view text,
                                                      const time_zone& zone) {
  if (!options().unit)
    note_once(" is read as a spreadsheet's day number; --time-unit s reads it as seconds", text);
  const std::optional<double> days = fraction(text);
  const auto time =
      from_log_seconds(days ? tables::seconds_of_count(*days, tables::time_unit::days) : days);
  return time ? zone.to_utc(*time) : time;
}

std::optional<traffic_time> logged_values::interval(std::string_view text) {
  if (tables::may_be_regrouped_fraction(text)) return std::nullopt;
  const double seconds = text.empty() ? 0 : fraction(text).value_or(-1);
  // Packets that were captured out of order give a little less than 0.
  return from_log_seconds(seconds > -1 ? std::max(seconds, 0.0) : -1);
}

std::optional<double> logged_values::fraction(std::string_view text) {
  if (is_sampling_) sample_.fractions.emplace_back(text);
  return notation_.read_fraction(text);
}

std::optional<std::uint64_t> logged_values::count(std::string_view text) {
  if (text.empty()) return std::nullopt;
  if (const auto number = parse_number<std::uint64_t>(text)) return number;
  if (is_sampling_) sample_.counts.emplace_back(text);
  const std::optional<double> number = notation_.read_whole(text);
  if (!number || *number < 0) return std::nullopt;
  return static_cast<std::uint64_t>(*number);
}

std::optional<std::uint16_t> logged_values::word(std::string_view text) {
  const std::optional<std::uint64_t> number = count(text);
  if (!number || *number > UINT16_MAX) return std::nullopt;
  return static_cast<std::uint16_t>(*number);
}

void logged_values::note_once(std::string_view remark, std::string_view cell) {
  first_cells_.try_emplace(remark, cell);
}

std::vector<std::string> logged_values::notes() const {
  std::vector<std::string> sentences = notation_.notes();
  for (const auto& [remark, cell] : first_cells_)
    sentences.push_back(concat({"the time ", tables::quoted_cell(cell), remark}));
  return sentences;
}

}  // namespace troupe::detection
