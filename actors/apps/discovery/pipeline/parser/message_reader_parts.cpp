// Reads the elements that describe themselves: BER trees, text lines and name chains.

#include <algorithm>

#include "actors/apps/discovery/pipeline/parser/ber.hpp"
#include "actors/apps/discovery/pipeline/parser/format_check.hpp"
#include "actors/apps/discovery/pipeline/parser/message_reader.hpp"

namespace troupe::parser {

namespace {

constexpr std::uint8_t bit_string = 0x03;

/// The kind of a primitive BER element's value, by its universal tag (ITU-T X.680, section 8.4).
field_kind kind_of_tag(std::uint8_t tag) noexcept {
  switch (tag) {
    case 0x01:
    case 0x02:
    case 0x0a: return field_kind::number;  // BOOLEAN, INTEGER, ENUMERATED
    case bit_string: return field_kind::flags;
    case 0x06: return field_kind::id;  // OBJECT IDENTIFIER
    case 0x09: return field_kind::real;
    case 0x0c:
    case 0x12:
    case 0x13:
    case 0x14:
    case 0x16:
    case 0x1a:
    case 0x1b: return field_kind::text;
    case 0x17:
    case 0x18: return field_kind::timestamp;  // UTCTime, GeneralizedTime
    default: return field_kind::opaque;
  }
}

constexpr bool is_space(std::uint8_t byte) noexcept { return byte == ' ' || byte == '\t'; }

}  // namespace

bool message_reader::read_node(const ber_tree& b, parse_tree::extent& extent, byte_scope& scope,
                               const body_context& context) {
  for (; scope.offset < scope.end; ++extent.item_count)
    if (!read_ber_element(scope, add_path_node(context.parent, b.name, extent.item_count), 1))
      return false;
  return true;
}

bool message_reader::read_ber_element(byte_scope& scope, std::uint32_t parent,
                                      std::uint32_t depth) {
  if (depth > format_limit::depth)
    return fail(scope.offset, parent, {}, "BER is nested too deep: the limit is 32 levels");
  if (!count_elements(4, scope, parent)) return false;
  const auto tag = bytes_[scope.offset];
  const auto head = read_ber_head(bytes_, scope.offset, scope.end);
  if (!head.problem.empty()) return fail(scope.offset, parent, {}, std::string(head.problem));
  const auto add_part = [&](std::size_t end, field_kind kind, std::string_view name) {
    const auto size = static_cast<std::uint32_t>(end) - scope.offset;
    add(scope, size, kind, name, parent);
    scope.offset += size;
  };
  add_part(head.tag_end, field_kind::enumeration, "tag");
  add_part(head.length_end, field_kind::length, "length");
  add_part(head.value_begin, field_kind::length, "length_number");
  if (head.value_size > scope.left())
    return fail(scope.offset, parent, "value",
                "its length says " + std::to_string(head.value_size) + " bytes, " +
                    std::to_string(scope.left()) + " are left");
  const byte_scope value{scope.offset, scope.offset + static_cast<std::uint32_t>(head.value_size)};
  if (!read_ber_value(tag, head.constructed, value, parent, depth)) return false;
  scope.offset = value.end;
  return true;
}

bool message_reader::read_ber_value(std::uint8_t tag, bool constructed, byte_scope value,
                                    std::uint32_t parent, std::uint32_t depth) {
  if (constructed) {
    for (std::uint32_t i = 0; value.offset < value.end; ++i)
      if (!read_ber_element(value, add_path_node(parent, {}, i), depth + 1)) return false;
    return true;
  }
  if (tag == bit_string && value.left() > 0) {
    add(value, 1, field_kind::number, "unused_bits", parent);
    ++value.offset;
  }
  add(value, value.left(), kind_of_tag(tag), "value", parent);
  return true;
}

bool message_reader::read_node(const text_lines& t, parse_tree::extent& extent, byte_scope& scope,
                               const body_context& context) {
  for (; scope.offset < scope.end; ++extent.item_count) {
    if (!count_elements(4, scope, context.parent)) return false;
    const auto style = extent.item_count == 0 ? t.first_line : t.other_lines;
    const auto parent = add_path_node(context.parent, t.name, extent.item_count);
    if (style == text_lines::style::rest) {
      add(scope, scope.left(), field_kind::text, "rest", parent);
      scope.offset = scope.end;
      continue;
    }
    const auto line_end = scope.offset + size_until("\n", scope);
    std::uint32_t ending_size = 0;
    if (bytes_[line_end - 1] == '\n')
      ending_size = line_end - scope.offset > 1 && bytes_[line_end - 2] == '\r' ? 2 : 1;
    if (!read_line(style, t, {scope.offset, line_end}, ending_size, parent)) return false;
    scope.offset = line_end;
  }
  return true;
}

bool message_reader::read_line(text_lines::style style, const text_lines& t, byte_scope scope,
                               std::uint32_t ending_size, std::uint32_t parent) {
  const byte_scope content{scope.offset, scope.end - ending_size};
  const bool is_named = style == text_lines::style::named && has_name(t, content);
  if (style == text_lines::style::whole || (is_named && !has_parameters(content))) {
    add(scope, scope.left(), field_kind::text, "line", parent);
    return true;
  }
  if (style == text_lines::style::words)
    read_words(content, parent);
  else if (!(is_named ? read_parameters(t, content, parent) : read_tokens(t, content, parent)))
    return false;
  add({content.end, scope.end}, ending_size, field_kind::constant, "ending", parent);
  return true;
}

bool message_reader::has_name(const text_lines& t, byte_scope scope) const {
  const auto name = run_length(t, scope, false);
  return name > 0 && name < scope.left() && bytes_[scope.offset + name] == ':';
}

bool message_reader::has_parameters(byte_scope scope) const {
  return std::any_of(bytes_.begin() + scope.offset, bytes_.begin() + scope.end,
                     [](std::uint8_t byte) { return byte == '<' || byte == '='; });
}

// The length of the run of separators at the start of the scope or, if `of_separators` is false, of
// the run of other bytes.
std::uint32_t message_reader::run_length(const text_lines& t, byte_scope scope,
                                         bool of_separators) const {
  const auto ends_run = [&](std::uint8_t byte) {
    return (t.separators.find(static_cast<char>(byte)) != std::string::npos) != of_separators;
  };
  const auto begin = bytes_.begin() + scope.offset;
  return static_cast<std::uint32_t>(std::find_if(begin, bytes_.begin() + scope.end, ends_run) -
                                    begin);
}

void message_reader::read_words(byte_scope scope, std::uint32_t parent) {
  const auto run_size = [&](bool space) {
    auto end = scope.offset;
    while (end < scope.end && is_space(bytes_[end]) == space) ++end;
    return end - scope.offset;
  };
  const auto word = run_size(false);
  add(scope, word, field_kind::text, "word", parent);
  scope.offset += word;
  const auto spaces = run_size(true);
  add(scope, spaces, field_kind::padding, "space", parent);
  scope.offset += spaces;
  add(scope, scope.left(), field_kind::text, "rest", parent);
}

bool message_reader::read_tokens(const text_lines& t, byte_scope scope, std::uint32_t parent) {
  for (std::uint32_t index = 0; scope.offset < scope.end; ++index) {
    if (!count_elements(1, scope, parent)) return false;
    const auto separators = run_length(t, scope, true);
    const auto size = separators > 0 ? separators : run_length(t, scope, false);
    add_token(scope, size, separators == 0, index, parent);
  }
  return true;
}

// A parameter name and the separators around it become one separator leaf.
bool message_reader::read_parameters(const text_lines& t, byte_scope scope, std::uint32_t parent) {
  for (std::uint32_t index = 0; scope.offset < scope.end; ++index) {
    auto ahead = scope;
    std::uint32_t value_size = 0;
    while (ahead.offset < ahead.end && value_size == 0) {
      if (!count_elements(1, scope, parent)) return false;
      ahead.offset += run_length(t, ahead, true);
      const auto word_size = run_length(t, ahead, false);
      const auto word_end = ahead.offset + word_size;
      const bool is_name =
          word_end < ahead.end && (bytes_[word_end] == '=' || bytes_[word_end] == ':');
      if (is_name || word_size == 0)
        ahead.offset = word_end;
      else
        value_size = word_size;
    }
    add_token(scope, ahead.offset - scope.offset, false, index, parent);
    if (value_size > 0) add_token(scope, value_size, true, ++index, parent);
  }
  return true;
}

void message_reader::add_token(byte_scope& scope, std::uint32_t size, bool is_value,
                               std::uint32_t index, std::uint32_t parent) {
  add(scope, size, is_value ? field_kind::text : field_kind::padding,
      is_value ? "token" : "separator", parent, nullptr, index);
  scope.offset += size;
}

bool message_reader::read_node(const name_chain& n, parse_tree::extent& /*mine*/, byte_scope& scope,
                               const body_context& context) {
  constexpr std::uint8_t pointer = 0xc0;
  auto offset = std::uint64_t{scope.offset};
  std::uint8_t first = 1;
  while (first != 0 && first < pointer) {
    if (offset >= scope.end)
      return fail(scope.offset, context.parent, n.name, "the name does not end");
    first = bytes_[offset];
    if (first >= 64 && first < pointer)
      return fail(static_cast<std::uint32_t>(offset), context.parent, n.name,
                  "a label of " + std::to_string(first) + " bytes; 63 is the most");
    offset += first < pointer ? first + 1U : 2U;
  }
  if (offset > scope.end)
    return fail(scope.offset, context.parent, n.name, "the name does not end");
  const auto size = static_cast<std::uint32_t>(offset) - scope.offset;
  add(scope, size, field_kind::text, n.name, context.parent);
  scope.offset += size;
  return true;
}

}  // namespace troupe::parser
