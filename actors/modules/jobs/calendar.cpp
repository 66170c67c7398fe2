#include "actors/modules/jobs/calendar.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <sstream>
#include <vector>

namespace troupe::jobs {
namespace {

struct cron_field {
  std::string_view name;
  std::size_t min;
  std::size_t max;
  std::string_view words = {};  // three letters for each value from `min` on
};

constexpr std::array<cron_field, 6> cron_fields{
    {{"second", 0, 59},
     {"minute", 0, 59},
     {"hour", 0, 23},
     {"day of the month", 1, 31},
     {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
     {"day of the week", 0, 7, "sunmontuewedthufrisat"}}};

constexpr std::array<std::pair<std::string_view, const char*>, 7> cron_shorthands{
    {{"@hourly", "0 * * * *"},
     {"@daily", "0 0 * * *"},
     {"@midnight", "0 0 * * *"},
     {"@weekly", "0 0 * * 0"},
     {"@monthly", "0 0 1 * *"},
     {"@yearly", "0 0 1 1 *"},
     {"@annually", "0 0 1 1 *"}}};

std::optional<std::size_t> cron_value(std::string_view text, const cron_field& field) {
  for (std::size_t index = 0; index < field.words.size() / 3; ++index) {
    if (equal_ignoring_case(text, field.words.substr(index * 3, 3))) return field.min + index;
  }
  const auto number = parse_number<std::size_t>(text);
  return number && *number >= field.min && *number <= field.max ? number : std::nullopt;
}

// An item is "*", "5" or "1-5", with or without a step such as "/2".
bool add_cron_item(std::string_view item, const cron_field& field, std::bitset<64>& values) {
  const std::size_t slash = item.find('/');
  const std::string_view range = item.substr(0, slash);
  const std::size_t dash = range.find('-');
  const std::size_t step =
      slash == item.npos ? 1 : parse_number<std::size_t>(item.substr(slash + 1)).value_or(0);
  const auto first = range == "*" ? field.min : cron_value(range.substr(0, dash), field);
  auto last = range == "*" || slash != item.npos ? field.max : first;
  if (dash != range.npos) last = cron_value(range.substr(dash + 1), field);
  if (!first || !last || step == 0 || step > field.max - field.min + 1) return false;
  if (field.max == 7 && *first > 0 && *last == 0) last = 7;  // "fri-sun"
  for (std::size_t value = *first; value <= *last; value += step) values.set(value);
  return *first <= *last;
}

bool add_cron_list(std::string_view list, const cron_field& field, std::bitset<64>& values) {
  for (std::size_t comma = 0; comma != list.npos; list.remove_prefix(comma + 1)) {
    comma = list.find(',');
    if (!add_cron_item(list.substr(0, comma), field, values)) return false;
  }
  return true;
}

std::vector<std::string> cron_words(std::string text) {
  for (const auto& [name, meaning] : cron_shorthands) {
    if (trimmed(text) == name) text = meaning;
  }
  std::istringstream stream(text);
  std::vector<std::string> words(std::istream_iterator<std::string>(stream), {});
  if (words.size() == 5) words.insert(words.begin(), "0");
  return words;
}

// cctz would also take a path, and "localtime", on which the nodes of a cluster may disagree.
bool load_zone(const std::string& name, cctz::time_zone& zone) {
  return !name.empty() && name.size() <= 64 && name[0] >= 'A' && name[0] <= 'Z' &&
         std::ranges::all_of(name, is_printable) && name.find('.') == name.npos &&
         cctz::load_time_zone(name, &zone);
}

cctz::time_point<cctz::seconds> whole_second_of(std::int64_t time_ms) {
  return cctz::time_point<cctz::seconds>(
      std::chrono::floor<cctz::seconds>(std::chrono::milliseconds(time_ms)));
}

}  // namespace

result<calendar> calendar::parse(const std::string& text, const std::string& time_zone) {
  if (text.size() > 500) return error{errc::bad_input, "a calendar has at most 500 bytes"};
  const auto invalid = [&](const std::string& reason) {
    return error{errc::bad_input, clean_text(fmt::format("the calendar '{}' {}", text, reason))};
  };
  const std::vector<std::string> words = cron_words(text);
  if (words.size() != cron_fields.size())
    return invalid("needs minute, hour, day, month and day of the week, as in '30 2 * * mon'");
  calendar out;
  for (std::size_t index = 0; index < words.size(); ++index) {
    const cron_field& part = cron_fields[index];
    if (add_cron_list(words[index], part, out.allowed_[index])) continue;
    return invalid(fmt::format("has '{}' as its {}: use {} to {}, as in *, 2, 1-5, 1,3 or */2",
                               words[index], part.name, part.min, part.max));
  }
  if (out.allows(weekday, 0)) out.allowed_[weekday].set(7);
  out.takes_either_day_ = !words[day].starts_with('*') && !words[weekday].starts_with('*');
  if (!out.has_any_day()) return invalid("names a day that its months do not have");
  if (!load_zone(time_zone, out.zone_)) {
    return error{errc::bad_input,
                 fmt::format("there is no time zone '{}': use a name such as Europe/Berlin, and "
                             "install the package tzdata",
                             clean_text(time_zone.substr(0, 64)))};
  }
  return out;
}

bool calendar::allows(field part, int value) const {
  return allowed_[part][static_cast<std::size_t>(value)];
}

// Within 28 years, each date falls on each day of the week.
bool calendar::has_any_day() const {
  cctz::civil_day date(2001);
  while (date.year() < 2029 && !has_day(date)) ++date;
  return has_day(date);
}

bool calendar::has_day(cctz::civil_day date) const {
  const bool has_date = allows(day, date.day());
  const bool has_weekday = allows(weekday, static_cast<int>(cctz::get_weekday(date)) + 1);
  return allows(month, date.month()) &&
         (takes_either_day_ ? has_date || has_weekday : has_date && has_weekday);
}

cctz::civil_second calendar::first_from(cctz::civil_second local) const {
  for (;;) {
    if (!has_day(cctz::civil_day(local))) {
      local = cctz::civil_day(local) + 1;
    } else if (!allows(hour, local.hour())) {
      local = cctz::civil_hour(local) + 1;
    } else if (!allows(minute, local.minute())) {
      local = cctz::civil_minute(local) + 1;
    } else if (!allows(second, local.second())) {
      ++local;
    } else {
      return local;
    }
  }
}

// The first moment at which the clocks show a time of the calendar. cctz lists the changes of some centuries.
cctz::time_point<cctz::seconds> calendar::first_from(cctz::time_point<cctz::seconds> start) const {
  for (;;) {
    const cctz::civil_second local = zone_.lookup(start).cs;
    const cctz::civil_second wanted = first_from(local);
    cctz::time_zone::civil_transition change;
    if (!zone_.next_transition(start, &change) || wanted < change.from)
      return start + cctz::seconds(wanted - local);
    start += cctz::seconds(change.from - local);
  }
}

std::int64_t calendar::next_after(std::int64_t time_ms) const {
  const auto after = whole_second_of(time_ms);
  auto next = allowed_[hour].count() == 24 ? first_from(after + cctz::seconds(1)) : after;
  for (cctz::civil_second local = zone_.lookup(after).cs; next <= after;) {
    local = first_from(local + 1);
    next =
        cctz::convert(local, zone_);  // the change for a skipped time, the first of a repeated one
  }
  return next.time_since_epoch().count() * 1000;
}

// It looks back in growing steps, so that a long outage costs little more than a short one.
std::deque<std::int64_t> calendar::latest_between(std::int64_t first_ms, std::int64_t last_ms,
                                                  std::size_t count) const {
  for (std::int64_t span_ms = 1000;; span_ms *= 2) {
    const std::int64_t from_ms = std::max(first_ms, last_ms - span_ms);
    std::deque<std::int64_t> times;
    for (auto time_ms = next_after(from_ms - 1); time_ms <= last_ms;
         time_ms = next_after(time_ms)) {
      times.push_back(time_ms);
      if (times.size() > count) times.pop_front();
    }
    if (times.size() == count || from_ms == first_ms) return times;
  }
}

std::string local_time_text(std::int64_t time_ms, const std::string& time_zone) {
  cctz::time_zone zone;
  load_zone(time_zone, zone);
  return cctz::format("%Y-%m-%d %H:%M:%S %Z", whole_second_of(time_ms), zone);
}

}  // namespace troupe::jobs
