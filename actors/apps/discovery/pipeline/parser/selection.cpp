#include "actors/apps/discovery/pipeline/parser/selection.hpp"

#include <algorithm>
#include <bit>

#include "actors/apps/discovery/pipeline/parser/ber.hpp"

namespace troupe::parser {

namespace {

constexpr bool is_blank(std::uint8_t byte) noexcept {
  return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

void append(std::string& value, std::span<const std::uint8_t> bytes) {
  for (const auto byte : bytes) value.push_back(static_cast<char>(byte));
}

void word_value(std::uint32_t number, std::span<const std::uint8_t> bytes, std::string& value) {
  std::size_t offset = 0;
  for (std::uint32_t word = 0; offset < bytes.size(); ++word) {
    while (offset < bytes.size() && is_blank(bytes[offset])) ++offset;
    const auto begin = offset;
    while (offset < bytes.size() && !is_blank(bytes[offset])) ++offset;
    if (word == number) return append(value, bytes.subspan(begin, offset - begin));
  }
}

void tag_value(const keyword& type_keyword, std::span<const std::uint8_t> bytes,
               std::string& value) {
  std::size_t offset = type_keyword.width;
  for (std::uint32_t depth = 0; depth < type_keyword.offset; ++depth) {
    const auto head = read_ber_head(bytes, offset, bytes.size());
    if (!head.problem.empty() || !head.constructed) return;
    offset = head.value_begin;
  }
  if (offset < bytes.size()) append(value, bytes.subspan(offset, 1));
}

}  // namespace

void keyword_value(const keyword& type_keyword, std::span<const std::uint8_t> bytes, direction dir,
                   std::string& value) {
  value.clear();
  switch (type_keyword.from) {
    case keyword::source::bytes:
      if (std::uint64_t{type_keyword.offset} + type_keyword.width <= bytes.size())
        append(value, bytes.subspan(type_keyword.offset, type_keyword.width));
      break;
    case keyword::source::direction: value.push_back(static_cast<char>(dir)); break;
    case keyword::source::word: word_value(type_keyword.offset, bytes, value); break;
    case keyword::source::size:
      value.push_back(static_cast<char>(std::bit_width(bytes.size())));
      break;
    case keyword::source::length:
      value.push_back(static_cast<char>(std::min<std::size_t>(bytes.size(), 255)));
      break;
    case keyword::source::tag: tag_value(type_keyword, bytes, value); break;
  }
}

selected_type select_type(const selector& selector, std::span<const std::uint8_t> bytes,
                          direction dir, std::vector<std::string>& scratch) {
  scratch.resize(selector.keywords.size());
  for (std::size_t i = 0; i < selector.keywords.size(); ++i)
    keyword_value(selector.keywords[i], bytes, dir, scratch[i]);
  for (;;) {
    const auto found = selector.types.find(scratch);
    if (found != selector.types.end()) return {found->second, true};
    if (scratch.empty()) return {selector.fallback, false};
    scratch.pop_back();
  }
}

}  // namespace troupe::parser
