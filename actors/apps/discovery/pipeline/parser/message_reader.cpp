#include "actors/apps/discovery/pipeline/parser/message_reader.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>
#include <variant>

#include "actors/apps/discovery/pipeline/parser/format_check.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"

namespace troupe::parser {

void message_reader::read_message(const body& elements) {
  byte_scope scope{0, static_cast<std::uint32_t>(bytes_.size())};
  if (read_body(elements, scope, 0, 1) && scope.offset != scope.end) {
    fail(scope.offset, 0, {}, std::to_string(scope.left()) + " bytes follow the last element");
  }
  const auto explained_end =
      out_.leaves.empty() ? 0 : out_.leaves.back().offset + out_.leaves.back().size;
  scope.offset = explained_end;
  add(scope, scope.left(), field_kind::opaque, unparsed_name, 0);
}

bool message_reader::read_body(const body& elements, byte_scope& scope, std::uint32_t parent,
                               std::uint32_t depth) {
  if (depth > format_limit::depth)
    return fail(scope.offset, parent, {}, "bodies are nested too deep: the limit is 32 levels");
  if (!count_elements(elements.size() + 1, scope, parent)) return false;
  const auto first_extent = static_cast<std::uint32_t>(out_.extents.size());
  out_.extents.resize(first_extent + elements.size());
  out_.bodies.push_back({&elements, first_extent, parent});
  const body_context context{.elements = elements,
                             .first_extent = first_extent,
                             .start = scope.offset,
                             .parent = parent,
                             .depth = depth};
  for (std::uint32_t i = 0; i < elements.size(); ++i)
    if (!read_element(elements[i], i, scope, context)) return false;
  return true;
}

bool message_reader::read_element(const element& element, std::uint32_t index, byte_scope& scope,
                                  const body_context& context) {
  parse_tree::extent extent{scope.offset, scope.offset, 0};
  if (!std::visit([&](const auto& n) { return read_node(n, extent, scope, context); },
                  element.node))
    return false;
  extent.end = scope.offset;
  out_.extents[context.first_extent + index] = extent;
  return true;
}

bool message_reader::read_node(const field& f, parse_tree::extent& /*mine*/, byte_scope& scope,
                               const body_context& context) {
  const auto size = size_of(f.size, f.name, scope, context);
  if (!size) return false;
  add(scope, *size, f.kind, f.name, context.parent, &f);
  scope.offset += *size;
  return true;
}

bool message_reader::read_node(const list& l, parse_tree::extent& extent, byte_scope& scope,
                               const body_context& context) {
  return read_scoped(l.size, l.name, scope, context, [&](byte_scope& inner) {
    return read_items(l, extent.item_count, inner, context);
  });
}

bool message_reader::read_items(const list& l, std::uint32_t& count, byte_scope& scope,
                                const body_context& context) {
  const auto expected_count = l.count_field ? number_of(*l.count_field, context) : parse_tree::none;
  while (l.count_field ? count < expected_count : scope.offset < scope.end) {
    if (l.end_mark && bytes_[scope.offset] == *l.end_mark) {
      add(scope, 1, field_kind::constant, "end_mark", add_path_node(context.parent, l.name));
      ++scope.offset;
      return true;
    }
    if (!read_item(l, count, scope, context)) return false;
    ++count;
  }
  return true;
}

bool message_reader::read_item(const list& l, std::uint32_t index, byte_scope& scope,
                               const body_context& context) {
  const auto begin = scope.offset;
  if (!read_body(l.item, scope, add_path_node(context.parent, l.name, index), context.depth + 1))
    return false;
  if (scope.offset != begin) return true;
  return fail(begin, context.parent, l.name, "an item of the list has no bytes", index);
}

bool message_reader::read_node(const choice& c, parse_tree::extent& /*mine*/, byte_scope& scope,
                               const body_context& context) {
  const auto key = bytes_of(c.on, context);
  const auto found = c.cases.find(std::string(key.begin(), key.end()));
  const auto& case_body = found == c.cases.end() ? c.otherwise : found->second;
  return read_scoped(c.size, c.name, scope, context, [&](byte_scope& inner) {
    return read_body(case_body, inner, add_path_node(context.parent, c.name), context.depth + 1);
  });
}

template <class ReadInner>
bool message_reader::read_scoped(const size_rule& rule, std::string_view name, byte_scope& scope,
                                 const body_context& context, ReadInner read_inner) {
  if (rule.kind == size_rule::method::inlined) return read_inner(scope);
  const auto size = size_of(rule, name, scope, context);
  if (!size) return false;
  byte_scope own_scope{scope.offset, scope.offset + *size};
  if (!read_inner(own_scope)) return false;
  scope.offset = own_scope.offset;
  if (own_scope.left() == 0) return true;
  return fail(own_scope.offset, context.parent, name,
              std::to_string(own_scope.left()) + " bytes are left at its end");
}

std::optional<std::uint32_t> message_reader::size_of(const size_rule& rule, std::string_view name,
                                                     const byte_scope& scope,
                                                     const body_context& context) {
  using size_kind = size_rule::method;
  std::uint32_t size = 0;
  switch (rule.kind) {
    case size_kind::counted: return counted_size(rule, name, scope, context);
    case size_kind::until:
      size = size_until(rule.delimiter, scope);
      if (rule.excludes_delimiter &&
          as_text(bytes_.subspan(scope.offset, size)).ends_with(rule.delimiter))
        --size;
      break;
    case size_kind::fixed: size = rule.bytes; break;
    case size_kind::align: {
      const auto misalignment = (scope.offset - context.start) % rule.bytes;
      size = misalignment == 0 ? 0 : rule.bytes - misalignment;
      break;
    }
    case size_kind::rest:
      if (rule.bytes <= scope.left()) return scope.left() - rule.bytes;
      size = rule.bytes;
      break;
    case size_kind::inlined: break;
  }
  if (size <= scope.left()) return size;
  fail(scope.offset, context.parent, name,
       "needs " + std::to_string(size) + " bytes, " + std::to_string(scope.left()) + " are left");
  return std::nullopt;
}

std::optional<std::uint32_t> message_reader::counted_size(const size_rule& rule,
                                                          std::string_view name,
                                                          const byte_scope& scope,
                                                          const body_context& context) {
  // Limiting the values avoids an overflow and does not change the result: the bias is at least
  // -2^32 (format_limit::bias), so from 2^33 bytes on the size is too large in any case.
  constexpr std::uint64_t ceiling = std::uint64_t{1} << 33;
  const auto value = number_of(rule.length_field, context);
  const auto bounded = std::min(value, ceiling);
  const auto units = bounded > ceiling / rule.unit ? ceiling : bounded * rule.unit;
  const auto size = static_cast<std::int64_t>(units) + rule.bias;
  if (size >= 0 && size <= std::int64_t{scope.left()}) return static_cast<std::uint32_t>(size);
  fail(scope.offset, context.parent, name,
       "its length field says " + std::to_string(value) + ", which makes " +
           (units == ceiling ? "too many" : std::to_string(size)) + " bytes, " +
           std::to_string(scope.left()) + " are left");
  return std::nullopt;
}

std::uint32_t message_reader::size_until(std::string_view delimiter,
                                         const byte_scope& scope) const {
  const auto remaining = bytes_.subspan(scope.offset, scope.left());
  const auto found =
      std::search(remaining.begin(), remaining.end(), delimiter.begin(), delimiter.end(),
                  [](std::uint8_t a, char b) { return a == static_cast<std::uint8_t>(b); });
  if (found == remaining.end()) return scope.left();
  return static_cast<std::uint32_t>(found - remaining.begin()) +
         static_cast<std::uint32_t>(delimiter.size());
}

std::span<const std::uint8_t> message_reader::bytes_of(std::uint32_t element_index,
                                                       const body_context& context) const {
  const auto& extent = out_.extents[context.first_extent + element_index];
  return bytes_.subspan(extent.begin, extent.end - extent.begin);
}

std::uint64_t message_reader::number_of(std::uint32_t element_index,
                                        const body_context& context) const {
  const auto& number_field = std::get<field>(context.elements[element_index].node);
  return read_number(bytes_of(element_index, context), number_field.order);
}

void message_reader::add(const byte_scope& scope, std::uint32_t size, field_kind kind,
                         std::string_view name, std::uint32_t parent, const field* source,
                         std::uint32_t index) {
  if (size == 0) return;
  const auto order = source != nullptr ? source->order : byte_order::big;
  out_.leaves.push_back({.offset = scope.offset,
                         .size = size,
                         .kind = kind,
                         .order = order,
                         .source = source,
                         .name = name,
                         .index = index,
                         .parent = parent});
}

std::uint32_t message_reader::add_path_node(std::uint32_t parent, std::string_view name,
                                            std::uint32_t index) {
  out_.path_nodes.push_back({parent, name, index});
  return static_cast<std::uint32_t>(out_.path_nodes.size() - 1);
}

bool message_reader::fail(std::uint32_t offset, std::uint32_t parent, std::string_view name,
                          std::string reason, std::uint32_t index) {
  if (!out_.error)
    out_.error = parse_error{offset, out_.path_of(parent, name, index), std::move(reason)};
  return false;
}

bool message_reader::count_elements(std::size_t count, const byte_scope& scope,
                                    std::uint32_t parent) {
  element_count_ += count;
  if (element_count_ <= message_parser::limit::elements) return true;
  return fail(scope.offset, parent, {},
              "the message has more than " + std::to_string(message_parser::limit::elements) +
                  " elements, which is the limit");
}

}  // namespace troupe::parser
