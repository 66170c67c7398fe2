#include "actors/apps/detection/rules/operand_value.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <cmath>

namespace troupe::detection {
namespace {

/// Returns the ends of "first..last" or "first-last", if `parse` reads both.
template <class Value, class Parse>
std::optional<std::pair<Value, Value>> range_in(const operand_value& value, const Parse& parse) {
  const std::string_view text = value.text;
  const std::string_view mark = text.find("..") == text.npos ? "-" : "..";
  const std::size_t offset = text.find(mark);
  if (offset == text.npos) return std::nullopt;
  const std::optional<Value> first = parse(trimmed(text.substr(0, offset)));
  const std::optional<Value> last = parse(trimmed(text.substr(offset + mark.size())));
  if (!first || !last) return std::nullopt;
  if (*first > *last) reject_word(value, "ends before it begins");
  return std::pair(*first, *last);
}

std::optional<float> finite_number(std::string_view text) {
  const auto number = parse_number<float>(trimmed(text));
  return number && std::isfinite(*number) ? number : std::nullopt;
}

}  // namespace

void reject_word(const operand_value& word, std::string_view reason) {
  throw bad_operand(concat({tables::quoted_cell(word.text), " ", reason}), word.line);
}

std::pair<address, address> address_range(const operand_value& value) {
  if (const auto ends = range_in<address>(value, address::parse)) {
    if (ends->first.is_v4() != ends->second.is_v4()) reject_word(value, "mixes IPv4 and IPv6");
    return *ends;
  }
  const auto range = network::parse(value.text);
  if (!range)
    reject_word(value, "is no address, range such as 10.0.0.0/8 or 10.0.0.1-10.0.0.9, or $list");
  std::pair ends(range->base, range->base);
  for (unsigned bit = range->prefix_bits; bit < 128; ++bit) {
    ends.first.bytes[bit / 8] &= static_cast<std::uint8_t>(~(0x80U >> bit % 8));
    ends.second.bytes[bit / 8] |= static_cast<std::uint8_t>(0x80U >> bit % 8);
  }
  return ends;
}

float operand_number(const operand_value& value) {
  const auto number = finite_number(value.text);
  if (!number) reject_word(value, "is no number such as 0.5 or 1e6");
  return *number;
}

std::pair<float, float> operand_range(std::string_view operation, const operand_value& value) {
  if (const auto ends = operation == "in" ? range_in<float>(value, finite_number) : std::nullopt)
    return *ends;
  const float number = operand_number(value);
  if (operation == "<") return {-HUGE_VALF, std::nextafter(number, -HUGE_VALF)};
  if (operation == ">") return {std::nextafter(number, HUGE_VALF), HUGE_VALF};
  return {operation == "<=" ? -HUGE_VALF : number, operation == ">=" ? HUGE_VALF : number};
}

}  // namespace troupe::detection
