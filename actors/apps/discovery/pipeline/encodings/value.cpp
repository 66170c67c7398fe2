#include "actors/apps/discovery/pipeline/encodings/value.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <limits>

namespace troupe::encodings {
namespace {

double half_precision(std::uint64_t bits) {
  const auto exponent = static_cast<int>(bits >> 10U & 0x1fU);
  const auto fraction = static_cast<double>(bits & 0x3ffU);
  double magnitude = std::ldexp(fraction + 1024, exponent - 25);
  if (exponent == 0) magnitude = std::ldexp(fraction, -24);
  if (exponent == 31)
    magnitude = fraction == 0 ? std::numeric_limits<double>::infinity()
                              : std::numeric_limits<double>::quiet_NaN();
  return (bits & 0x8000U) != 0 ? -magnitude : magnitude;
}

}  // namespace

std::string_view to_string(value_kind kind) {
  constexpr auto names = std::to_array<std::string_view>(
      {"record", "list", "varint", "time", "integer", "float", "boolean", "null", "text", "bytes"});
  return names.at(static_cast<std::size_t>(kind));
}

bool is_plain_text(std::string_view bytes) {
  for (std::size_t offset = 0; offset < bytes.size();) {
    const std::size_t size = utf8_size(bytes, offset);
    if (size == 0 || (size == 1 && !is_text_byte(as_bytes(bytes)[offset]))) return false;
    offset += size;
  }
  return true;
}

bool is_usual_real(double number) { return std::abs(number) > 1e-9 && std::abs(number) < 1e13; }

double real_of(std::uint64_t bits, std::size_t width) {
  if (width == 2) return half_precision(bits);
  return width == 4 ? std::bit_cast<float>(static_cast<std::uint32_t>(bits))
                    : std::bit_cast<double>(bits);
}

std::string real_text(std::uint64_t bits, std::size_t width) {
  const double number = real_of(bits, width);
  if (width == 8) return exact_number(number);
  std::array<char, 32> digits{};
  return {
      digits.data(),
      std::to_chars(digits.data(), digits.data() + digits.size(), static_cast<float>(number)).ptr};
}

}  // namespace troupe::encodings
