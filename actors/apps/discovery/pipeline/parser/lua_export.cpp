#include "actors/apps/discovery/pipeline/parser/lua_export.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <array>
#include <utility>
#include <variant>

#include "actors/apps/discovery/pipeline/parser/checksums.hpp"
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/lua_runtime.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::parser {

namespace {

using size_kind = size_rule::method;

/// The text as a Lua comment. Control characters become spaces, so it stays on one line.
std::string comment(std::string_view indent, std::string_view text) {
  std::string line(indent);
  line += "-- ";
  for (const char c : text) line += static_cast<std::uint8_t>(c) < 0x20 ? ' ' : c;
  return line + '\n';
}

/// The type of the ProtoField. Fields whose size has no type of its own are shown as bytes.
std::string_view field_type(const field& f) {
  constexpr std::array<std::string_view, 9> integers{"bytes", "uint8", "uint16", "uint24", "uint32",
                                                     "bytes", "bytes", "bytes",  "uint64"};
  const auto size = f.size.kind == size_kind::fixed && f.size.bytes <= 16 ? f.size.bytes : 0;
  const auto kind = exported_kind(f);
  if (is_integer_kind(kind)) {
    const auto type = size <= 8 ? integers[size] : "bytes";
    return f.number.is_signed && type.starts_with('u') ? type.substr(1) : type;
  }
  if (kind == field_kind::text) return "string";
  if (f.kind == field_kind::ipv4 && size == 4) return "ipv4";
  if (f.kind == field_kind::ipv6 && size == 16) return "ipv6";
  if (f.kind == field_kind::mac && size == 6) return "ether";
  if (f.kind == field_kind::real && size == 4) return "float";
  if (f.kind == field_kind::real && size == 8) return "double";
  return "bytes";
}

std::string_view style_name(text_lines::style style) {
  using enum text_lines::style;
  switch (style) {
    case whole: return "whole";
    case words: return "words";
    case delimited: return "delimited";
    case named: return "named";
    case rest: break;
  }
  return "rest";
}

std::string_view source_name(keyword::source from) {
  using enum keyword::source;
  switch (from) {
    case bytes: return "bytes";
    case direction: return "direction";
    case word: return "word";
    case size: return "size";
    case length: return "length";
    case tag: break;
  }
  return "tag";
}

std::string checksum_table(const checksum_relation& checksum) {
  const checksum_relation rule = uncut(checksum);
  const auto bits = [&](std::uint32_t value) {
    return rule.reflected && rule.kind == checksum_relation::algorithm::crc
               ? reflect(value, rule.bits)
               : value;
  };
  auto text =
      concat({", sums = {algorithm = ", lua_string(to_string(rule.kind)),
              ", written = ", lua_string(to_string(rule.written)),
              rule.reflected ? ", reflected = true" : "", rule.negated ? ", negated = true" : "",
              rule.ends_at_field ? ", ends_at_field = true" : ""});
  for (const auto& [name, value] : {std::pair{"from", rule.from},
                                    {"skip_at_end", rule.skip_at_end},
                                    {"bits", rule.bits},
                                    {"polynomial", bits(rule.polynomial)},
                                    {"init", bits(rule.init)},
                                    {"final_xor", checksum.final_xor},
                                    {"modulus", rule.modulus},
                                    {"unsent_zeros", rule.unsent_zeros},
                                    {"mask", checksum_mask(rule)}})
    text += concat({", ", name, " = ", std::to_string(value)});
  if (checksum.crc_bits > 0) text += ", crc_shift = " + std::to_string(checksum.crc_shift);
  return text + '}';
}

std::string escapes_table(const escaping& escapes) {
  return concat(
      {",\n  escapes = {mark = ", std::to_string(escapes.mark), ", ",
       join(escapes.replacements, ", ",
            [](const auto& pair) {
              return concat({"[", std::to_string(pair.first), "] = ", std::to_string(pair.second)});
            }),
       "}"});
}

class lua_writer {
 public:
  explicit lua_writer(std::string protocol) : protocol_(std::move(protocol)) {
    fields_ =
        "local fields = {}\nlocal function declare(make, name, title, little)\n"
        "  fields[#fields + 1] = {field = make(" +
        lua_string(protocol_ + ".") +
        " .. name, title), little = little}\n  return #fields\nend\n\n";
    unparsed_ = declare_field("unparsed", "unparsed", "bytes", false);
  }

  std::string write(const format& format, std::string_view title, const protocol_binding& binding) {
    auto table = format_table(format);
    std::string text = comment("", "Inferred from traffic: " + std::string(title));
    for (const auto& line : format.evidence) text += comment("", line);
    text += "local protocol = Proto(" + lua_string(protocol_) + ", " + lua_string(title) + ")\n";
    text += "local does_not_fit = ProtoExpert.new(" + lua_string(protocol_ + ".does_not_fit") +
            ", \"the format does not fit\", expert.group.MALFORMED, expert.severity.ERROR)\n";
    text += "local wrong_checksum = ProtoExpert.new(" + lua_string(protocol_ + ".wrong_checksum") +
            ", \"the checksum is wrong\", expert.group.CHECKSUM, expert.severity.ERROR)\n";
    text += "protocol.experts = {does_not_fit, wrong_checksum}\n";
    text +=
        "protocol.prefs.server_to_client = Pref.bool(\"USER0 messages come from the server\", "
        "false)\n\n";
    text += fields_ + "local unparsed = " + unparsed_ + "\n\n" + table;
    text += "local declared = {}\nfor i, each in ipairs(fields) do declared[i] = each.field end\n";
    text += "protocol.fields = declared\n";
    text.append(lua_values()).append(lua_runtime());
    return text + lua_registration(binding);
  }

 private:
  std::string declare_field(std::string_view name, std::string_view title, std::string_view type,
                            bool little) {
    const auto unique_name = names_.take(name);
    fields_ += "declare(ProtoField." + std::string(type) + ", " + lua_string(unique_name) + ", " +
               lua_string(title.empty() ? unique_name : title) + (little ? ", true" : "") + ")\n";
    return std::to_string(++field_count_);
  }

  std::string format_table(const format& format) {
    std::string text =
        "local format = {\n  fallback = " + std::to_string(format.type_selector.fallback + 1);
    if (format.escapes) text += escapes_table(*format.escapes);
    text += ",\n  keywords = {\n";
    for (const auto& type_keyword : format.type_selector.keywords)
      text += "    {from = " + lua_string(source_name(type_keyword.from)) +
              ", offset = " + std::to_string(type_keyword.offset) +
              ", width = " + std::to_string(type_keyword.width) + "},\n";
    text += "  },\n  pick = {\n";
    for (const auto& [tuple, type] : format.type_selector.types) {
      std::string key;
      for (const auto& value : tuple) key += std::to_string(value.size()) + ':' + value;
      text += "    [" + lua_string(key) + "] = " + std::to_string(type + 1) + ",\n";
    }
    text += "  },\n  types = {\n";
    for (const auto& type : format.types) {
      for (const auto& line : type.evidence) text += comment("    ", line);
      text += "    {name = " + lua_string(type.name) +
              ", body = " + body_table(type.elements, type.name, "    ") + "},\n";
    }
    return text + "  },\n}\n\n";
  }

  std::string body_table(const body& elements, const std::string& path, const std::string& indent) {
    std::string text = "{\n";
    for (const auto& element : elements) {
      text += indent + "  {";
      text +=
          std::visit([&](const auto& n) { return node_table(n, elements, path, indent + "  "); },
                     element.node);
      text += "},\n";
    }
    return text + indent + '}';
  }

  static std::string reference(const body& elements, std::uint32_t number) {
    const auto& f = std::get<field>(elements[number].node);
    return std::to_string(number + 1) + (f.order == byte_order::little ? ", little = true" : "");
  }

  static std::string size_table(const size_rule& rule, const body& elements) {
    const auto bytes = ", bytes = " + std::to_string(rule.bytes) + '}';
    switch (rule.kind) {
      case size_kind::fixed: return ", size = {method = \"fixed\"" + bytes;
      case size_kind::rest: return ", size = {method = \"rest\"" + bytes;
      case size_kind::align: return ", size = {method = \"align\"" + bytes;
      case size_kind::counted:
        return ", size = {method = \"counted\", by = " + reference(elements, rule.length_field) +
               ", unit = " + std::to_string(rule.unit) + ", bias = " + std::to_string(rule.bias) +
               '}';
      case size_kind::until:
        return ", size = {method = \"until\", delimiter = " + lua_string(rule.delimiter) +
               (rule.excludes_delimiter ? ", excluded = true}" : "}");
      case size_kind::inlined: break;
    }
    return "";
  }

  std::string node_table(const field& f, const body& elements, const std::string& path,
                         const std::string& /*indent*/) {
    for (const auto& line : describe(f)) fields_ += comment("", line);
    const auto id =
        declare_field(path + '.' + f.name, f.name, field_type(f), f.order == byte_order::little);
    auto text = "sort = \"field\", id = " + id + size_table(f.size, elements);
    if (f.sums) text += checksum_table(*f.sums);
    if (is_integer_kind(exported_kind(f)) && !scale_text(f.number).empty())
      text += concat({", factor = ", exact_number(f.number.factor), ", bias = ",
                      exact_number(f.number.bias), f.number.is_signed ? ", signed = true" : ""});
    return text;
  }

  std::string node_table(const list& l, const body& elements, const std::string& path,
                         const std::string& indent) {
    std::string text = "sort = \"list\", name = " + lua_string(l.name);
    for (const auto& line : l.evidence) fields_ += comment("", line);
    if (l.end_mark)
      text += ", end_mark = " + std::to_string(*l.end_mark) + ", id = " +
              declare_field(path + '.' + l.name + ".end_mark", "end_mark", "bytes", false);
    if (l.count_field) text += ", count_by = " + reference(elements, *l.count_field);
    text += size_table(l.size, elements);
    return text + ", item = " + body_table(l.item, path + '.' + l.name, indent);
  }

  std::string node_table(const choice& c, const body& elements, const std::string& path,
                         const std::string& indent) {
    std::string text = "sort = \"choice\", name = " + lua_string(c.name) +
                       ", on = " + std::to_string(c.on + 1) + size_table(c.size, elements) +
                       ", cases = {\n";
    const auto inner = path + '.' + c.name;
    for (const auto& [key, case_body] : c.cases)
      text += indent + "  [" + lua_string(key) +
              "] = " + body_table(case_body, inner, indent + "  ") + ",\n";
    return text + indent + "}, otherwise = " + body_table(c.otherwise, inner, indent);
  }

  /// Declares the fields of an element that describes itself, and returns the table of their ids.
  template <std::size_t Count>
  std::string ids_table(
      const std::string& path, const std::vector<std::string>& evidence,
      const std::array<std::pair<std::string_view, std::string_view>, Count>& parts) {
    for (const auto& line : evidence) fields_ += comment("", line);
    std::string text = ", ids = {";
    for (const auto& [name, type] : parts)
      text += std::string(name) + " = " +
              declare_field(path + '.' + std::string(name), name, type, false) + ", ";
    return text + '}';
  }

  std::string node_table(const ber_tree& b, const body& /*elements*/, const std::string& path,
                         const std::string& /*indent*/) {
    constexpr std::array<std::pair<std::string_view, std::string_view>, 5> parts{
        {{"tag", "bytes"},
         {"length", "uint8"},
         {"length_number", "bytes"},
         {"unused_bits", "uint8"},
         {"value", "bytes"}}};
    return "sort = \"ber_tree\", name = " + lua_string(b.name) +
           ids_table(path + '.' + b.name, b.evidence, parts);
  }

  std::string node_table(const text_lines& t, const body& /*elements*/, const std::string& path,
                         const std::string& /*indent*/) {
    constexpr std::array<std::pair<std::string_view, std::string_view>, 7> parts{
        {{"line", "string"},
         {"word", "string"},
         {"space", "bytes"},
         {"rest", "string"},
         {"token", "string"},
         {"separator", "bytes"},
         {"ending", "bytes"}}};
    return "sort = \"text_lines\", name = " + lua_string(t.name) +
           ", separators = " + lua_string(t.separators) +
           ", first_line = " + lua_string(style_name(t.first_line)) +
           ", other_lines = " + lua_string(style_name(t.other_lines)) +
           ids_table(path + '.' + t.name, t.evidence, parts);
  }

  std::string node_table(const name_chain& n, const body& /*elements*/, const std::string& path,
                         const std::string& /*indent*/) {
    for (const auto& line : n.evidence) fields_ += comment("", line);
    return "sort = \"name_chain\", id = " +
           declare_field(path + '.' + n.name, n.name, "bytes", false);
  }

  std::string protocol_;
  unique_names names_{true};
  std::string fields_;
  std::string unparsed_;
  std::size_t field_count_ = 0;
};

}  // namespace

std::string to_wireshark_lua(const format& format, std::string_view protocol_name,
                             const protocol_binding& binding) {
  return lua_writer("troupe_" + unique_names().take(protocol_name))
      .write(format, protocol_name, binding);
}

}  // namespace troupe::parser
