#pragma once

#include <troupe/support/clean_text.hpp>

#include <algorithm>

namespace troupe {

/// Like `clean_text`, for a message of several lines: the line ends stay.
[[nodiscard]] inline std::string clean_lines(std::string_view text) {
  std::string clean;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find('\n', begin), text.size());
    clean += clean_text(text.substr(begin, end - begin));
    if (end < text.size()) clean += '\n';
    begin = end + 1;
  }
  return clean;
}

}  // namespace troupe
