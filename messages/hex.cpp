#include <troupe/support/hex.hpp>

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe {

namespace {

constexpr std::string_view digits_of_hex = "0123456789abcdef";

bool is_space(char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; }

}  // namespace

void append_hex(std::string& text, std::uint8_t byte) {
  text += digits_of_hex[byte >> 4U];
  text += digits_of_hex[byte & 15U];
}

std::string to_hex(std::span<const std::uint8_t> bytes, std::string_view separator) {
  std::string text;
  text.reserve(bytes.size() * (2 + separator.size()));
  for (const auto byte : bytes) {
    if (!text.empty()) text += separator;
    append_hex(text, byte);
  }
  return text;
}

std::string to_hex(std::string_view bytes, std::string_view separator) {
  return to_hex(as_bytes(bytes), separator);
}

std::string hex_number(std::uint64_t value, std::size_t min_digits) {
  std::string text;
  for (; value > 0 || text.size() < min_digits; value >>= 4U) text += digits_of_hex[value & 15U];
  std::reverse(text.begin(), text.end());
  return text;
}

int hex_digit_value(char c) noexcept {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

std::optional<std::string> from_hex(std::string_view digits, std::size_t& error_offset) {
  std::string bytes;
  bytes.reserve(digits.size() / 2);
  for (std::size_t offset = 0; offset < digits.size();) {
    if (is_space(digits[offset])) {
      ++offset;
      continue;
    }
    const int high = hex_digit_value(digits[offset]);
    const int low = offset + 1 < digits.size() ? hex_digit_value(digits[offset + 1]) : -1;
    if (high < 0 || low < 0) {
      error_offset = high < 0 ? offset : offset + 1;
      return std::nullopt;
    }
    bytes += static_cast<char>(high * 16 + low);
    offset += 2;
  }
  return bytes;
}

}  // namespace troupe
