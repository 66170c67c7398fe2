#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe::http {

/// Whether the whole text is a number by RFC 8259, section 6.
[[nodiscard]] bool is_json_number(std::string_view text);

/// Takes the tokens of strict JSON from a text, and skips the white space before each. The caller
/// knows which token it expects. The scanner gives no reason if it finds another.
class json_scanner {
 public:
  explicit json_scanner(std::string_view text) : rest_(text) {}

  [[nodiscard]] bool is_next(char byte);
  [[nodiscard]] bool at_end();

  /// Takes a bracket or a separator, if it is next.
  [[nodiscard]] bool take(char byte);

  /// Takes all up to the next comma, closing bracket or white space. The caller checks it.
  [[nodiscard]] std::string_view take_literal();

  /// Returns valid UTF-8, which lasts until the next call. After `nullopt` the position is lost.
  [[nodiscard]] std::optional<std::string_view> take_string();

 private:
  void skip_space();
  std::string_view take_unescaped();
  bool take_escape();

  std::string_view rest_;
  std::string decoded_;  // the last string that had an escape
};

}  // namespace troupe::http
