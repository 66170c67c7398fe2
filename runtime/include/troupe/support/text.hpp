#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

// Characters, and texts that are put together from parts.

namespace troupe {

/// Whether a byte is a visible ASCII character or a space. Takes bytes as `char` and as
/// `std::uint8_t`.
[[nodiscard]] constexpr bool is_printable(int byte) noexcept { return byte >= 0x20 && byte < 0x7f; }

/// Whether a byte is printable ASCII, a tab or a part of a line end.
[[nodiscard]] constexpr bool is_text_byte(int byte) noexcept {
  return is_printable(byte) || byte == '\t' || byte == '\r' || byte == '\n';
}

/// Whether a byte is an ASCII control character. Bytes from 0x80 on are none.
[[nodiscard]] constexpr bool is_control(int byte) noexcept {
  return (byte >= 0 && byte < 0x20) || byte == 0x7f;
}

/// Returns the size of the valid UTF-8 character at `offset`, 1 to 4 bytes, or 0 if there is none.
/// `offset` must be inside the text.
[[nodiscard]] std::size_t utf8_size(std::string_view text, std::size_t offset) noexcept;

/// Return the same bytes as another type. The result refers to the argument.
[[nodiscard]] inline std::string_view as_text(std::span<const std::uint8_t> bytes) noexcept {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}
[[nodiscard]] inline std::span<const std::uint8_t> as_bytes(std::string_view text) noexcept {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

/// Returns the text without white space at its beginning and end.
[[nodiscard]] std::string_view trimmed(std::string_view text) noexcept;

/// Whether two texts differ at most in the case of ASCII letters.
[[nodiscard]] bool equal_ignoring_case(std::string_view a, std::string_view b) noexcept;

/// Returns the parts, one after the other.
[[nodiscard]] std::string concat(std::initializer_list<std::string_view> parts);

/// Returns the text of each item, with `separator` between them. Without `text_of`, the items are
/// texts themselves.
///
///     join(names, ", ")
///     join(groups, ", ", [](const auto& group) { return group->name; })
///
/// The result never begins with a separator, even if the first texts are empty.
template <class Items, class TextOf = std::identity>
[[nodiscard]] std::string join(const Items& items, std::string_view separator,
                               TextOf text_of = {}) {
  std::string text;
  for (const auto& item : items) {
    if (!text.empty()) text += separator;
    text += std::invoke(text_of, item);
  }
  return text;
}

}  // namespace troupe
