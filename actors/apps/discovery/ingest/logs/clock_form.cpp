#include "actors/apps/discovery/ingest/logs/clock_form.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>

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

}  // namespace

clock_form::clock_form(sample_lines sample) {
  learn_clock(sample);
  learn_comma(sample);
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
  if (!pattern_ || (!is_unusual_ && !RE2::PartialMatch(text, single_digit))) return text;
  if (const auto clock = find_clock(text, *pattern_))
    text.replace(static_cast<std::size_t>(clock->text.data() - text.data()), clock->text.size(),
                 clock->usual(fraction_digits_));
  return text;
}

}  // namespace troupe::logs
