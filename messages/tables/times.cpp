#include <troupe/tables/times.hpp>

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <ctime>

#include <troupe/tables/saved_text.hpp>

namespace troupe::tables {
namespace {

constexpr double day_seconds = 86'400;
constexpr double day_number_of_1970 = 25'569;  // Spreadsheets count from 1899-12-30.

// In the order of the enumerators. The first word is the value of the option.
constexpr std::array<std::string_view, 2> mark_words{"point .", "comma ,"};
constexpr std::array<std::string_view, 3> order_words{"dmy", "mdy", "ymd"};
constexpr std::array<std::string_view, 7> unit_words{"ns nanos nanoseconds",
                                                     "us µs μs usec micros microseconds",
                                                     "ms msec millis milliseconds",
                                                     "s sec secs second seconds sekunden",
                                                     "min mins minute minutes minuten",
                                                     "h hr hrs hour hours stunden",
                                                     "days"};
constexpr std::array unit_seconds{1e-9, 1e-6, 1e-3, 1.0, 60.0, 3600.0, day_seconds};

template <class Enum>
std::optional<Enum> named(std::span<const std::string_view> words, std::string_view word) {
  const auto found = std::ranges::find_if(words, [&](auto each) { return is_among(word, each); });
  if (found == words.end()) return std::nullopt;
  return static_cast<Enum>(found - words.begin());
}

std::vector<std::string> words_of(std::string_view heading) {
  std::vector<std::string> words(1);
  for (const char c : lower_case(with_ascii_forms(heading.substr(0, 200)))) {
    if ((c >= 'a' && c <= 'z') || (c & 0x80) != 0) {
      words.back() += c;
    } else if (!words.back().empty()) {
      words.emplace_back();
    }
  }
  return words;
}

// "hh:mm:ss" and "h:mm" name a spelling, and no unit.
std::optional<time_unit> unit_in(std::string_view heading) {
  if (heading.find(':') != heading.npos) return std::nullopt;
  for (const std::string& word : words_of(heading))
    if (const auto unit = named<time_unit>(unit_words, word); unit && unit != time_unit::days)
      return unit;
  return std::nullopt;
}

int year_of(double seconds) {
  const std::chrono::sys_days day(std::chrono::days(std::lround(seconds / day_seconds - 0.5)));
  return static_cast<int>(std::chrono::year_month_day(day).year());
}

double seconds_of(std::chrono::sys_days day) {
  return static_cast<double>(day.time_since_epoch().count()) * day_seconds;
}

// Times have three decimals far more often than they have marks between thousands.
decimal_mark decimal_mark_of_times(std::span<const std::string> cells) {
  const auto has_comma = [](const std::string& cell) { return cell.find(',') != cell.npos; };
  return shown_decimal_mark(cells).value_or(
      std::ranges::any_of(cells, has_comma) ? decimal_mark::comma : decimal_mark::point);
}

// A spreadsheet writes a whole second as a long fraction of a day, which a count of seconds seldom is.
bool look_like_days(const std::vector<cell_number>& numbers) {
  const auto is_multiple = [](double value, double step, double tolerance) {
    return std::abs(std::remainder(value, step)) <= tolerance;
  };
  const auto is_long = [&](const cell_number& number) {
    return !is_multiple(number.value, 1e-5, 1e-9);
  };
  const auto is_whole = [&](const cell_number& number) {
    const double step = number.resolution < 5e-10 ? 1e-3 : 1;
    return is_multiple(number.value * day_seconds, step, number.resolution * day_seconds + 2e-6);
  };
  return std::ranges::count_if(numbers, is_long) >= 3 && std::ranges::all_of(numbers, is_whole);
}

// The dates of a column if they are read in one order.
struct order_candidate {
  date_order order;
  std::vector<std::optional<std::chrono::sys_days>> dates = {};
  std::size_t valid = 0;
  bool is_expected = false;
  bool is_customary = true;
  std::size_t midnights = 0;

  [[nodiscard]] auto rank() const {
    return std::tuple(valid, is_expected, is_customary, midnights);
  }
};

// The changes of the date that are no longer than the steps within a day.
std::size_t count_midnights(const order_candidate& candidate, const std::vector<double>& clocks) {
  double longest_step = 0;
  std::vector<double> changes;
  for (std::size_t i = 1; i < clocks.size(); ++i) {
    const auto &before = candidate.dates[i - 1], &date = candidate.dates[i];
    if (!before || !date) continue;
    const double step =
        std::abs(seconds_of(*date) - seconds_of(*before) + clocks[i] - clocks[i - 1]);
    if (*date != *before) changes.push_back(step);
    if (*date == *before) longest_step = std::max(longest_step, step);
  }
  return static_cast<std::size_t>(std::ranges::count_if(
      changes, [&](double step) { return step <= std::min(2 * longest_step, day_seconds / 4); }));
}

// Nobody writes the month first with points, and with slashes few begin with a year of two digits.
bool is_customary(date_order order, char separator) {
  if (separator == '.') return order == date_order::day_first;
  return separator != '/' || order != date_order::year_first;
}

// Such is the default of spreadsheets in the United States. Other countries have it with the day first.
bool has_slashes_and_am_or_pm(const std::string& cell) {
  if (cell.find('/') == cell.npos) return false;
  const std::string text = lower_case(cell);
  return text.find("am") != text.npos || text.find("pm") != text.npos;
}

// 20240305, 2024030512 or 202403051200, as seconds of a clock on the wall.
std::optional<double> compact_date(std::string_view cell) {
  const bool has_length = cell.size() == 8 || cell.size() == 10 || cell.size() == 12;
  if (!has_length || !std::ranges::all_of(cell, is_digit)) return std::nullopt;
  std::string full(cell);
  full.resize(14, '0');
  const written_time time = read_written_time(full).value_or(written_time{});
  const auto day = time.date(date_order::year_first, 0);
  if (!day) return std::nullopt;
  return seconds_of(*day) + time.clock.value_or(0);
}

// 1990 to 2059.
bool are_usual_day_numbers(double min, double max) { return min >= 32'874 && max < 58'440; }

}  // namespace

result<notation_options> notation_options::parse(std::string_view mark, std::string_view order,
                                                 std::string_view unit) {
  const notation_options options{named<decimal_mark>(mark_words, mark),
                                 named<date_order>(order_words, order),
                                 named<time_unit>(unit_words, unit)};
  if (!mark.empty() && !options.mark)
    return error{errc::bad_config, "--decimal-mark: expected point or comma"};
  if (!order.empty() && !options.order)
    return error{errc::bad_config, "--date-order: expected dmy, mdy or ymd"};
  if (!unit.empty() && !options.unit)
    return error{errc::bad_config, "--time-unit: expected ns, us, ms, s, min, h or days"};
  return options;
}

bool names_time(std::string_view heading) {
  const std::string word = words_of(heading).front();
  // A capital T is a temperature.
  if (word == "t") return heading.starts_with('t');
  return is_among(
      word,
      "time times timestamp datetime date ts epoch elapsed sec seconds millis zeit uhrzeit "
      "zeitstempel datum temps heure fecha hora tiempo ora tijd czas tid "
      "Время время Дата дата 时间 時間 日期 時刻 日時 日付 시간");
}

time_reader::time_reader(std::span<const std::string> cells, std::string_view heading,
                         const time_context& context)
    : context_(context),
      start_(context.expected ? context.expected->start : 0),
      usual_year_(context.expected ? year_of(start_) : 1972) {  // the first leap year
  if (!context_.options.unit) context_.options.unit = unit_in(heading);
  decide_order(cells);
  decide_unit(cells);
  // The heading "hour" stands above 2024030512 as well.
  const bool names_count = context_.options.unit && unit_ < time_unit::minutes;
  if (!context.options.unit && !context.expected && !names_count) decide_compact_dates(cells);
}

std::optional<double> time_reader::read(std::string_view cell) {
  if (const auto time = read_written_time(cell)) {
    if (!time->has_date()) return read_clock(*time->clock, time->zone);
    const auto date = time->date(order_, usual_year_);
    if (!date) return std::nullopt;
    return since_start(seconds_of(*date) + time->clock.value_or(0), time->zone);
  }
  const bool may_be_date = has_compact_dates_ || (context_.expected && !context_.options.unit);
  const auto seconds = may_be_date ? compact_date(cell) : std::nullopt;
  if (seconds && (has_compact_dates_ || is_expected(*seconds)))
    return since_start(*seconds, std::nullopt);
  if (has_compact_dates_) return std::nullopt;
  const auto number = read_number(cell, mark_);
  if (!number) return std::nullopt;
  if (number->unit.empty()) return read_count(number->value);
  const auto unit = named<time_unit>(unit_words, number->unit);
  if (!unit) return std::nullopt;
  return number->value * unit_seconds[static_cast<std::size_t>(*unit)];
}

void time_reader::decide_order(std::span<const std::string> cells) {
  order_ = context_.options.order.value_or(order_);
  if (context_.options.order) return;
  std::array<order_candidate, 3> candidates{
      {{date_order::day_first}, {date_order::month_first}, {date_order::year_first}}};
  // The first of equals is the guess.
  if (std::ranges::any_of(cells, has_slashes_and_am_or_pm)) std::swap(candidates[0], candidates[1]);
  std::vector<double> clocks;
  for (const std::string& cell : cells) {
    const written_time time = read_written_time(cell).value_or(written_time{});
    clocks.push_back(time.clock.value_or(0));
    for (order_candidate& candidate : candidates) {
      const auto date = candidate.dates.emplace_back(time.date(candidate.order, usual_year_));
      if (!date) continue;
      ++candidate.valid;
      candidate.is_expected |= is_expected(seconds_of(*date) + time.clock.value_or(0));
      candidate.is_customary &= is_customary(candidate.order, time.date_separator);
    }
  }
  for (order_candidate& candidate : candidates)
    candidate.midnights = count_midnights(candidate, clocks);
  const order_candidate& best = *std::ranges::max_element(candidates, {}, &order_candidate::rank);
  order_ = best.order;
  for (const order_candidate& rival : candidates) {
    if (rival.rank() != best.rank() || rival.dates == best.dates) continue;
    const auto index = static_cast<std::size_t>(std::ranges::mismatch(rival.dates, best.dates).in1 -
                                                rival.dates.begin());
    const std::string_view assumed = order_words[static_cast<std::size_t>(order_)];
    doubt_ = {index, concat({quoted_cell(cells[index]),
                             " is ambiguous: nothing tells which number is the day; --date-order ",
                             assumed, " was assumed, and --date-order ",
                             order_words[static_cast<std::size_t>(rival.order)], " fits too"})};
    return;
  }
}

// A count passes through values that look like dates, so all numbers of the column must be such.
void time_reader::decide_compact_dates(std::span<const std::string> cells) {
  const auto is_date = [](const std::string& cell) { return compact_date(cell).has_value(); };
  const auto dates = std::ranges::count_if(cells, is_date);
  if (dates == 0) return;
  const auto is_count = [&](const std::string& cell) {
    return !is_date(cell) && !read_written_time(cell) && read_number(cell, mark_);
  };
  const auto counts = std::ranges::count_if(cells, is_count);
  has_compact_dates_ = counts == 0;
  if (has_compact_dates_ || dates <= counts) return;
  const auto index =
      static_cast<std::size_t>(std::ranges::find_if(cells, is_count) - cells.begin());
  doubt_ = {index, concat({quoted_cell(cells[index]),
                           " is no date, unlike most of its column, so all were read as counts;"
                           " correct it, or name their --time-unit"})};
}

void time_reader::decide_unit(std::span<const std::string> cells) {
  mark_ = context_.options.mark.value_or(decimal_mark_of_times(cells));
  unit_ = context_.options.unit.value_or(unit_);
  std::vector<cell_number> numbers;
  std::size_t last = 0;
  for (std::size_t i = 0; i < cells.size() && !context_.options.unit; ++i) {
    auto number = read_number(cells[i], mark_);
    if (!number || !number->unit.empty()) continue;
    numbers.push_back(*std::move(number));
    last = i;
  }
  if (numbers.empty()) return;
  const auto [min, max] = std::ranges::minmax(numbers, {}, &cell_number::value);
  const bool are_days = are_usual_day_numbers(min.value, max.value);
  const bool are_fractions = min.value >= 0 && max.value < 1 && context_.expected;
  const auto is_expected_day = [&](const cell_number& number) {
    return is_expected((number.value - day_number_of_1970) * day_seconds);
  };
  if ((are_days && std::ranges::any_of(numbers, is_expected_day)) ||
      ((are_days || are_fractions) && look_like_days(numbers))) {
    unit_ = time_unit::days;
  } else if (are_days && !context_.expected &&
             (max.resolution > 5e-6 || max.value - min.value < 1)) {
    doubt_ = {last, concat({quoted_cell(cells[last]),
                            " is ambiguous: it is a spreadsheet's day number with --time-unit days;"
                            " --time-unit s was assumed"})};
  }
}

std::optional<double> time_reader::read_count(double count) {
  double seconds = count * unit_seconds[static_cast<std::size_t>(unit_)];
  if (unit_ == time_unit::days) {
    if (count < 0 || count > 1e5) return std::nullopt;
    seconds = std::round(seconds * 1e3) / 1e3;
    if (count < 1) return read_clock(seconds, std::nullopt);
    return since_start(seconds - day_number_of_1970 * day_seconds, std::nullopt);
  }
  // Such large numbers count fractions of seconds since 1970.
  while (seconds > 1e11) seconds /= 1000;
  return seconds > 1e9 ? seconds - start_ : seconds;
}

double time_reader::read_clock(double clock, std::optional<int> zone) {
  if (!context_.expected) {
    const double midnights = std::round((previous_clock_ - clock) / day_seconds);
    previous_clock_ = clock + std::max(midnights, 0.0) * day_seconds;
    return previous_clock_ - zone.value_or(0);
  }
  // No zone is more than a day away from UTC.
  double wall_seconds = (std::floor(start_ / day_seconds) - 2) * day_seconds + clock;
  while (since_start(wall_seconds, zone) < -3600) wall_seconds += day_seconds;
  return since_start(wall_seconds, zone);
}

// `wall_seconds` count what a clock on the wall shows as if it were UTC.
double time_reader::since_start(double wall_seconds, std::optional<int> zone) const {
  if (zone || !context_.is_local) return wall_seconds - zone.value_or(0) - start_;
  const auto whole = static_cast<std::time_t>(std::floor(wall_seconds));
  std::tm parts{};
  gmtime_r(&whole, &parts);
  parts.tm_isdst = -1;
  return static_cast<double>(std::mktime(&parts) - whole) + wall_seconds - start_;
}

// The margin leaves room for each time zone, and for a date without a time.
bool time_reader::is_expected(double seconds) const {
  return context_.expected && seconds > context_.expected->start - 2 * day_seconds &&
         seconds < context_.expected->end + 2 * day_seconds;
}

}  // namespace troupe::tables
