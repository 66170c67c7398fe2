#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <array>
#include <bit>
#include <cmath>

namespace troupe::parser {

namespace {

std::optional<double> read_binary(std::span<const std::uint8_t> bytes, field_kind kind,
                                  byte_order order, bool is_signed) {
  if (bytes.empty() || bytes.size() > 8) return std::nullopt;
  const auto value = read_number(bytes, order);
  if (kind == field_kind::real && bytes.size() == 8) return std::bit_cast<double>(value);
  if (kind == field_kind::real && bytes.size() == 4)
    return std::bit_cast<float>(static_cast<std::uint32_t>(value));
  return is_signed ? static_cast<double>(read_signed(bytes, order)) : static_cast<double>(value);
}

}  // namespace

std::optional<std::uint64_t> read_bcd(std::span<const std::uint8_t> bytes,
                                      byte_order order) noexcept {
  if (bytes.size() > 8) return std::nullopt;
  std::uint64_t value = 0;
  std::uint64_t weight = 1;
  for (auto digits = read_number(bytes, order); digits != 0; digits >>= 4U, weight *= 10) {
    if ((digits & 15U) > 9) return std::nullopt;
    value += (digits & 15U) * weight;
  }
  return value;
}

std::optional<std::string> decode_hex(std::span<const std::uint8_t> text) {
  std::size_t error_offset = 0;
  auto bytes = from_hex(as_text(text), error_offset);
  if (bytes && 2 * bytes->size() != text.size()) bytes.reset();
  return bytes;
}

std::optional<double> read_quantity(std::span<const std::uint8_t> bytes, field_kind kind,
                                    byte_order order, const number_format& number) {
  std::optional<double> value;
  switch (number.written) {
    case number_format::digits::binary:
      value = read_binary(bytes, kind, order, number.is_signed);
      break;
    case number_format::digits::bcd: value = read_bcd(bytes, order); break;
    case number_format::digits::hex:
      value = read_binary(as_bytes(decode_hex(bytes).value_or("")), kind, order, number.is_signed);
      break;
    case number_format::digits::decimal: {
      const auto text = trimmed(as_text(bytes));
      value = parse_number<double>(text.substr(text.starts_with('+') ? 1 : 0));
      break;
    }
  }
  if (!value || !std::isfinite(*value)) return std::nullopt;
  return number.factor * *value + number.bias;
}

std::string length_bias_text(std::int64_t bias) {
  if (bias == 0) return {};
  return (bias > 0 ? ", minus " : ", plus ") + std::to_string(std::abs(bias));
}

std::string scale_text(const number_format& number) {
  constexpr int digits = 9;
  std::string text;
  if (number.factor != 1) {
    const auto product = short_number(number.factor, digits);
    const auto quotient = short_number(1 / number.factor, digits);
    text = quotient.size() < product.size() ? concat({"/", quotient}) : concat({"*", product});
  }
  if (number.bias == 0) return text;
  return concat({text, text.empty() ? "" : " ", number.bias > 0 ? "+" : "",
                 short_number(number.bias, digits)});
}

}  // namespace troupe::parser
