#include "runtime/apps/discovery/cli/report/field_text.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"

namespace troupe::cli {
namespace {

std::string known_values(const field& field) {
  constexpr std::size_t max_values = 6;
  const auto shown = std::span(field.values).first(std::min(field.values.size(), max_values));
  auto text = join(shown, ", ", [&](const known_value& value) {
    const auto bytes = as_bytes(value.bytes);
    if (field.name.starts_with("type") && bytes.size() <= 2 && field.number == number_format{})
      return value_text(bytes, field_kind::id, field.order);
    // Nothing shows the byte order of a constant, so it is given as it is on the wire.
    if (field.kind == field_kind::constant)
      return std::ranges::all_of(bytes, is_printable) &&
                     (bytes.size() > 2 || field.number != number_format{})
                 ? cli::quoted(value.bytes, 32)
                 : hex_bytes(bytes, 12);
    return value_text(bytes, field.kind, field.order, field.number);
  });
  if (shown.size() < field.values.size())
    text += " and " + std::to_string(field.values.size() - shown.size()) + " more";
  return shown.size() == 1 ? "always " + text : text;
}

std::string relation_text(const length_relation& relation, const body& enclosing) {
  std::string text;
  switch (relation.covered) {
    case length_relation::covers::message: text = "number of bytes of the message"; break;
    case length_relation::covers::rest: text = "number of all bytes behind it"; break;
    case length_relation::covers::element:
      text = "number of bytes of " + name_in(enclosing, relation.target);
      break;
    case length_relation::covers::items:
      text = "number of items in " + name_in(enclosing, relation.target);
      break;
  }
  text += parser::length_bias_text(relation.bias);
  return relation.unit == 1 ? text : text + ", divided by " + std::to_string(relation.unit);
}

}  // namespace

std::string notation_text(field_kind kind, std::uint32_t width, byte_order order,
                          const number_format& number) {
  using digits = number_format::digits;
  if (number.written == digits::hex) width /= 2;
  const bool is_integer = parser::is_integer_kind(kind) && width >= 1 && width <= 8 &&
                          (width != 6 || kind != field_kind::timestamp);
  std::string text = kind == field_kind::real ? "float"
                     : is_integer ? (number.is_signed ? "s" : "u") + std::to_string(8 * width)
                                  : "bytes";
  if (number.written == digits::bcd) text = "BCD";
  if (width > 1 && text != "bytes") text += order == byte_order::big ? " be" : " le";
  if (kind == field_kind::text || kind == field_kind::ipv4 || kind == field_kind::ipv6 ||
      kind == field_kind::mac)
    text = to_string(kind);
  if (number.written == digits::hex) text += " in hex";
  if (number.written == digits::decimal) text = "decimal";
  return std::string(trimmed(text + ' ' + parser::scale_text(number)));
}

std::string position_text(const field_hint& hint) {
  if (!hint.inferred_name.empty())
    return hint.inferred_name + " (first at " + std::to_string(hint.offset) + ')';
  return std::to_string(hint.offset) +
         (hint.width > 1 ? '-' + std::to_string(hint.offset + hint.width - 1) : "");
}

std::string name_in(const body& elements, std::uint32_t index) {
  if (index >= elements.size()) return "field " + std::to_string(index);
  return std::visit([](const auto& node) { return node.name; }, elements[index].node);
}

std::string size_text(const size_rule& size, const body& enclosing) {
  switch (size.kind) {
    case size_rule::method::fixed: return std::to_string(size.bytes);
    case size_rule::method::rest: return "rest";
    case size_rule::method::counted:
      return parser::scaled(name_in(enclosing, size.length_field), size.unit, size.bias);
    case size_rule::method::until:
      return (size.excludes_delimiter ? "up to " : "through ") +
             (std::ranges::all_of(size.delimiter, is_printable) ? cli::quoted(size.delimiter, 8)
                                                                : hex_bytes(size.delimiter, 4));
    case size_rule::method::align: return "to x" + std::to_string(size.bytes);
    case size_rule::method::inlined: break;
  }
  return {};
}

std::string content_text(const field& field, const body& enclosing) {
  if (field.sums) return parser::describe(*field.sums);
  if (field.measures)
    return relation_text(*field.measures, enclosing) +
           (field.meaning.empty() ? "" : "; " + field.meaning);
  if (!field.meaning.empty()) return field.meaning;
  if (!field.values.empty()) return known_values(field);
  if (field.kind == field_kind::opaque) return "unknown";
  std::string text;
  if (field.minimum && field.maximum)
    text = std::to_string(*field.minimum) +
           (field.minimum == field.maximum ? "" : " to " + std::to_string(*field.maximum));
  if (field.kind == field_kind::sequence)
    return "counts up" + (field.step ? " by " + std::to_string(*field.step) : "") +
           (text.empty() ? "" : ", ") + text;
  return field.kind == field_kind::id && !field.evidence.empty() ? field.evidence.front() : text;
}

}  // namespace troupe::cli
