#pragma once

#include <charconv>
#include <concepts>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

// Numbers as text, and text as numbers. The decimal point is a point in every locale.

namespace troupe {

/// Returns a number with at most `digits` significant digits and without zeros at the end: "0.125",
/// "1.2e+06".
[[nodiscard]] std::string short_number(double value, int digits = 3);

/// Returns the shortest text that reads back as the same number.
[[nodiscard]] std::string exact_number(double value);

/// Returns a number with exactly `decimals` digits after the point, at most 20.
[[nodiscard]] std::string fixed_number(double value, int decimals);

/// Returns a ratio as a percentage with `decimals` digits after the point: "42 %" for 0.42. It is
/// rounded to the nearest number, so 0.997 is "100 %".
[[nodiscard]] std::string percent_text(double ratio, int decimals = 0);

/// Parses the whole text as one number. Returns `nullopt` if there is anything else in it, also a
/// space or a plus sign, or if the number does not fit.
template <std::integral Number>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text, int base = 10) {
  Number value{};
  const auto* const text_end = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), text_end, value, base);
  if (error != std::errc{} || end != text_end) return std::nullopt;
  return value;
}
template <std::floating_point Number>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text) {
  Number value{};
  const auto* const text_end = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), text_end, value);
  if (error != std::errc{} || end != text_end) return std::nullopt;
  return value;
}

}  // namespace troupe
