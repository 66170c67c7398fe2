#include "messages/codecs/json_scanner.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <cstdint>

#include "messages/codecs/utf8.hpp"

namespace troupe::codecs {
namespace {

bool take_prefix(std::string_view& text, char prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(1);
  return true;
}

template <class Predicate>
std::string_view take_while(std::string_view& text, Predicate matches) {
  std::size_t size = 0;
  while (size < text.size() && matches(text[size])) ++size;
  const std::string_view prefix = text.substr(0, size);
  text.remove_prefix(size);
  return prefix;
}

bool take_digits(std::string_view& text) {
  return !take_while(text, [](char byte) { return byte >= '0' && byte <= '9'; }).empty();
}

std::optional<std::uint32_t> take_utf16_unit(std::string_view& text) {
  if (!text.starts_with("\\u") || text.size() < 6) return std::nullopt;
  const std::string_view digits = text.substr(2, 4);
  text.remove_prefix(6);
  return parse_number<std::uint32_t>(digits, 16);
}

// A surrogate is valid only as a part of a pair (RFC 2781, section 2.2).
std::optional<std::uint32_t> take_code_point(std::string_view& text) {
  const std::optional<std::uint32_t> first = take_utf16_unit(text);
  if (!first || *first < 0xd800 || *first > 0xdfff) return first;
  const std::uint32_t second = take_utf16_unit(text).value_or(0);
  if (*first > 0xdbff || second < 0xdc00 || second > 0xdfff) return std::nullopt;
  return 0x10000 + ((*first - 0xd800) << 10U) + (second - 0xdc00);
}

}  // namespace

bool is_json_number(std::string_view text) {
  take_prefix(text, '-');
  if (!take_prefix(text, '0') && !take_digits(text)) return false;
  if (take_prefix(text, '.') && !take_digits(text)) return false;
  if (!take_prefix(text, 'e') && !take_prefix(text, 'E')) return text.empty();
  if (!take_prefix(text, '+')) take_prefix(text, '-');
  return take_digits(text) && text.empty();
}

std::string_view json_scanner::take_literal() {
  skip_space();
  return take_while(rest_, [](char byte) {
    return byte != ',' && byte != '}' && byte != ']' && !is_json_space(byte);
  });
}

std::optional<std::string_view> json_scanner::take_rest_of_string() {
  const std::string_view beginning = take_unescaped();
  if (take_prefix(rest_, '"')) return beginning;
  decoded_ = beginning;
  while (take_escape()) {
    decoded_ += take_unescaped();
    if (take_prefix(rest_, '"')) return decoded_;
  }
  return std::nullopt;
}

std::string_view json_scanner::take_unescaped() {
  std::size_t size = 0;
  while (size < rest_.size()) {
    const auto byte = static_cast<unsigned char>(rest_[size]);
    if (byte < ' ' || byte == '"' || byte == '\\') break;
    const std::size_t character_bytes = byte < 0x80 ? 1 : utf8_size(rest_, size);
    if (character_bytes == 0) break;
    size += character_bytes;
  }
  const std::string_view text = rest_.substr(0, size);
  rest_.remove_prefix(size);
  return text;
}

bool json_scanner::take_escape() {
  constexpr std::string_view letters = "\"\\/bfnrt";
  constexpr std::string_view characters = "\"\\/\b\f\n\r\t";
  if (rest_.size() < 2 || rest_[0] != '\\') return false;
  if (const std::size_t index = letters.find(rest_[1]); index != std::string_view::npos) {
    decoded_ += characters[index];
    rest_.remove_prefix(2);
    return true;
  }
  const std::optional<std::uint32_t> code_point = take_code_point(rest_);
  if (!code_point) return false;
  append_utf8(decoded_, *code_point);
  return true;
}

}  // namespace troupe::codecs
