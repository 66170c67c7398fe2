#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::codecs {

[[nodiscard]] constexpr bool is_json_space(char byte) {
  return byte <= ' ' && (byte == ' ' || byte == '\n' || byte == '\t' || byte == '\r');
}

/// Returns the beginning of the text that is ASCII and stands for itself in a string.
[[nodiscard]] inline std::string_view plain_json_prefix(std::string_view text) {
  static constexpr auto is_plain = [] {
    std::array<bool, 256> table{};
    for (std::size_t byte = ' '; byte < 0x80; ++byte) table[byte] = byte != '"' && byte != '\\';
    return table;
  }();
  return {text.begin(),
          std::ranges::find_if_not(text, [](unsigned char c) { return is_plain[c]; })};
}

/// Whether the whole text is a number by RFC 8259, section 6.
[[nodiscard]] bool is_json_number(std::string_view text);

/// Takes the tokens of strict JSON from a text, and skips the white space before each. The caller
/// knows which token it expects. The scanner gives no reason if it finds another.
class json_scanner {
 public:
  explicit json_scanner(std::string_view text) : rest_(text) {}

  [[nodiscard]] bool is_next(char byte) { return !at_end() && rest_.front() == byte; }
  [[nodiscard]] bool at_end() {
    skip_space();
    return rest_.empty();
  }

  /// Takes a bracket or a separator, if it is next.
  [[nodiscard]] bool take(char byte) {
    if (!is_next(byte)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  /// Takes all up to the next comma, closing bracket or white space. The caller checks it.
  [[nodiscard]] std::string_view take_literal();

  /// Returns valid UTF-8, which lasts until the next call. After `nullopt` the position is lost.
  [[nodiscard]] std::optional<std::string_view> take_string() {
    if (!take('"')) return std::nullopt;
    const std::string_view plain = plain_json_prefix(rest_);
    if (plain.size() == rest_.size() || rest_[plain.size()] != '"') return take_rest_of_string();
    rest_.remove_prefix(plain.size() + 1);
    return plain;
  }

 private:
  void skip_space() {
    while (!rest_.empty() && is_json_space(rest_.front())) rest_.remove_prefix(1);
  }
  std::optional<std::string_view> take_rest_of_string();
  std::string_view take_unescaped();
  bool take_escape();

  std::string_view rest_;
  std::string decoded_;  // the last string that had an escape
};

}  // namespace troupe::codecs
