#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::privacy {

/// An address or a name within a text.
struct mention {
  std::size_t offset = 0;
  std::size_t size = 0;
  std::string address = {};  // 4 or 16 bytes. An IPv4 address that is mapped to IPv6 has 4.
};

/// Finds the IP addresses of a text in their order, in linear time. docs/guides/privacy.md lists the spellings.
[[nodiscard]] std::vector<mention> find_addresses(std::string_view text);

/// The usual spelling of 4 or 16 bytes.
[[nodiscard]] std::string address_text(const std::string& bytes);

/// The size of an escape such as `\n`, `\x0a`, `\012`, `\u000a` or `%20` at the start of the text, or 0.
/// Its digits and letters are no part of the word that follows.
[[nodiscard]] std::size_t escape_size(std::string_view text);

/// The mentions must be in their order. Of two that overlap, the first counts.
[[nodiscard]] std::string replace_mentions(
    std::string_view text, const std::vector<mention>& mentions,
    const std::function<std::string(const mention&)>& replacement);

[[nodiscard]] constexpr bool is_decimal(char letter) noexcept {
  return letter >= '0' && letter <= '9';
}
[[nodiscard]] constexpr bool is_alphanumeric(char letter) noexcept {
  return is_decimal(letter) || (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z');
}

inline constexpr std::string_view hex_letters = "0123456789abcdefABCDEF";

}  // namespace troupe::privacy
