#include "actors/apps/discovery/pipeline/parser/scapy_export.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <cstdint>
#include <utility>
#include <variant>

#include "actors/apps/discovery/pipeline/parser/checksum_code.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/parser/scapy_runtime.hpp"

namespace troupe::parser {

namespace {

using size_kind = size_rule::method;

/// Names that a field must not have: attributes of scapy.packet.Packet (2.5) and of `Body`, and
/// Python's keywords.
constexpr std::string_view reserved_field_names =
    "add_parent add_payload aliastypes answers build bytes_of command comment copy "
    "default_fields direction display dissect explicit extents fields fields_desc fieldtype "
    "firstlayer fragment hashret haslayer lastlayer layers mysummary name original parent "
    "payload problem read_size route show show2 sniffed_on sprintf summary time underlayer "
    "wirelen and as assert async await break class continue def del elif else except finally "
    "for from global if import in is lambda nonlocal not or pass raise return try while with "
    "yield checksum_rule expected_checksum checksum_is_right with_checksum ";

/// Names that a class must not have, because the module already uses them, in snake case.
constexpr std::string_view reserved_class_names =
    "body message raw packet does_not_fit end_mark ber_element ber_children whole_line word_line "
    "rest_line "
    "token_line named_line bytes_field number_field choice_field items_field lines_field str_field "
    "packet_field packet_list_field byte_field short_field int_field long_field udp tcp ip ether "
    "le_short_field le_int_field le_long_field field "
    "ip_field ip6_field mac_field none true false types keywords fallback blanks ";

void reserve_names(unique_names& names, std::string_view words) {
  while (!words.empty()) {
    const auto end = words.find(' ');
    names.take(words.substr(0, end));
    words.remove_prefix(end + 1);
  }
}

/// The bytes as a Python bytes literal.
std::string bytes_literal(std::string_view bytes) {
  std::string text = "b\"";
  for (const char byte : bytes) {
    if (is_printable(byte) && byte != '"' && byte != '\\') {
      text += byte;
      continue;
    }
    text += "\\x";
    append_hex(text, static_cast<std::uint8_t>(byte));
  }
  return text + '"';
}

/// The text as a Python string literal. Bytes that are not ASCII are escaped.
std::string text_literal(std::string_view text) { return bytes_literal(text).substr(1); }

/// The text as a Python comment. Bytes that are not printable ASCII become question marks.
std::string comment(std::string_view indent, std::string_view text) {
  std::string line(indent);
  line += "# ";
  for (const char c : text) line += is_printable(c) ? c : '?';
  return line + '\n';
}

/// Converts "dns_query" to "DnsQuery".
std::string camel_case(std::string_view name) {
  std::string text;
  bool at_word_start = true;
  for (const char c : name) {
    if (c == '_') {
      at_word_start = true;
      continue;
    }
    text += at_word_start && c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    at_word_start = false;
  }
  return text;
}

std::string_view order_name(byte_order order) {
  return order == byte_order::big ? "\"big\"" : "\"little\"";
}

std::string_view source_name(keyword::source from) {
  using enum keyword::source;
  switch (from) {
    case bytes: return "bytes_keyword";
    case direction: return "direction_keyword";
    case word: return "word_keyword";
    case size: return "size_keyword";
    case length: return "length_keyword";
    case tag: break;
  }
  return "tag_keyword";
}

/// Scapy's class for an integer of this width, or an empty string if there is none. Scapy's class
/// for three bytes is not used, because it claims to need four.
std::string_view integer_class(std::uint32_t bytes, bool big) {
  switch (bytes) {
    case 1: return "ByteField";
    case 2: return big ? "ShortField" : "LEShortField";
    case 4: return big ? "IntField" : "LEIntField";
    case 8: return big ? "LongField" : "LELongField";
    default: return {};
  }
}

/// The default value in a newly built packet: the most frequent value if it has the size of the
/// field, otherwise zeros.
std::string default_bytes(const field& f) {
  if (!f.values.empty() && f.values.front().bytes.size() == f.size.bytes)
    return f.values.front().bytes;
  return std::string(f.size.bytes, '\0');
}

class scapy_writer {
 public:
  scapy_writer() { reserve_names(class_names_, reserved_class_names); }

  std::string write(const format& format, std::string_view title, const protocol_binding& binding) {
    const auto message_class = class_name(title);
    std::string text = comment("", "Inferred from traffic: " + std::string(title));
    for (const auto& line : format.evidence) text += comment("", line);
    text += import_code(binding);
    text.append(scapy_runtime()).append(scapy_parts()).append(scapy_dispatch());
    text += "\nclass " + message_class + "(Message):\n    name = " + text_literal(title) +
            "\n\n    @classmethod\n    def dispatch_hook(cls, _pkt=None, *args, **kargs):\n"
            "        if not _pkt:\n            return cls\n"
            "        outer = kargs.get(\"_underlayer\")\n"
            "        return type_of(_pkt, getattr(outer, \"sport\", None) == " +
            std::to_string(binding.port) + ")\n\n\n";
    std::vector<std::string> types;
    for (const auto& type : format.types) {
      written_.clear();
      types.push_back(
          body_class(std::string(title) + '_' + type.name, type.elements, message_class,
                     "Seen " + std::to_string(type.seen) + " times. " + join(type.evidence, "; ")));
      text += written_;
    }
    text += "ESCAPES = {";
    if (const auto& escapes = format.escapes) {
      for (const auto& [code, byte] : escapes->replacements)
        text += concat({"b\"\\x", hex_number(escapes->mark, 2), "\\x", hex_number(code, 2),
                        "\": b\"\\x", hex_number(byte, 2), "\", "});
    }
    return text + '}' + selector_code(format.type_selector, types) +
           registration_code(message_class, binding);
  }

 private:
  std::string class_name(std::string_view preferred_name) {
    return camel_case(class_names_.take(preferred_name));
  }

  static std::string import_code(const protocol_binding& binding) {
    std::string text =
        "\nimport re\n\nfrom scapy.fields import (\n"
        "    ByteField, Field, IntField, IP6Field, IPField, LEIntField, LELongField, "
        "LEShortField,\n"
        "    LongField, MACField, PacketField, PacketListField, ShortField, StrField,\n)\n";
    if (binding.l4 == transport::udp) text += "from scapy.layers.inet import UDP\n";
    if (binding.l4 == transport::tcp) text += "from scapy.layers.inet import TCP\n";
    if (binding.l4 == transport::ethernet) text += "from scapy.layers.l2 import Ether\n";
    return text + "from scapy.packet import Packet, Raw, bind_layers\n";
  }

  static std::string registration_code(const std::string& message_class,
                                       const protocol_binding& binding) {
    const auto port = std::to_string(binding.port);
    const auto bind = [&](std::string_view layer, std::string_view key) {
      std::string line = "bind_layers(";
      line.append(layer).append(", ").append(message_class).append(", ").append(key);
      return line.append("=").append(port).append(")\n");
    };
    if (binding.port == 0) return {};
    if (binding.l4 == transport::udp) return "\n" + bind("UDP", "sport") + bind("UDP", "dport");
    if (binding.l4 == transport::tcp) return "\n" + bind("TCP", "sport") + bind("TCP", "dport");
    if (binding.l4 == transport::ethernet) return "\n" + bind("Ether", "type");
    return {};
  }

  static std::string selector_code(const selector& selector,
                                   const std::vector<std::string>& types) {
    std::string text = "\nKEYWORDS = [\n";
    for (const auto& type_keyword : selector.keywords) {
      text.append("    (").append(source_name(type_keyword.from));
      text += ", " + std::to_string(type_keyword.offset) + ", " +
              std::to_string(type_keyword.width) + "),\n";
    }
    text += "]\nTYPES = {\n";
    for (const auto& [tuple, type] : selector.types) {
      text += "    (";
      for (const auto& value : tuple) text.append(bytes_literal(value)).append(", ");
      if (tuple.size() > 1) text.resize(text.size() - 2);
      if (tuple.size() == 1) text.resize(text.size() - 1);
      text += "): " + types[type] + ",\n";
    }
    return text + "}\nFALLBACK = " + types[selector.fallback] + '\n';
  }

  /// Writes the class of a body after the classes that it uses. Returns its name.
  std::string body_class(const std::string& preferred_name, const body& elements,
                         std::string_view base, std::string_view doc) {
    const auto name = class_name(preferred_name);
    body_context context{
        .elements = elements, .path = preferred_name, .names = unique_names(), .ids = {}};
    reserve_names(context.names, reserved_field_names);
    std::string fields;
    for (const auto& element : elements)
      fields +=
          std::visit([&](const auto& n) { return this->node_lines(n, context); }, element.node);
    const auto checksum = checksum_line(elements, context.ids);
    written_.append("class ").append(name).append("(").append(base).append("):\n");
    written_.append("    ").append(text_literal(doc)).append("\n\n");
    written_.append("    name = ").append(text_literal(name)).append("\n    fields_desc = [\n");
    written_.append(fields).append("    ]\n").append(checksum).append("\n\n");
    return name;
  }

  /// Returns the rule of a body's checksum, and writes its function if that is new.
  std::string checksum_line(const body& elements, const std::vector<std::string>& ids) {
    for (std::size_t i = 0; i < elements.size(); ++i) {
      const auto* f = std::get_if<field>(&elements[i].node);
      if (f == nullptr || !f->sums) continue;
      const auto [function, is_new] = checksum_functions_.try_emplace(
          checksum_in_python(*f->sums, ""),
          concat({"compute_checksum_", std::to_string(checksum_functions_.size())}));
      if (is_new) written_.append(checksum_in_python(*f->sums, function->second)).append("\n\n");
      return concat({"    checksum_rule = (", text_literal(ids[i]), ", ", function->second, ", ",
                     std::to_string(f->sums->from), ", ",
                     f->sums->ends_at_field ? "None" : std::to_string(f->sums->skip_at_end), ", ",
                     std::to_string(checksum_mask(*f->sums)), ", ", order_name(f->order), ", ",
                     text_literal(to_string(f->sums->written)), ")\n"});
    }
    return {};
  }

  /// The body that is being written.
  struct body_context {
    const body& elements;
    std::string path;
    unique_names names;
    std::vector<std::string> ids;  // names of the elements written so far

    std::string add_id(std::string_view preferred_name) {
      ids.push_back(names.take(preferred_name));
      return text_literal(ids.back());
    }

    [[nodiscard]] std::string number_call(std::uint32_t element_index) const {
      const auto& f = std::get<field>(elements[element_index].node);
      std::string text = "number(" + text_literal(ids[element_index]) + ", ";
      return text.append(order_name(f.order)).append(")");
    }
  };

  static std::string size_call(const size_rule& rule, const body_context& context) {
    const auto bytes = std::to_string(rule.bytes);
    switch (rule.kind) {
      case size_kind::fixed: return "fixed(" + bytes + ')';
      case size_kind::rest: return "rest(" + bytes + ')';
      case size_kind::align: return "aligned(" + bytes + ')';
      case size_kind::until:
        return "until(" + bytes_literal(rule.delimiter) +
               (rule.excludes_delimiter ? ", True)" : ")");
      case size_kind::counted:
        return "counted(" + context.number_call(rule.length_field) + ", " +
               std::to_string(rule.unit) + ", " + std::to_string(rule.bias) + ')';
      case size_kind::inlined: break;
    }
    return "None";
  }

  static std::string field_line(const std::string& call) { return "        " + call + ",\n"; }

  std::string node_lines(const field& f, body_context& context) {
    std::string text;
    for (const auto& description : describe(f)) text += comment("        ", description);
    const auto size = size_call(f.size, context);
    return text + field_line(field_call(f, context.add_id(f.name), size));
  }

  static std::string field_call(const field& f, const std::string& name, const std::string& size) {
    const auto bytes = f.size.kind == size_kind::fixed ? f.size.bytes : 0;
    const auto big = f.order == byte_order::big;
    if (is_integer_kind(exported_kind(f)) && bytes >= 1 && bytes <= 8) return integer_call(f, name);
    if (f.kind == field_kind::ipv4 && bytes == 4) return "IPField(" + name + ", \"0.0.0.0\")";
    if (f.kind == field_kind::ipv6 && bytes == 16) return "IP6Field(" + name + ", \"::\")";
    if (f.kind == field_kind::mac && bytes == 6)
      return "MACField(" + name + ", \"00:00:00:00:00:00\")";
    if (exported_kind(f) == field_kind::real && (bytes == 4 || bytes == 8)) {
      std::string call = "Field(" + name + ", 0, \"";
      return call.append(big ? ">" : "<").append(bytes == 4 ? "f\")" : "d\")");
    }
    const auto default_value = f.size.kind == size_kind::fixed ? default_bytes(f) : std::string();
    return "BytesField(" + name + ", " + bytes_literal(default_value) + ", " + size + ')';
  }

  static std::string integer_call(const field& f, const std::string& name) {
    const auto default_value = default_bytes(f);
    const std::vector<std::uint8_t> bytes(default_value.begin(), default_value.end());
    const auto value = std::to_string(read_number(bytes, f.order));
    const auto field_class = integer_class(f.size.bytes, f.order == byte_order::big);
    if (!field_class.empty() && f.number == number_format{})
      return std::string(field_class) + '(' + name + ", " + value + ')';
    std::string call = "NumberField(" + name + ", " + value + ", ";
    call.append(std::to_string(f.size.bytes)).append(", ");
    return concat({call, order_name(f.order), f.number.is_signed ? ", True, (" : ", False, (",
                   exact_number(f.number.factor), ", ", exact_number(f.number.bias), "))"});
  }

  std::string node_lines(const list& l, body_context& context) {
    const auto item = body_class(context.path + '_' + l.name, l.item, "Body",
                                 "An item. " + join(l.evidence, "; "));
    std::string call = ", " + item;
    if (l.size.kind != size_kind::inlined) call += ", size=" + size_call(l.size, context);
    if (l.count_field) call += ", count=" + context.number_call(*l.count_field);
    if (l.end_mark) call += ", end_mark=" + std::to_string(*l.end_mark);
    return field_line("ItemsField(" + context.add_id(l.name) + call + ')');
  }

  std::string node_lines(const choice& c, body_context& context) {
    std::string call = ", " + text_literal(context.ids[c.on]) + ", {";
    const auto path = context.path + '_' + c.name;
    for (const auto& [key, case_body] : c.cases) {
      const auto name =
          body_class(path, case_body, "Body", "Where it is " + shown_bytes(key) + '.');
      call += '\n' + std::string(12, ' ') + bytes_literal(key) + ": " + name + ',';
    }
    call += "}, " + body_class(path + "_other", c.otherwise, "Body", "For other values.");
    if (c.size.kind != size_kind::inlined) call += ", size=" + size_call(c.size, context);
    return field_line("ChoiceField(" + context.add_id(c.name) + call + ')');
  }

  std::string node_lines(const ber_tree& b, body_context& context) {
    return comment("        ", join(b.evidence, "; ")) +
           field_line("ItemsField(" + context.add_id(b.name) + ", BerElement)");
  }

  std::string node_lines(const text_lines& t, body_context& context) {
    const auto line_class = [&](text_lines::style style) -> std::string {
      using enum text_lines::style;
      switch (style) {
        case whole: return "WholeLine";
        case words: return "WordLine";
        case delimited: return "token_line(" + bytes_literal(t.separators) + ')';
        case named: return "named_line(" + bytes_literal(t.separators) + ')';
        case rest: break;
      }
      return "RestLine";
    };
    return comment("        ", join(t.evidence, "; ")) +
           field_line("LinesField(" + context.add_id(t.name) + ", " + line_class(t.first_line) +
                      ", " + line_class(t.other_lines) + ')');
  }

  std::string node_lines(const name_chain& n, body_context& context) {
    return comment("        ", join(n.evidence, "; ")) +
           field_line("BytesField(" + context.add_id(n.name) + ", b\"\\x00\", name_chain)");
  }

  unique_names class_names_;
  std::string written_;
  std::map<std::string, std::string> checksum_functions_;  // their names, by their code
};

}  // namespace

std::string to_scapy(const format& format, std::string_view protocol_name,
                     const protocol_binding& binding) {
  return scapy_writer().write(format, protocol_name, binding);
}

}  // namespace troupe::parser
