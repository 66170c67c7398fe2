#pragma once

#include <array>
#include <ctime>
#include <string>

namespace troupe {

/// A Unix time in UTC, in a `format` of strftime that gives at most 63 bytes.
[[nodiscard]] inline std::string format_utc(std::time_t seconds, const char* format) {
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 64> text{};
  return {text.data(), std::strftime(text.data(), text.size(), format, &parts)};
}

}  // namespace troupe
