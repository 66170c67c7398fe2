#include "actors/apps/discovery/pipeline/encodings/tagged_objects.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <array>
#include <charconv>
#include <cmath>
#include <limits>

#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::encodings {
namespace {

// RFC 8949, section 3.4.
constexpr std::uint64_t time_tag = 1;
constexpr std::uint64_t big_integer_tag = 2;
constexpr std::uint64_t negative_big_integer_tag = 3;
constexpr std::uint64_t decimal_tag = 4;
constexpr std::uint64_t big_float_tag = 5;
constexpr std::uint64_t self_description_tag = 55'799;

/// A negative number is -1 minus its bytes.
std::string big_integer_text(byte_span bytes, bool is_negative) {
  std::string reversed = "0";
  const auto multiply_and_add = [&](int factor, int carry) {
    for (char& digit : reversed) {
      carry += (digit - '0') * factor;
      digit = static_cast<char>('0' + carry % 10);
      carry /= 10;
    }
    for (; carry > 0; carry /= 10) reversed += static_cast<char>('0' + carry % 10);
  };
  for (const std::uint8_t byte : bytes) multiply_and_add(256, byte);
  if (is_negative) {
    multiply_and_add(1, 1);
    reversed += '-';
  }
  return {reversed.rbegin(), reversed.rend()};
}

/// Returns mantissa * 10^exponent with all digits of the mantissa, so that 2200 and -1 are "220.0".
std::string decimal_text(std::string_view mantissa, int exponent) {
  constexpr int max_decimals = 30;
  if (exponent == 0) return std::string(mantissa);
  if (exponent > 0 || exponent < -max_decimals)
    return concat({mantissa, "e", std::to_string(exponent)});
  const std::string_view sign = mantissa.starts_with('-') ? "-" : "";
  const auto decimals = static_cast<std::size_t>(-exponent);
  std::string digits(mantissa.substr(sign.size()));
  if (digits.size() <= decimals) digits.insert(0, decimals + 1 - digits.size(), '0');
  digits.insert(digits.size() - decimals, 1, '.');
  return concat({sign, digits});
}

/// Returns mantissa * 2^exponent with the precision of a double, also beyond its range. Beyond that of a long
/// double it returns `nullopt`.
std::optional<std::string> big_float_text(double mantissa, int exponent) {
  if (const double number = std::ldexp(mantissa, exponent); mantissa == 0 || std::isnormal(number))
    return exact_number(number);
  const long double number = std::ldexp(static_cast<long double>(mantissa), exponent);
  if (!std::isnormal(number)) return std::nullopt;
  std::array<char, 32> digits{};
  return std::string(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(),
                                                  number, std::chars_format::general,
                                                  std::numeric_limits<double>::max_digits10)
                                        .ptr);
}

/// Reads a list of an exponent and a mantissa.
std::optional<std::string> fraction_text(const value& pair, bool is_decimal) {
  if (pair.kind != value_kind::list || pair.children.size() != 2) return std::nullopt;
  for (const value& part : pair.children)
    if (part.kind != value_kind::integer || part.unapplied_tag) return std::nullopt;
  const auto exponent = parse_number<int>(pair.children[0].text);
  const auto mantissa = parse_number<double>(pair.children[1].text);
  if (!exponent || !mantissa) return std::nullopt;
  if (is_decimal) return decimal_text(pair.children[1].text, *exponent);
  return big_float_text(*mantissa, *exponent);
}

/// Returns false if the tag is unknown, or does not fit the content.
bool convert_tagged(std::uint64_t tag, value& content) {
  if (tag == time_tag && is_number(content.kind)) {
    content.kind = value_kind::time;
    return true;
  }
  if ((tag == big_integer_tag || tag == negative_big_integer_tag) &&
      content.kind == value_kind::bytes && content.text.size() <= limit::big_integer_bytes) {
    content.kind = value_kind::integer;
    content.text = big_integer_text(as_bytes(content.text), tag == negative_big_integer_tag);
    return true;
  }
  if (tag != decimal_tag && tag != big_float_tag) return false;
  auto text = fraction_text(content, tag == decimal_tag);
  if (!text) return false;
  content.kind = value_kind::real;
  content.text = std::move(*text);
  content.children.clear();
  return true;
}

constexpr std::uint64_t nanoseconds_per_second = 1'000'000'000;

/// The nanoseconds count forwards, also before 1970.
std::string timestamp_text(std::int64_t seconds, std::uint64_t nanoseconds) {
  if (nanoseconds == 0) return std::to_string(seconds);
  const bool is_negative = seconds < 0;
  // The first digit only keeps the zeros behind it.
  std::string decimals = std::to_string(is_negative ? 2 * nanoseconds_per_second - nanoseconds
                                                    : nanoseconds_per_second + nanoseconds);
  decimals.front() = '.';
  decimals.erase(decimals.find_last_not_of('0') + 1);
  return concat(
      {is_negative ? "-" : "", std::to_string(is_negative ? -(seconds + 1) : seconds), decimals});
}

}  // namespace

void apply_cbor_tag(std::uint64_t tag, value& content) {
  if (tag != self_description_tag && !convert_tagged(tag, content)) content.unapplied_tag = tag;
}

void apply_messagepack_extension(value& extension) {
  const byte_span bytes = as_bytes(extension.text);
  if (bytes[0] != 0xff || (bytes.size() != 5 && bytes.size() != 9 && bytes.size() != 13)) return;
  const byte_span data = bytes.subspan(1);
  std::int64_t seconds = 0;
  std::uint64_t nanoseconds = 0;
  if (data.size() == 12) {
    nanoseconds = parser::read_number(data.first(4), byte_order::big);
    seconds = parser::read_signed(data.subspan(4), byte_order::big);
  } else {
    constexpr unsigned second_bits = 34;
    const std::uint64_t bits = parser::read_number(data, byte_order::big);
    nanoseconds = bits >> second_bits;
    seconds = static_cast<std::int64_t>(bits - (nanoseconds << second_bits));
  }
  if (nanoseconds >= nanoseconds_per_second) return;
  extension.kind = value_kind::time;
  extension.text = timestamp_text(seconds, nanoseconds);
  ++extension.offset;
  --extension.size;
}

}  // namespace troupe::encodings
