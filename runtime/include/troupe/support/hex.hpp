#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

// Hexadecimal text. Everything that is written has lower-case digits.

namespace troupe {

/// Appends the two digits of a byte.
void append_hex(std::string& text, std::uint8_t byte);

/// Returns two digits for each byte, with `separator` between the bytes: "0a ff" for a space.
[[nodiscard]] std::string to_hex(std::span<const std::uint8_t> bytes,
                                 std::string_view separator = {});
[[nodiscard]] std::string to_hex(std::string_view bytes, std::string_view separator = {});

/// Returns a number without a prefix, filled up with zeros to `min_digits`: "00ff" for 255 and 4.
[[nodiscard]] std::string hex_number(std::uint64_t value, std::size_t min_digits = 1);

/// Returns the value of a digit of either case, or -1 if `c` is no hexadecimal digit.
[[nodiscard]] int hex_digit_value(char c) noexcept;

/// Parses digits of both cases and skips white space between bytes. Returns `nullopt` if the text
/// is invalid. `error_offset` is then the position of the wrong character, or the size of the text
/// if a digit is missing.
[[nodiscard]] std::optional<std::string> from_hex(std::string_view digits,
                                                  std::size_t& error_offset);

}  // namespace troupe
