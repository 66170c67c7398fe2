#include "actors/apps/discovery/ingest/logs/clock_form.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>

#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

constexpr std::size_t pattern_count = 3;

std::string padded(const std::string& digits, std::size_t size) {
  return std::string(size - std::min(size, digits.size()), '0') + digits;
}

struct written_clock {
  re2::StringPiece text;
  std::array<std::string, 4> parts;  // hour, minute, second and fraction

  [[nodiscard]] std::string usual(std::size_t fraction_digits) const {
    return concat({padded(parts[0], 2), ":", padded(parts[1], 2), ":", padded(parts[2], 2),
                   parts[3].empty() ? "" : "." + padded(parts[3], fraction_digits)});
  }
};

std::optional<written_clock> find_clock(std::string_view line, std::size_t pattern) {
  // Without colons, a clock needs a date before it, or milliseconds at the beginning of the line.
  static const RE2 patterns[pattern_count] = {
      {R"((?:^|[^\w:.]|\dT)(([012]?\d):([0-5]?\d):([0-5]?\d)(?:[.:](\d{1,9})(?::\d{1,3}\.\d+)?)?)(?:$|[^\w:.]|Z|:\W))",
       RE2::Latin1},
      {R"(\b(?:\d{4}[-/.]\d\d[-/.]\d\d|\d\d?[-/.]\d\d?[-/.]\d{2,4})[T_, -]+(([012]?\d)[-._]([0-5]\d)[-._]([0-5]\d)(?:[-._,](\d{3,9}))?)(?:$|[^\w.-]))",
       RE2::Latin1},
      {R"(^\W*(([012]\d)[-.]([0-5]\d)[-.]([0-5]\d)[.,](\d{3}|\d{6}))[\]\s,;])", RE2::Latin1}};
  written_clock clock;
  auto& [hour, minute, second, fraction] = clock.parts;
  if (!RE2::PartialMatch(re2_text(line), patterns[pattern], &clock.text, &hour, &minute, &second,
                         &fraction))
    return std::nullopt;
  return clock;
}

std::size_t count_falls(const std::vector<written_clock>& clocks, std::size_t fraction_digits) {
  std::size_t falls = 0;
  for (std::size_t i = 1; i < clocks.size(); ++i)
    if (clocks[i].usual(fraction_digits) < clocks[i - 1].usual(fraction_digits)) ++falls;
  return falls;
}

// A fraction of varying length has lost its zeros either in front or at the end.
std::size_t digits_of_count(const std::vector<written_clock>& clocks) {
  std::size_t digits = 0;
  bool is_count = false;
  for (const written_clock& clock : clocks) {
    const std::string& fraction = clock.parts[3];
    if (fraction.size() > 1 && fraction[0] == '0') return 0;
    digits = std::max(digits, fraction.size());
    is_count |= (fraction.size() > 1 && fraction.back() == '0') || clock.parts[2].size() == 1;
  }
  return digits >= 3 && (is_count || count_falls(clocks, digits) < count_falls(clocks, 0)) ? digits
                                                                                           : 0;
}

// Its groups are the end of a stamp without a fraction, the number behind its comma, and a row of decimal numbers
// behind that one, if there is such a row.
const RE2& number_behind_stamp() {
  static const RE2 pattern(
      R"((\d:[0-5]\d:[0-5]\d|\d{8}T\d{6}),(\d{1,3})\b((?:, ?\d{1,3}){2,},?\s*(?:$|[^\w\s,]|[g-zG-Z]))?)",
      RE2::Latin1);
  return pattern;
}

// Its groups are a stamp, what may be its zone, and the byte behind the colon that follows.
const RE2& colon_behind_zone() {
  static const RE2 pattern(
      R"(((?:(?:\dT\d|[-/]\d\d \d)?\d:[0-5]\d:[0-5]\d|\d{8}T\d{6})(?:[.,]\d+)?)([+-](?:0\d|1[0-4]):[0-5]\d):([[:xdigit:]]{2}))",
      RE2::Latin1);
  return pattern;
}

// What stands behind a quote or another clock may be data.
bool has_own_stamp_before_colon(std::string_view line) {
  static const RE2 quote_or_clock(R"(['"]|\d:\d\d:\d\d)", RE2::Latin1);
  re2::StringPiece stamp;
  return RE2::PartialMatch(re2_text(line), colon_behind_zone(), &stamp) &&
         !RE2::PartialMatch(re2_text({line.data(), stamp.data()}), quote_or_clock);
}

struct line_times {
  std::string_view compact;  // at the beginning of the line, where it is no part of the data
  std::string_view rival;    // what `time_reader` takes instead
};

line_times times_of(std::string_view line) {
  static const RE2 compact(R"(^[\s\[(<]*\d{8}T\d{6})", RE2::Latin1);
  if (!RE2::PartialMatch(re2_text(line), compact)) return {};
  std::string rest(line);
  const auto take = [&] {
    const std::string before = rest;
    time_reader().take(rest);
    const std::string_view part = removed_part(before, rest);
    return line.substr(static_cast<std::size_t>(part.data() - before.data()), part.size());
  };
  const std::string_view first = take();
  if (RE2::PartialMatch(re2_text(first), compact)) return {first, {}};
  const std::string_view second = take();
  return RE2::PartialMatch(re2_text(second), compact) ? line_times{second, first} : line_times{};
}

std::string in_extended_format(std::string_view compact) {
  static const RE2 digits(R"((\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d))", RE2::Latin1);
  static const RE2 short_zone(R"(([+-]\d\d)$)", RE2::Latin1);
  std::string text(compact);
  RE2::Replace(&text, digits, R"(\1-\2-\3:\4:\5)");
  RE2::Replace(&text, short_zone, R"(\1:00)");
  return text + ' ';  // A colon or comma behind it would continue the clock.
}

struct change_count {
  std::size_t texts = 0;
  std::size_t changes = 0;
  std::string last;

  void add(std::string_view text) {
    if (text.empty()) return;
    if (++texts > 1 && text != last) ++changes;
    last = text;
  }
};

}  // namespace

clock_form::clock_form(sample_lines sample) {
  learn_clock(sample);
  learn_comma(sample);
  learn_zone(sample);
  learn_compact_stamp(sample);
}

// The 05:00:01 in STAMP-05:00:01 may also be three bytes, or a clock behind another time or the name of a run.
void clock_form::learn_zone(sample_lines sample) {
  static const RE2 usual_zone(".*(?:00|30|45)");
  static const RE2 second(R"([0-5]\d)");
  static const RE2 joined(R"(^(?::[[:xdigit:]]|[.,]\d))", RE2::Latin1);
  static const RE2 bytes(R"(^(?: ?[[:xdigit:]]{2})+\b)", RE2::Latin1);
  change_count dated_stamps;
  bool has_more_bytes = false;
  bool is_no_clock = false;
  for (const std::string& line : sample) {
    re2::StringPiece rest(line);
    std::string stamp;
    std::string zone;
    std::string byte;
    if (!has_own_stamp_before_colon(line) ||
        !RE2::FindAndConsume(&rest, colon_behind_zone(), &stamp, &zone, &byte))
      continue;
    if (!RE2::FullMatch(zone, usual_zone) || RE2::PartialMatch(rest, joined)) return;
    has_more_bytes |= RE2::PartialMatch(rest, bytes);
    is_no_clock |= !RE2::FullMatch(byte, second);
    if (stamp.find_first_of("T ") != std::string::npos) dated_stamps.add(stamp);
  }
  has_colon_behind_zone_ = has_more_bytes && (is_no_clock || dated_stamps.changes > 0);
}

// A compact stamp that stays the same often names a whole run. A rival that is rarer, or changes less, is a value.
void clock_form::learn_compact_stamp(sample_lines sample) {
  change_count stamps;
  change_count rivals;
  for (const std::string& line : sample) {
    const std::string text = rewritten(line);
    const auto [compact, rival] = times_of(text);
    stamps.add(compact);
    rivals.add(rival);
  }
  prefers_compact_stamp_ = stamps.changes > rivals.changes ||
                           (stamps.texts > rivals.texts && rivals.changes == 0) ||
                           (stamps.texts > 2 * rivals.texts && stamps.changes > 0);
}

void clock_form::learn_comma(sample_lines sample) {
  std::size_t numbers = 0;
  std::size_t rows = 0;
  std::size_t rows_with_three_digits = 0;
  for (const std::string& line : sample) {
    std::string number;
    std::string row;
    if (!RE2::PartialMatch(line, number_behind_stamp(), nullptr, &number, &row)) continue;
    if (std::stoi(number) > 255 || (number.size() == 3 && number[0] == '0')) return;
    ++numbers;
    if (row.empty()) continue;
    ++rows;
    if (number.size() == 3) ++rows_with_three_digits;
  }
  if (rows * 2 <= numbers) return;
  may_lose_byte_ = rows_with_three_digits == rows;
  has_byte_behind_comma_ = !may_lose_byte_;
}

void clock_form::learn_clock(sample_lines sample) {
  for (std::size_t pattern = 0; pattern < pattern_count && !pattern_; ++pattern) {
    std::vector<written_clock> clocks;
    for (const std::string& line : first_lines(sample))
      if (auto clock = find_clock(line, pattern)) clocks.push_back(*std::move(clock));
    // Four bytes with colons may count up, too.
    const auto may_be_bytes = [](const written_clock& clock) {
      return std::ranges::count(clock.text, ':') == 3 && clock.parts[3].size() < 3;
    };
    fraction_digits_ = digits_of_count(clocks);
    if (clocks.size() < 2 || clocks.front().text == clocks.back().text ||
        std::ranges::all_of(clocks, may_be_bytes) ||
        count_falls(clocks, fraction_digits_) * 8 > clocks.size())
      continue;
    pattern_ = pattern;
    is_unusual_ =
        fraction_digits_ > 0 || pattern > 0 || std::ranges::any_of(clocks, [](const auto& clock) {
          return clock.text.size() > clock.usual(0).size();
        });
  }
}

std::string clock_form::rewritten(std::string_view line) const {
  static const RE2 single_digit(R"(\d:\d\b)", RE2::Latin1);
  std::string text(line);
  if (has_byte_behind_comma_) RE2::Replace(&text, number_behind_stamp(), R"(\1, \2\3)");
  if (has_colon_behind_zone_ && has_own_stamp_before_colon(text))
    RE2::Replace(&text, colon_behind_zone(), R"(\1\2 \3)");
  const bool may_be_unusual = pattern_ && (is_unusual_ || RE2::PartialMatch(text, single_digit));
  if (const auto clock = may_be_unusual ? find_clock(text, *pattern_) : std::nullopt)
    text.replace(static_cast<std::size_t>(clock->text.data() - text.data()), clock->text.size(),
                 clock->usual(fraction_digits_));
  if (const auto [compact, rival] = prefers_compact_stamp_ ? times_of(text) : line_times{};
      !rival.empty())
    text.replace(text_before(text, compact).size(), compact.size(), in_extended_format(compact));
  return text;
}

}  // namespace troupe::logs
