#include "runtime/cli/style.hpp"

#include <algorithm>
#include <array>
#include <cmath>

namespace troupe::cli {
namespace {

// Parameters of Select Graphic Rendition (ECMA-48, section 8.3.117). Only the sixteen standard
// colours are used, because every terminal theme keeps them readable.
std::string_view code_of(ink meaning) {
  switch (meaning) {
    case ink::plain: return "";
    case ink::dim: return "2";
    case ink::strong: return "1";
    case ink::heading: return "1;36";
    case ink::good: return "32";
    case ink::doubtful: return "33";
    case ink::bad: return "31";
  }
  return "";
}

constexpr std::array<std::string_view, 7> field_codes{"36", "33", "35", "32", "94", "91", "37"};

std::string painted(std::string_view code, std::string_view text) {
  std::string out = "\x1b[";
  out += code;
  out += 'm';
  out += text;
  out += "\x1b[0m";
  return out;
}

}  // namespace

std::string paint(const style& style, ink meaning, std::string_view text) {
  if (!style.colour || meaning == ink::plain || text.empty()) return std::string(text);
  return painted(code_of(meaning), text);
}

std::string paint_field(const style& style, std::size_t index, std::string_view text) {
  if (!style.colour || text.empty()) return std::string(text);
  return painted(field_codes[index % field_codes.size()], text);
}

ink score_ink(double score) noexcept {
  if (score >= 0.8) return ink::good;
  return score >= 0.5 ? ink::doubtful : ink::bad;
}

std::string_view symbol(const style& style, std::string_view unicode,
                        std::string_view ascii) noexcept {
  return style.unicode ? unicode : ascii;
}

std::string bar(const style& style, double ratio, std::size_t width) {
  static constexpr std::array<std::string_view, 8> eighths{"", "▏", "▎", "▍", "▌", "▋", "▊", "▉"};
  const auto parts = static_cast<std::size_t>(
      std::lround(std::clamp(ratio, 0.0, 1.0) * static_cast<double>(width) * 8.0));
  const std::size_t full_blocks = parts / 8;
  std::string out;
  for (std::size_t at = 0; at < full_blocks; ++at) out += symbol(style, "█", "#");
  std::size_t used = full_blocks;
  if (style.unicode && parts % 8 != 0) {
    out += eighths.at(parts % 8);
    ++used;
  } else if (!style.unicode && parts % 8 >= 4) {
    out += '=';
    ++used;
  }
  out.append(width - used, ' ');
  return out;
}

}  // namespace troupe::cli
