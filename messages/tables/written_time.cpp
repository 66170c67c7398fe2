#include <troupe/tables/written_time.hpp>

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <string>

#include <troupe/tables/saved_text.hpp>

namespace troupe::tables {
namespace {

constexpr std::size_t max_time_bytes = 80;
constexpr std::string_view decimal_digits = "0123456789";

// English, German, French, Spanish, Italian and Dutch.
constexpr std::array<std::string_view, 12> month_names{
    "jan january januar jän janv janvier ene enero gen gennaio januari",
    "feb february februar févr février febrero febbraio februari",
    "mar march mär märz mrz mars marzo mrt maart",
    "apr april avr avril abr abril aprile",
    "may mai mayo mag maggio mei",
    "jun june juni juin junio giu giugno",
    "jul july juli juil juillet julio lug luglio",
    "aug august août ago agosto augustus",
    "sep sept september septembre septiembre set settembre",
    "oct october okt oktober octobre octubre ott ottobre",
    "nov november novembre noviembre",
    "dec december dez dezember déc décembre dic diciembre dicembre"};
constexpr std::string_view filler_words =
    "@ t at of de à um uhr st nd rd th 年 月 日 년 월 일 mon tue wed thu fri sat sun monday "
    "tuesday "
    "wednesday thursday friday saturday sunday mo di mi do fr sa so";

std::string_view take_run(std::string_view& text, std::size_t size) {
  const std::string_view run = text.substr(0, size);
  text.remove_prefix(run.size());
  return run;
}

std::string_view take_digits(std::string_view& text) {
  return take_run(text, text.find_first_not_of(decimal_digits));
}

// Removes the first of the words that the text begins with, and the spaces before it.
bool take_word(std::string_view& text, std::initializer_list<std::string_view> words) {
  const std::string_view rest = trimmed(text);
  const auto* word = std::ranges::find_if(words, [&](auto each) { return rest.starts_with(each); });
  if (word != words.end()) text = rest.substr(word->size());
  return word != words.end();
}

// Removes a mark if a digit follows it.
bool take_mark(std::string_view& text, std::string_view marks) {
  const bool has_mark = text.size() > 1 && marks.find(text[0]) != marks.npos && is_digit(text[1]);
  if (has_mark) text.remove_prefix(1);
  return has_mark;
}

int number_or(std::string_view digits, int otherwise) {
  return parse_number<std::int16_t>(digits).value_or(otherwise);
}

std::optional<double> take_clock(std::string_view& text) {
  int hour = number_or(take_digits(text), 99);
  const int minute = take_mark(text, ":") ? number_or(take_digits(text), 99) : 99;
  double second = 0;
  if (take_mark(text, ":")) {
    second = number_or(take_digits(text), 99);
    if (take_mark(text, ".,:"))
      second += parse_number<double>(concat({"0.", take_digits(text)})).value_or(0);
  } else if (take_mark(text, ".")) {
    return std::nullopt;  // 03:10.5 is what a spreadsheet leaves of a time without its hour.
  }
  const bool is_afternoon = take_word(text, {"pm", "p.m."});
  if (is_afternoon || take_word(text, {"am", "a.m."})) {
    if (hour > 12) return std::nullopt;
    hour = hour % 12 + (is_afternoon ? 12 : 0);
  }
  const double seconds = hour * 3600.0 + minute * 60.0 + second;
  return minute < 60 && second < 61 && seconds < 86'401 ? std::optional(seconds) : std::nullopt;
}

std::optional<int> take_zone(std::string_view& text) {
  const bool is_utc = take_word(text, {"z", "utc", "gmt"});
  std::string_view rest = trimmed(text);
  const int sign = rest.starts_with('-') ? -1 : 1;
  if (!take_mark(rest, "+-")) return is_utc ? std::optional(0) : std::nullopt;
  const std::string_view digits = take_digits(rest);
  int offset = number_or(digits, 9999) * (digits.size() <= 2 ? 100 : 1);
  if (take_mark(rest, ":")) offset += number_or(take_digits(rest), 9999);
  if (offset > 1400 || offset % 100 >= 60) return std::nullopt;
  text = rest;
  return sign * (offset / 100 * 3600 + offset % 100 * 60);
}

bool add_date_word(std::string_view word, written_time& time) {
  const auto* month = std::ranges::find_if(
      month_names, [&](std::string_view names) { return is_among(word, names); });
  if (month == month_names.end()) return is_among(word, filler_words);
  time.named_month = static_cast<int>(month - month_names.begin()) + 1;
  return true;
}

bool read_date(std::string_view text, written_time& time) {
  constexpr std::string_view punctuation = " ,-./_[]()'";
  while (!text.empty()) {
    if (punctuation.find(text.front()) != punctuation.npos) {
      text.remove_prefix(1);
    } else if (is_digit(text.front())) {
      time.numbers.push_back(number_or(take_digits(text), 0));
      if (time.numbers.size() == 1 && !text.empty()) time.date_separator = text.front();
    } else if (!add_date_word(take_run(text, text.find_first_of("0123456789 ,-./_[]()'")), time)) {
      return false;
    }
  }
  // Without a time of day, two numbers would make a date of 3.5.
  const std::size_t parts = time.numbers.size() + (time.named_month != 0 ? 1 : 0);
  return parts == 3 || (time.clock && (parts == 0 || parts == 2));
}

// Writes out the basic format of ISO 8601: 20240305T120016 becomes 2024-03-05 12:00:16.
std::string with_separators(const std::string& text) {
  std::string_view rest = text;
  const std::string_view digits = take_digits(rest);
  const bool has_date = digits.starts_with("19") || digits.starts_with("20");
  if (!has_date || !(digits.size() == 14 || (digits.size() == 8 && take_mark(rest, "t _-"))))
    return text;
  const std::string date =
      concat({digits.substr(0, 4), "-", digits.substr(4, 2), "-", digits.substr(6, 2), " "});
  const std::string_view clock = digits.size() == 14 ? digits.substr(8) : take_digits(rest);
  if (clock.size() != 6) return concat({date, clock, rest});
  return concat({date, clock.substr(0, 2), ":", clock.substr(2, 2), ":", clock.substr(4), rest});
}

// Two digits mean the years 1969 to 2068, as in POSIX.
int full_year(int year) { return year >= 100 ? year : year + (year < 69 ? 2000 : 1900); }

// Returns year, month and day.
std::array<int, 3> ordered(const written_time& time, date_order order, int usual_year) {
  const std::vector<int>& numbers = time.numbers;
  const bool begins_with_year = numbers[0] > 31;
  if (time.named_month != 0) {
    if (begins_with_year) return {numbers[0], time.named_month, numbers.back()};
    return {numbers.size() == 2 ? numbers[1] : usual_year, time.named_month, numbers[0]};
  }
  const bool has_year = numbers.size() == 3;
  if (has_year && (begins_with_year || order == date_order::year_first))
    return {numbers[0], numbers[1], numbers[2]};
  const int year = has_year ? numbers[2] : usual_year;
  if (order == date_order::day_first) return {year, numbers[1], numbers[0]};
  return {year, numbers[0], numbers[1]};
}

}  // namespace

std::optional<std::chrono::sys_days> written_time::date(date_order order, int usual_year) const {
  if (!has_date()) return std::nullopt;
  const auto [year, month, day] = ordered(*this, order, usual_year);
  if (month > 12 || day > 31 || full_year(year) < 1900 || year > 2200) return std::nullopt;
  const auto calendar_day = std::chrono::year(full_year(year)) / month / day;
  return calendar_day.ok() ? std::optional(std::chrono::sys_days(calendar_day)) : std::nullopt;
}

std::optional<written_time> read_written_time(std::string_view cell) {
  if (cell.size() > max_time_bytes) return std::nullopt;
  const std::string text = with_separators(lower_case(with_ascii_forms(cell)));
  written_time time;
  const std::size_t colon = text.find(':');
  if (colon == std::string::npos) {
    // Numbers such as 1.234.567 and 1,234.5 have three parts, too.
    const bool is_date = read_date(text, time) && (time.date(date_order::day_first, 0) ||
                                                   time.date(date_order::month_first, 0));
    const bool is_number = time.named_month == 0 && text.find(',') != std::string::npos;
    return is_date && !is_number ? std::optional(time) : std::nullopt;
  }
  const std::string_view before = std::string_view(text).substr(0, colon);
  const std::size_t begin = before.find_last_not_of(decimal_digits) + 1;
  std::string_view rest = std::string_view(text).substr(begin);
  time.clock = take_clock(rest);
  time.zone = take_zone(rest);
  if (!time.clock || before.substr(0, begin) == "-" ||
      !read_date(concat({before.substr(0, begin), " ", rest}), time))
    return std::nullopt;
  return time;
}

}  // namespace troupe::tables
