#include "runtime/cli/text_width.hpp"

#include <algorithm>

namespace troupe::cli {
namespace {

bool starts_character(char c) { return (static_cast<unsigned char>(c) & 0xc0U) != 0x80U; }

// Returns the offset behind the first `count` characters, or the end of the text.
std::size_t position_after(std::string_view text, std::size_t count) {
  std::size_t position = 0;
  for (; position < text.size(); ++position) {
    if (starts_character(text[position]) && count-- == 0) return position;
  }
  return position;
}

}  // namespace

std::size_t columns_of(std::string_view text) {
  std::size_t count = 0;
  for (std::size_t position = 0; position < text.size(); ++position) {
    if (text[position] == '\x1b') {
      position = text.find('m', position);
      if (position == std::string_view::npos) break;
    } else if (starts_character(text[position])) {
      ++count;
    }
  }
  return count;
}

std::string truncated(std::string_view text, std::size_t width) {
  if (columns_of(text) <= width) return std::string(text);
  if (width <= 3) return std::string(text.substr(0, position_after(text, width)));
  return std::string(text.substr(0, position_after(text, width - 3))) + "...";
}

std::string fitted(std::string_view text, std::size_t width) {
  auto out = truncated(text, width);
  out.append(width - std::min(width, columns_of(out)), ' ');
  return out;
}

std::string right_aligned(std::string_view text, std::size_t width) {
  const auto kept = truncated(text, width);
  return std::string(width - columns_of(kept), ' ') + kept;
}

std::vector<std::string> wrapped(std::string_view text, std::size_t width) {
  std::vector<std::string> lines;
  while (columns_of(text) > width) {
    const auto limit = position_after(text, width);
    auto stop = text.rfind(' ', limit);
    if (stop == std::string_view::npos || stop == 0) stop = limit;
    lines.emplace_back(text.substr(0, stop));
    text.remove_prefix(stop);
    while (!text.empty() && text.front() == ' ') text.remove_prefix(1);
  }
  if (!text.empty() || lines.empty()) lines.emplace_back(text);
  return lines;
}

}  // namespace troupe::cli
