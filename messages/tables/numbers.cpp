#include <troupe/tables/numbers.hpp>

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

#include <troupe/tables/saved_text.hpp>

namespace troupe::tables {
namespace {

constexpr std::size_t max_number_bytes = 128;

struct number_parts {
  bool is_negative = false;
  std::string digits = {};  // with their marks
  int exponent = 0;
  bool has_exponent = false;
  std::string unit = {};
};

bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text = trimmed(text.substr(prefix.size()));
  return true;
}

void take_exponent(std::string_view& text, number_parts& parts) {
  if (!text.starts_with('e') && !text.starts_with('E')) return;
  const std::string_view rest = text.substr(text.substr(1).starts_with('+') ? 2 : 1);
  const std::string_view digits = rest.substr(0, rest.find_first_not_of("-0123456789"));
  const auto exponent = parse_number<std::int16_t>(digits);
  if (!exponent) return;
  parts.exponent = *exponent;
  parts.has_exponent = true;
  text = rest.substr(digits.size());
}

std::optional<number_parts> parts_of(std::string_view cell) {
  if (cell.size() > max_number_bytes) return std::nullopt;
  const std::string plain = with_ascii_forms(cell);
  std::string_view text = trimmed(plain);
  number_parts parts;
  // Accounts write a negative number as (12) or as 12-.
  if ((text.ends_with(')') && take_prefix(text, "(")) || text.ends_with('-')) {
    parts.is_negative = true;
    text.remove_suffix(1);
  } else {
    parts.is_negative = !take_prefix(text, "+") && take_prefix(text, "-");
  }
  for (const std::string_view currency : {"$", "€", "£", "¥"})
    if (take_prefix(text, currency)) parts.unit = currency;
  parts.digits = trimmed(text.substr(0, text.find_first_not_of("0123456789.,' ")));
  text.remove_prefix(std::min(text.size(), text.find_first_not_of("0123456789.,' ")));
  take_exponent(text, parts);
  text = trimmed(text);
  // Otherwise the 12 of 12:30 or of 12h30 would be a number with a unit.
  if (text.find_first_of(":-+") != text.npos ||
      (std::ranges::any_of(text, is_digit) && !is_among(text, "m2 m3 m3/h m/s2 g/m3")))
    return std::nullopt;
  parts.unit += text;
  return parts;
}

// Removes the marks between thousands. Groups of two, as in the Indian 12,34,567, may stand in the middle.
bool ungroup(std::string& whole) {
  const std::size_t first = whole.find_first_not_of("0123456789");
  if (first == std::string::npos) return true;
  if (first == 0 || first > 3 || whole.front() == '0') return false;
  const char mark = whole[first];
  for (std::size_t begin = first; begin < whole.size();) {
    const std::size_t end = std::min(whole.find(mark, begin + 1), whole.size());
    const std::size_t size = end - begin - 1;
    if (size != 3 && (size != 2 || end == whole.size() || mark != ',')) return false;
    begin = end;
  }
  std::erase(whole, mark);
  return std::ranges::all_of(whole, is_digit);
}

std::optional<cell_number> number_with(const number_parts& parts, decimal_mark mark) {
  const std::size_t offset = parts.digits.find(mark == decimal_mark::point ? '.' : ',');
  std::string whole = parts.digits.substr(0, offset);
  const std::string fraction = offset == std::string::npos ? "" : parts.digits.substr(offset + 1);
  if (!std::ranges::all_of(fraction, is_digit)) return std::nullopt;
  if (parts.has_exponent ? !std::ranges::all_of(whole, is_digit) : !ungroup(whole))
    return std::nullopt;
  const auto value =
      parse_number<double>(concat({whole, ".", fraction, "e", std::to_string(parts.exponent)}));
  if (!value || *value >= 1e19) return std::nullopt;
  const int last_digit = std::clamp(parts.exponent - static_cast<int>(fraction.size()), -18, 18);
  return cell_number{parts.is_negative ? -*value : *value, std::pow(10.0, last_digit), parts.unit};
}

// What a cell is worth with a decimal point and with a decimal comma.
struct both_readings {
  explicit both_readings(std::string_view cell) {
    if (const auto parts = parts_of(cell)) {
      point = number_with(*parts, decimal_mark::point);
      comma = number_with(*parts, decimal_mark::comma);
    }
  }

  std::optional<cell_number> point;
  std::optional<cell_number> comma;
};

bool has_mark(std::string_view cell) { return cell.find_first_of(".,") != cell.npos; }

bool has_two_readings(const std::string& cell) {
  if (!has_mark(cell)) return false;
  const both_readings number(cell);
  return number.point && number.comma;
}

}  // namespace

bool is_missing(std::string_view cell) {
  if (!cell.empty() && is_digit(cell.front())) return false;
  const std::string word = lower_case(with_ascii_forms(cell));
  const bool is_spreadsheet_error = word.starts_with('#') &&
                                    (word.ends_with('!') || word.ends_with('?')) &&
                                    word.find(' ') == word.npos;
  return is_spreadsheet_error || word.find_first_not_of("-?. ") == word.npos ||
         is_among(word, "n/a na n.a. #n/a #nv nan -nan null none nil \\n unknown unavailable");
}

std::optional<cell_number> read_number(std::string_view cell, decimal_mark mark) {
  const auto parts = parts_of(cell);
  if (!parts) return std::nullopt;
  if (auto number = number_with(*parts, mark)) return number;
  return number_with(*parts,
                     mark == decimal_mark::point ? decimal_mark::comma : decimal_mark::point);
}

std::optional<decimal_mark> shown_decimal_mark(std::span<const std::string> cells) {
  bool shows_point = false;
  bool shows_comma = false;
  for (const std::string& cell : cells) {
    if (!has_mark(cell)) continue;
    const both_readings number(cell);
    shows_point = shows_point || (number.point && !number.comma);
    shows_comma = shows_comma || (number.comma && !number.point);
  }
  if (shows_point == shows_comma) return std::nullopt;
  return shows_point ? decimal_mark::point : decimal_mark::comma;
}

number_notation find_number_notation(std::span<const std::string> cells,
                                     std::optional<decimal_mark> table_mark, char separator) {
  const auto cell = std::ranges::find_if(cells, has_two_readings);
  if (cell == cells.end()) return {};
  if (const auto mark = shown_decimal_mark(cells)) return {*mark};
  if (table_mark) return {*table_mark};
  // Spreadsheets that write decimal commas do not separate their cells by commas. Still, 1.651 beside
  // 998 is suspect.
  const auto is_hundreds = [](const std::string& other) {
    return other.size() == 3 && std::ranges::all_of(other, is_digit);
  };
  const bool has_comma = cell->find(',') != std::string::npos;
  if (separator == ',' && !has_comma && std::ranges::none_of(cells, is_hundreds)) return {};
  const auto mark = has_comma && separator != ',' ? decimal_mark::comma : decimal_mark::point;
  const both_readings number(*cell);
  return {mark, doubt{static_cast<std::size_t>(cell - cells.begin()),
                      concat({quoted_cell(*cell), " is ambiguous: it is ",
                              exact_number(number.point->value), " with --decimal-mark point, and ",
                              exact_number(number.comma->value), " with --decimal-mark comma; ",
                              mark == decimal_mark::point ? "point" : "comma", " was assumed"})}};
}

}  // namespace troupe::tables
