#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The words of a condition: where it divides, and which values are probably not what their author meant.

namespace troupe::detection {

/// Removes the text up to `separator` and returns it. Both lose the spaces around them.
std::string_view take_until(std::string_view& text, char separator);
[[nodiscard]] std::string_view without_quotes(std::string_view text);

/// Returns the operators that a subject takes, between spaces; none if it is no subject.
[[nodiscard]] std::string_view operations_of(std::string_view subject);

/// Such as `source not in $office`.
struct comparison {
  explicit comparison(std::string_view text);

  /// Whether it has a subject, one of its operators, and a value.
  [[nodiscard]] bool is_complete() const;

  std::string_view subject;
  bool has_not = false;
  std::string_view operation;
  std::string_view operand;
};

/// Returns the alternatives between `or`, each with its comparisons between `and`. These words divide
/// only outside of quotes and in front of a whole comparison, so `request contains rock and roll` is one.
[[nodiscard]] std::vector<std::vector<std::string_view>> split_condition(std::string_view text);

/// Returns the numbers in the IP header that a name such as "udp" stands for; none for other names.
[[nodiscard]] std::vector<std::uint8_t> transports_named(std::string_view name);

/// Says why no flow has this name, in lower case, as its `protocol` or `domain`.
[[nodiscard]] std::optional<std::string> doubt_about_name(std::string_view subject,
                                                          std::string_view name);
/// The same for the operand of `contains` or `matches`.
[[nodiscard]] std::optional<std::string> doubt_about_text(const comparison& test);

}  // namespace troupe::detection
