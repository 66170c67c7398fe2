#pragma once

#include <troupe/support/text.hpp>

#include <string>
#include <string_view>

namespace troupe {

/// Prepares text from outside for an error message: adds quotes, replaces control characters and
/// cuts it after 80 bytes.
[[nodiscard]] inline std::string in_quotes(std::string_view text) {
  constexpr std::size_t max_bytes = 80;
  std::string shown = "'";
  for (const char c : text.substr(0, max_bytes)) shown += is_control(c) ? '?' : c;
  return shown + (text.size() > max_bytes ? "...'" : "'");
}

}  // namespace troupe
