#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include <troupe/discovery/format.hpp>

namespace troupe::parser {

/// Reads up to 8 bytes as an unsigned integer. Further bytes are ignored. Without bytes it is 0.
[[nodiscard]] constexpr std::uint64_t read_number(std::span<const std::uint8_t> bytes,
                                                  byte_order order) noexcept {
  // Most numbers are so short, and a loop of a varying length costs more than they do.
  if (bytes.size() == 1) return bytes[0];
  if (bytes.size() == 2)
    return order == byte_order::big ? bytes[0] * 256U + bytes[1] : bytes[1] * 256U + bytes[0];
  if (bytes.size() == 4) {
    const std::uint32_t big =
        bytes[0] * 0x1000000U | bytes[1] * 0x10000U | bytes[2] * 0x100U | bytes[3];
    return order == byte_order::big ? big : __builtin_bswap32(big);
  }
  if (bytes.size() > 8) bytes = bytes.first(8);
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const auto index = order == byte_order::big ? i : bytes.size() - 1 - i;
    value = value << 8 | bytes[index];
  }
  return value;
}

/// Reads 1 to 8 bytes as an integer in two's complement.
[[nodiscard]] constexpr std::int64_t read_signed(std::span<const std::uint8_t> bytes,
                                                 byte_order order) noexcept {
  const auto unused_bits = 64 - 8 * bytes.size();
  return static_cast<std::int64_t>(read_number(bytes, order) << unused_bits) >> unused_bits;
}

/// Reads up to 8 bytes with two decimal digits each. Returns `nullopt` if a digit is over 9.
[[nodiscard]] std::optional<std::uint64_t> read_bcd(std::span<const std::uint8_t> bytes,
                                                    byte_order order) noexcept;

/// Decodes pairs of hexadecimal digits. Returns `nullopt` if there is anything else, even a space.
[[nodiscard]] std::optional<std::string> decode_hex(std::span<const std::uint8_t> text);

/// Returns the quantity that the bytes of a field stand for, or `nullopt` if they are no finite
/// number of this format.
[[nodiscard]] std::optional<double> read_quantity(std::span<const std::uint8_t> bytes,
                                                  field_kind kind, byte_order order,
                                                  const number_format& number);

/// Returns what follows the words for the bytes that a length counts: ", minus 3" for a bias of 3,
/// ", plus 3" for -3, and "" for 0.
[[nodiscard]] std::string length_bias_text(std::int64_t bias);

/// Returns factor and bias as a person would write them: "/10", "*0.3 -40", or "" for 1 and 0.
[[nodiscard]] std::string scale_text(const number_format& number);

}  // namespace troupe::parser
