#pragma once

// For a module that reads texts of its own in the forms of the configuration. All functions are thread-safe.

#include <troupe/support/text.hpp>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// Parses a duration like "100ms", "1.5s" or "0s". The units are ns, us, ms, s, m and h. Returns
/// `nullopt` for any other text, for negative values and for more than 2^53 ns (104 days).
[[nodiscard]] std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text);

/// Writes the value in the largest unit that divides it: "100ms". It must not be negative.
[[nodiscard]] std::string duration_text(std::chrono::nanoseconds value);

/// Whether the text can name a module, a key, a table or an objective: 1 to 64 of a-z, 0-9 and _.
[[nodiscard]] bool is_plain_name(std::string_view text);

/// Prepares text from outside for an error message: adds quotes, replaces control characters and
/// cuts it after 80 bytes.
[[nodiscard]] inline std::string in_quotes(std::string_view text) {
  constexpr std::size_t max_bytes = 80;
  std::string shown = "'";
  for (const char c : text.substr(0, max_bytes)) shown += is_control(c) ? '?' : c;
  return shown + (text.size() > max_bytes ? "...'" : "'");
}

}  // namespace troupe
