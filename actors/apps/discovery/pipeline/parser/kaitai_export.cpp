#include "actors/apps/discovery/pipeline/parser/kaitai_export.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <variant>

#include "actors/apps/discovery/pipeline/parser/kaitai_writer.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::parser {

namespace {

using size_kind = size_rule::method;
using yaml_lines = std::vector<std::string>;

/// The text with two spaces before every line.
std::string indented(const std::string& text) {
  std::string result;
  bool at_line_start = true;
  for (const char c : text) {
    if (at_line_start) result += "  ";
    result += c;
    at_line_start = c == '\n';
  }
  return result;
}

/// The elements that sizes, counts and choices of the body refer to.
std::set<std::uint32_t> references(const body& elements) {
  std::set<std::uint32_t> found;
  const auto add_size_reference = [&found](const size_rule& size) {
    if (size.kind == size_kind::counted) found.insert(size.length_field);
  };
  for (const auto& element : elements) {
    if (const auto* f = std::get_if<field>(&element.node)) add_size_reference(f->size);
    if (const auto* l = std::get_if<list>(&element.node)) {
      add_size_reference(l->size);
      if (l->count_field) found.insert(*l->count_field);
    }
    if (const auto* c = std::get_if<choice>(&element.node)) {
      add_size_reference(c->size);
      found.insert(c->on);
    }
  }
  return found;
}

bool is_machine_width(std::uint32_t bytes) { return bytes == 1 || bytes == 2 || bytes == 4; }

/// Whether a field that other elements refer to is exported as an integer. Otherwise it is exported
/// as bytes, even if it has 8 bytes, because JavaScript has no exact integers of this size.
bool is_integer(const field& f) {
  return f.size.kind == size_kind::fixed && is_machine_width(f.size.bytes);
}

std::string primitive(char letter, const field& f) {
  std::string type = "type: ";
  type += letter;
  type += std::to_string(f.size.bytes);
  if (f.size.bytes == 1) return type;
  return type + (f.order == byte_order::big ? "be" : "le");
}

const field& field_at(const body& elements, std::uint32_t index) {
  return std::get<field>(elements[index].node);
}

}  // namespace

std::string to_kaitai(const format& format, std::string_view protocol_name) {
  return kaitai_writer().write(format, protocol_name);
}

std::string byte_array(std::string_view bytes) {
  return '[' + join(as_bytes(bytes), ", ", [](int byte) { return std::to_string(byte); }) + ']';
}

std::string same_bytes(const std::string& expression, const std::string& value) {
  if (value.empty()) return expression + ".length == 0";
  return expression + " == " + byte_array(value);
}

kaitai_type::kaitai_type(std::string type_name, std::vector<std::string> type_params)
    : name(std::move(type_name)), params(std::move(type_params)) {
  for (const auto& param : params) names.take(param.substr(0, param.find(':')));
}

std::string kaitai_type::attribute(std::string_view preferred_name,
                                   const std::vector<std::string>& lines) {
  auto id = names.take(preferred_name);
  seq += "  - id: " + id + '\n';
  for (const auto& line : lines) seq += "    " + line + '\n';
  return id;
}

std::string kaitai_type::instance(std::string_view preferred_name,
                                  const std::vector<std::string>& lines) {
  auto id = names.take(preferred_name);
  instances += "  " + id + ":\n";
  for (const auto& line : lines) instances += "    " + line + '\n';
  return id;
}

void kaitai_writer::finish(const kaitai_type& type) {
  std::string text = type.name + ":\n";
  if (!type.doc.empty()) text += "  doc: " + parser::quoted(type.doc) + '\n';
  if (!type.params.empty()) text += "  params:\n";
  for (const auto& param : type.params) {
    const auto colon = param.find(':');
    text += "  - id: " + param.substr(0, colon) + '\n';
    text += "    type: " + (colon == std::string::npos ? "s4" : param.substr(colon + 1)) + '\n';
  }
  text += type.seq.empty() ? "  seq: []\n" : "  seq:\n" + type.seq;
  if (!type.instances.empty()) text += "  instances:\n" + indented(type.instances);
  written_.push_back(std::move(text));
}

std::string kaitai_writer::write(const format& format, std::string_view protocol_name) {
  kaitai_type root("root");
  root.names.take("server_to_client");
  std::vector<std::string> types;
  for (const auto& type : format.types)
    types.push_back(body_type(
        "type_" + type.name, type.elements,
        "seen " + std::to_string(type.seen) + " times; " + join(type.evidence, "; "), true));
  write_selector(format, types, root);

  std::string text = "meta:\n  id: " + unique_names().take(protocol_name) + '\n';
  text += "  title: " + parser::quoted(protocol_name) + '\n';
  // Expressions cannot join bytes, so only code in the target language could replace escapes.
  const auto escapes =
      format.escapes ? "Replace escapes before parsing: " + describe(*format.escapes) + ". " : "";
  text +=
      "doc: " + parser::quoted("Inferred from traffic. " + escapes + join(format.evidence, "; ")) +
      '\n';
  text += "params:\n- id: server_to_client\n  type: bool\n  doc: who sent the message\n";
  text += "seq:\n" + root.seq + "instances:\n" + root.instances + "types:\n";
  for (const auto& type : written_) text += indented(type);
  return text;
}

std::string kaitai_writer::body_type(std::string_view preferred_name, const body& elements,
                                     std::string_view doc, bool is_message) {
  body_context context{.elements = elements,
                       .referenced = references(elements),
                       .ids = {},
                       .type = kaitai_type(type_names_.take(preferred_name), {"start"}),
                       .is_message = is_message};
  context.type.doc = doc;
  for (const auto& element : elements)
    context.ids.push_back(
        std::visit([&](const auto& n) { return write_node(n, context); }, element.node));
  finish(context.type);
  return context.type.name;
}

std::string kaitai_writer::write_node(const field& f, body_context& context) {
  auto lines = field_lines(f, context);
  lines.push_back("doc: " + parser::quoted(join(describe(f), "; ")));
  const bool is_verified = context.is_message && can_verify_in_kaitai(f);
  const auto mark =
      is_verified ? context.type.attribute(f.name + "_begin", {"type: " + mark_type()}) : "";
  auto id = context.type.attribute(f.name, lines);
  if (is_verified) {
    const auto verifier = context.type.instance(
        id + "_verifier", {"pos: 0", concat({"type: ", checksum_type(f), "(", mark, ".at)"})});
    context.type.instance(id + "_is_right", {"value: " + verifier + ".is_right"});
  }
  const bool is_numeric = lines.front().starts_with("type: ");
  if (is_numeric && !scale_text(f.number).empty())
    context.type.instance(id + "_scaled",
                          {concat({"value: ", id, " * ", fixed_number(f.number.factor, 12), " + ",
                                   fixed_number(f.number.bias, 12)})});
  return id;
}

std::vector<std::string> kaitai_writer::field_lines(const field& f, body_context& context) {
  if (f.size.kind == size_kind::until) return until_lines(f, context);
  const auto element_index = static_cast<std::uint32_t>(context.ids.size());
  const auto is_referenced = context.referenced.contains(element_index);
  if (is_referenced && is_integer(f)) return {primitive('u', f)};
  yaml_lines sized{"size: " + parser::quoted(size_expression(f.size, context))};
  if (is_referenced) return sized;
  const auto is_fixed = f.size.kind == size_kind::fixed;
  const auto is_wide = f.size.bytes == 8;
  const auto kind = exported_kind(f);
  if (is_fixed && is_integer_kind(kind) && (is_wide || is_machine_width(f.size.bytes)))
    return {primitive(f.number.is_signed ? 's' : 'u', f)};
  if (is_fixed && kind == field_kind::real && (is_wide || f.size.bytes == 4))
    return {primitive('f', f)};
  if (kind == field_kind::text) return {sized[0], "type: str", "encoding: ISO-8859-1"};
  return sized;
}

std::vector<std::string> kaitai_writer::until_lines(const field& f, body_context& context) {
  if (f.size.excludes_delimiter)
    return {"terminator: " + std::to_string(as_bytes(f.size.delimiter).front()), "consume: false",
            "eos-error: false"};
  const auto probe = context.type.instance(
      f.name + "_probe", {"pos: _io.pos", "type: " + until_type(f.size.delimiter)});
  return {"size: " + parser::quoted("_io.eof ? 0 : " + probe + ".size")};
}

std::string kaitai_writer::number_expression(std::uint32_t element_index,
                                             const body_context& context) {
  const auto& f = field_at(context.elements, element_index);
  const auto& id = context.ids[element_index];
  if (is_integer(f)) return id;
  std::string sum;
  std::string factor = "1";
  for (std::uint32_t i = 0; i < f.size.bytes; ++i) {
    const auto byte_index = f.order == byte_order::big ? f.size.bytes - 1 - i : i;
    sum += (i == 0 ? "" : " + ") + id + '[' + std::to_string(byte_index) + "] * " +
           std::to_string(std::uint64_t{1} << (8 * i));
  }
  return '(' + sum + ')';
}

std::string kaitai_writer::size_expression(const size_rule& rule, const body_context& context) {
  auto bytes = std::to_string(rule.bytes);
  switch (rule.kind) {
    case size_kind::fixed: return bytes;
    case size_kind::rest: return "_io.size - _io.pos" + (rule.bytes == 0 ? "" : " - " + bytes);
    case size_kind::counted:
      return scaled(number_expression(rule.length_field, context), rule.unit, rule.bias);
    case size_kind::align: return '(' + bytes + " - (_io.pos - start) % " + bytes + ") % " + bytes;
    case size_kind::until:
    case size_kind::inlined: break;
  }
  return "_io.size - _io.pos";
}

std::vector<std::string> kaitai_writer::list_lines(const list& l, std::string_view owner,
                                                   const std::string& count) {
  const auto name = std::string(owner) + '_' + l.name;
  const auto item_type = body_type(name + "_item", l.item, join(l.evidence, "; "));
  if (!l.end_mark) {
    if (l.count_field)
      return {"type: " + item_type + "(_io.pos)", "repeat: expr",
              "repeat-expr: " + parser::quoted(count)};
    return {"type: " + item_type + "(_io.pos)", "repeat: eos"};
  }
  kaitai_type entry(type_names_.take(name + "_entry"));
  entry.instance("first_byte", {"pos: _io.pos", "type: u1"});
  entry.instance("is_end", {"value: first_byte == " + std::to_string(*l.end_mark)});
  entry.attribute("end_mark", {"type: u1", "if: is_end"});
  entry.attribute("item", {"type: " + item_type + "(_io.pos)", "if: not is_end"});
  finish(entry);
  return {"type: " + entry.name, "repeat: until", "repeat-until: _.is_end or _io.eof",
          "if: not _io.eof"};
}

std::string kaitai_writer::write_node(const list& l, body_context& context) {
  const auto count = l.count_field ? number_expression(*l.count_field, context) : "";
  if (l.size.kind == size_kind::inlined)
    return context.type.attribute(l.name, list_lines(l, context.type.name, count));
  kaitai_type scope(type_names_.take(context.type.name + '_' + l.name), {"how_many:u8"});
  scope.attribute("items", list_lines(l, context.type.name, "how_many"));
  finish(scope);
  return context.type.attribute(
      l.name, {"size: " + parser::quoted(size_expression(l.size, context)),
               "type: " + scope.name + '(' + (count.empty() ? "0" : count) + ')'});
}

std::string kaitai_writer::case_expression(const choice& c, body_context& context) {
  const auto& key_field = field_at(context.elements, c.on);
  const auto& id = context.ids[c.on];
  std::vector<std::string> steps;
  int case_index = 0;
  for (const auto& [key, case_body] : c.cases) {
    std::string condition = "false";
    if (!is_integer(key_field))
      condition = same_bytes(id, key);
    else if (key.size() == key_field.size.bytes)
      condition = id + " == " + std::to_string(read_number(as_bytes(key), key_field.order));
    steps.push_back(condition + " ? " + std::to_string(case_index++));
  }
  return chain(steps, "-1", c.name + "_case", context.type);
}

std::string kaitai_writer::write_node(const choice& c, body_context& context) {
  const auto has_own_scope = c.size.kind != size_kind::inlined;
  const std::string start = has_own_scope ? "(0)" : "(_io.pos)";
  const auto name = context.type.name + '_' + c.name;
  yaml_lines lines;
  if (has_own_scope) lines.push_back("size: " + parser::quoted(size_expression(c.size, context)));
  lines.insert(lines.end(), {"type:", "  switch-on: " + parser::quoted(case_expression(c, context)),
                             "  cases:"});
  int case_index = 0;
  for (const auto& [key, case_body] : c.cases) {
    const auto doc = "for " + shown_bytes(key);
    auto line = "    " + std::to_string(case_index) + ": ";
    line += body_type(name + "_case_" + std::to_string(case_index), case_body, doc);
    lines.push_back(line += start);
    ++case_index;
  }
  lines.push_back("    _: " + body_type(name + "_otherwise", c.otherwise, "for other values") +
                  start);
  return context.type.attribute(c.name, lines);
}

}  // namespace troupe::parser
