#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>

namespace troupe {

namespace {

// Characters of more than one byte by the ranges of their first two bytes. All further bytes are
// 0x80 to 0xbf.
struct utf8_form {
  std::uint8_t first_low, first_high;
  std::uint8_t second_low, second_high;
  std::size_t size;
};

// Well-formed UTF-8 (Unicode 15, table 3-7).
constexpr std::array utf8_forms{
    utf8_form{
        .first_low = 0xc2, .first_high = 0xdf, .second_low = 0x80, .second_high = 0xbf, .size = 2},
    utf8_form{
        .first_low = 0xe0, .first_high = 0xe0, .second_low = 0xa0, .second_high = 0xbf, .size = 3},
    utf8_form{
        .first_low = 0xe1, .first_high = 0xec, .second_low = 0x80, .second_high = 0xbf, .size = 3},
    utf8_form{
        .first_low = 0xed, .first_high = 0xed, .second_low = 0x80, .second_high = 0x9f, .size = 3},
    utf8_form{
        .first_low = 0xee, .first_high = 0xef, .second_low = 0x80, .second_high = 0xbf, .size = 3},
    utf8_form{
        .first_low = 0xf0, .first_high = 0xf0, .second_low = 0x90, .second_high = 0xbf, .size = 4},
    utf8_form{
        .first_low = 0xf1, .first_high = 0xf3, .second_low = 0x80, .second_high = 0xbf, .size = 4},
    utf8_form{
        .first_low = 0xf4, .first_high = 0xf4, .second_low = 0x80, .second_high = 0x8f, .size = 4},
};

}  // namespace

std::size_t utf8_size(std::string_view text, std::size_t offset) noexcept {
  const auto bytes = as_bytes(text).subspan(offset);
  if (bytes[0] < 0x80) return 1;
  for (const auto& form : utf8_forms) {
    if (bytes[0] < form.first_low || bytes[0] > form.first_high) continue;
    if (bytes.size() < form.size) return 0;
    if (bytes[1] < form.second_low || bytes[1] > form.second_high) return 0;
    for (const auto byte : bytes.subspan(2, form.size - 2)) {
      if ((byte & 0xc0U) != 0x80U) return 0;
    }
    return form.size;
  }
  return 0;
}

std::string_view trimmed(std::string_view text) noexcept {
  constexpr std::string_view white_space = " \t\r\n";
  const auto begin = text.find_first_not_of(white_space);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(white_space) - begin + 1);
}

bool equal_ignoring_case(std::string_view a, std::string_view b) noexcept {
  const auto lower = [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  };
  return std::ranges::equal(a, b, {}, lower, lower);
}

std::string concat(std::initializer_list<std::string_view> parts) {
  std::size_t size = 0;
  for (const auto part : parts) size += part.size();
  std::string text;
  text.reserve(size);
  for (const auto part : parts) text += part;
  return text;
}

}  // namespace troupe
