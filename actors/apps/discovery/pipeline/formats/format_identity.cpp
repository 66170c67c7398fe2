// Users' files contain the hash of the text that this file writes, so every literal here is frozen. Nobody
// reads that text. It takes nothing from the functions that describe formats to people, whose wording and
// whose catalogue of checksums may change. What formats can newly express must add text only where it is used.
#include "actors/apps/discovery/pipeline/formats/format_identity.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <vector>

#include "actors/apps/discovery/pipeline/parser/for_each_leaf.hpp"

namespace troupe::formats {
namespace {
namespace frozen {

using std::to_string;
using enum checksum_relation::algorithm;

struct checksum_token {
  std::string_view token;
  checksum_relation rule;
};

constexpr auto checksums_of_version_1 = std::to_array<checksum_token>({
    {"sum8", {sum, 0, 0, 8}},
    {"xor8", {exclusive_or, 0, 0, 8}},
    {"internet", {internet, 0, 0, 16}},
    {"fletcher16", {fletcher, 0, 0, 16, 0, 0, false, 0, false, 255}},
    {"adler32", {adler, 0, 0, 32, 0, 1, false, 0, false, 65521}},
    {"crc16_ccitt", {crc, 0, 0, 16, 0x1021, 0xffff}},
    {"crc16_modbus", {crc, 0, 0, 16, 0x8005, 0xffff, true}},
    {"crc32", {crc, 0, 0, 32, 0x04c11db7, 0xffffffff, true, 0xffffffff}},
});

constexpr auto checksums_of_version_2 = std::to_array<checksum_token>({
    {"XOR", {exclusive_or, 0, 0, 8}},
    {"SUM-8", {sum, 0, 0, 8}},
    {"SUM-8 negated", {sum, 0, 0, 8, 0, 0, false, 0, true}},
    {"SUM-8 complemented", {sum, 0, 0, 8, 0, 0, false, 0xff}},
    {"XOR complemented", {exclusive_or, 0, 0, 8, 0, 0xff}},
    {"SUM modulo 100", {sum, 0, 0, 8, 0, 0, false, 0, false, 100}},
    {"SUM modulo 128", {sum, 0, 0, 8, 0, 0, false, 0, false, 128}},
    {"SUM modulo 128 negated", {sum, 0, 0, 8, 0, 0, false, 0, true, 128}},
    {"SUM modulo 255", {sum, 0, 0, 8, 0, 0, false, 0, false, 255}},
    {"SUM-16", {sum, 0, 0, 16}},
    {"SUM-16 negated", {sum, 0, 0, 16, 0, 0, false, 0, true}},
    {"SUM-16 complemented", {sum, 0, 0, 16, 0, 0, false, 0xffff}},
    {"Internet checksum", {internet, 0, 0, 16}},
    {"Fletcher-16", {fletcher, 0, 0, 16, 0, 0, false, 0, false, 255}},
    {"Fletcher-16 modulo 256", {fletcher, 0, 0, 16, 0, 0, false, 0, false, 256}},
    {"SUM-32", {sum, 0, 0, 32}},
    {"Adler-32", {adler, 0, 0, 32, 0, 1, false, 0, false, 65521}},
    {"CRC-8/SMBUS", {crc, 0, 0, 8, 0x07}},
    {"CRC-8/MAXIM-DOW", {crc, 0, 0, 8, 0x31, 0, true}},
    {"CRC-8/NRSC-5", {crc, 0, 0, 8, 0x31, 0xff}},
    {"CRC-8/SAE-J1850", {crc, 0, 0, 8, 0x1d, 0xff, false, 0xff}},
    {"CRC-8/AUTOSAR", {crc, 0, 0, 8, 0x2f, 0xff, false, 0xff}},
    {"CRC-8/DVB-S2", {crc, 0, 0, 8, 0xd5}},
    {"CRC-8/WCDMA", {crc, 0, 0, 8, 0x9b, 0, true}},
    {"CRC-8/ROHC", {crc, 0, 0, 8, 0x07, 0xff, true}},
    {"CRC-8/BLUETOOTH", {crc, 0, 0, 8, 0xa7, 0, true}},
    {"CRC-8/CDMA2000", {crc, 0, 0, 8, 0x9b, 0xff}},
    {"CRC-8/DARC", {crc, 0, 0, 8, 0x39, 0, true}},
    {"CRC-8/GSM-A", {crc, 0, 0, 8, 0x1d}},
    {"CRC-8/GSM-B", {crc, 0, 0, 8, 0x49, 0, false, 0xff}},
    {"CRC-8/HITAG", {crc, 0, 0, 8, 0x1d, 0xff}},
    {"CRC-8/I-432-1", {crc, 0, 0, 8, 0x07, 0, false, 0x55}},
    {"CRC-8/I-CODE", {crc, 0, 0, 8, 0x1d, 0xfd}},
    {"CRC-8/LTE", {crc, 0, 0, 8, 0x9b}},
    {"CRC-8/MIFARE-MAD", {crc, 0, 0, 8, 0x1d, 0xc7}},
    {"CRC-8/OPENSAFETY", {crc, 0, 0, 8, 0x2f}},
    {"CRC-8/TECH-3250", {crc, 0, 0, 8, 0x1d, 0xff, true}},
    {"CRC-16/MODBUS", {crc, 0, 0, 16, 0x8005, 0xffff, true}},
    {"CRC-16/CCITT-FALSE", {crc, 0, 0, 16, 0x1021, 0xffff}},
    {"CRC-16/XMODEM", {crc, 0, 0, 16, 0x1021}},
    {"CRC-16/X-25", {crc, 0, 0, 16, 0x1021, 0xffff, true, 0xffff}},
    {"CRC-16/KERMIT", {crc, 0, 0, 16, 0x1021, 0, true}},
    {"CRC-16/ARC", {crc, 0, 0, 16, 0x8005, 0, true}},
    {"CRC-16/UMTS", {crc, 0, 0, 16, 0x8005}},
    {"CRC-16/USB", {crc, 0, 0, 16, 0x8005, 0xffff, true, 0xffff}},
    {"CRC-16/AUG-CCITT", {crc, 0, 0, 16, 0x1021, 0x1d0f}},
    {"CRC-16/GENIBUS", {crc, 0, 0, 16, 0x1021, 0xffff, false, 0xffff}},
    {"CRC-16/MCRF4XX", {crc, 0, 0, 16, 0x1021, 0xffff, true}},
    {"CRC-16/DNP", {crc, 0, 0, 16, 0x3d65, 0, true, 0xffff}},
    {"CRC-16/EN-13757", {crc, 0, 0, 16, 0x3d65, 0, false, 0xffff}},
    {"CRC-16/MAXIM-DOW", {crc, 0, 0, 16, 0x8005, 0, true, 0xffff}},
    {"CRC-16/CDMA2000", {crc, 0, 0, 16, 0xc867, 0xffff}},
    {"CRC-16/CMS", {crc, 0, 0, 16, 0x8005, 0xffff}},
    {"CRC-16/DDS-110", {crc, 0, 0, 16, 0x8005, 0x800d}},
    {"CRC-16/DECT-R", {crc, 0, 0, 16, 0x0589, 0, false, 0x0001}},
    {"CRC-16/DECT-X", {crc, 0, 0, 16, 0x0589}},
    {"CRC-16/GSM", {crc, 0, 0, 16, 0x1021, 0, false, 0xffff}},
    {"CRC-16/ISO-IEC-14443-3-A", {crc, 0, 0, 16, 0x1021, 0xc6c6, true}},
    {"CRC-16/LJ1200", {crc, 0, 0, 16, 0x6f63}},
    {"CRC-16/M17", {crc, 0, 0, 16, 0x5935, 0xffff}},
    {"CRC-16/NRSC-5", {crc, 0, 0, 16, 0x080b, 0xffff, true}},
    {"CRC-16/OPENSAFETY-A", {crc, 0, 0, 16, 0x5935}},
    {"CRC-16/OPENSAFETY-B", {crc, 0, 0, 16, 0x755b}},
    {"CRC-16/PROFIBUS", {crc, 0, 0, 16, 0x1dcf, 0xffff, false, 0xffff}},
    {"CRC-16/RIELLO", {crc, 0, 0, 16, 0x1021, 0xb2aa, true}},
    {"CRC-16/T10-DIF", {crc, 0, 0, 16, 0x8bb7}},
    {"CRC-16/TELEDISK", {crc, 0, 0, 16, 0xa097}},
    {"CRC-16/TMS37157", {crc, 0, 0, 16, 0x1021, 0x89ec, true}},
    {"CRC-32/ISO-HDLC", {crc, 0, 0, 32, 0x04c11db7, 0xffffffff, true, 0xffffffff}},
    {"CRC-32/ISCSI", {crc, 0, 0, 32, 0x1edc6f41, 0xffffffff, true, 0xffffffff}},
    {"CRC-32/MPEG-2", {crc, 0, 0, 32, 0x04c11db7, 0xffffffff}},
    {"CRC-32/BZIP2", {crc, 0, 0, 32, 0x04c11db7, 0xffffffff, false, 0xffffffff}},
    {"CRC-32/JAMCRC", {crc, 0, 0, 32, 0x04c11db7, 0xffffffff, true}},
    {"CRC-32/AIXM", {crc, 0, 0, 32, 0x814141ab}},
    {"CRC-32/AUTOSAR", {crc, 0, 0, 32, 0xf4acfb13, 0xffffffff, true, 0xffffffff}},
    {"CRC-32/BASE91-D", {crc, 0, 0, 32, 0xa833982b, 0xffffffff, true, 0xffffffff}},
    {"CRC-32/CD-ROM-EDC", {crc, 0, 0, 32, 0x8001801b, 0, true}},
    {"CRC-32/CKSUM", {crc, 0, 0, 32, 0x04c11db7, 0, false, 0xffffffff}},
    {"CRC-32/MEF", {crc, 0, 0, 32, 0x741b8cd7, 0xffffffff, true}},
    {"CRC-32/XFER", {crc, 0, 0, 32, 0x000000af}},
});

template <class Enum>
std::string_view token_of(Enum value, std::initializer_list<std::string_view> tokens) {
  return std::vector(tokens).at(static_cast<std::size_t>(value));
}

std::string_view kind_token(field_kind kind) {
  return token_of(kind, {"constant", "enumeration", "flags", "length", "count", "sequence",
                         "checksum", "timestamp", "id", "ipv4", "ipv6", "mac", "number", "real",
                         "text", "opaque", "padding"});
}

std::string parameter_text(const checksum_relation& rule) {
  const auto hex = [&](std::uint32_t value) {
    return hex_number(value, std::max<std::uint32_t>(rule.bits, rule.crc_bits) / 4);
  };
  std::string text = concat(
      {to_string(rule.bits), "-bit ",
       token_of(rule.kind, {"sum", "xor", "crc", "shift", "internet", "fletcher", "adler",
                            "nibble sum", "nibble xor", "crc byte", "digest", "backward digest"}),
       " ("});
  if (rule.polynomial != 0) text += concat({"polynomial 0x", hex(rule.polynomial), ", "});
  text += concat({"init 0x", hex(rule.init)});
  if (rule.kind == crc) text += rule.reflected ? ", reflected" : ", not reflected";
  if (rule.kind != crc && rule.reflected) text += ", reflected";
  if (rule.unsent_zeros > 0) text += concat({", zeros ", to_string(rule.unsent_zeros)});
  if (rule.crc_bits > 0)
    text += concat({", bit ", to_string(rule.crc_shift), " of ", to_string(rule.crc_bits)});
  if (rule.negated) text += ", negated";
  if (rule.modulus != 0) text += concat({", modulo ", to_string(rule.modulus)});
  if (rule.kind == crc || rule.final_xor != 0)
    text += concat({", final XOR 0x", hex(rule.final_xor)});
  return text + ')';
}

std::string algorithm_text(checksum_relation rule, std::span<const checksum_token> tokens) {
  rule.from = rule.skip_at_end = 0;
  rule.written = checksum_relation::encoding::binary;
  rule.ends_at_field = false;
  const auto found = std::ranges::find(tokens, rule, &checksum_token::rule);
  return found == tokens.end() ? parameter_text(rule) : std::string(found->token);
}

std::string checksum_text(const checksum_relation& rule, std::uint32_t file_version) {
  const auto from = to_string(rule.from);
  if (file_version == 1)
    return concat({algorithm_text(rule, checksums_of_version_1), " from byte ", from});
  std::string text = concat({algorithm_text(rule, checksums_of_version_2), " of all bytes"});
  if (rule.from > 0) text += concat({" but the first ", from});
  if (rule.skip_at_end > 0)
    text += concat({rule.from > 0 ? " and" : " but", " the last ", to_string(rule.skip_at_end)});
  if (rule.ends_at_field) text += " before it";
  return text.append(
      token_of(rule.written, {"", ", as BCD", ", as hex digits", ", decoded from hex digits",
                              ", low bits", ", high bits"}));
}

std::string scaled_text(std::string text, std::uint32_t unit, std::int64_t bias) {
  if (unit != 1) text += concat({" * ", to_string(unit)});
  if (bias > 0) text += concat({" + ", to_string(bias)});
  if (bias < 0) text += concat({" - ", to_string(-bias)});
  return text;
}

std::string number_text(const number_format& number) {
  std::string text;
  if (number.written != number_format::digits::binary)
    text = concat({" digits ", to_string(static_cast<int>(number.written))});
  if (number.factor != 1) {
    const auto product = short_number(number.factor, 9);
    const auto quotient = short_number(1 / number.factor, 9);
    text += quotient.size() < product.size() ? concat({"/", quotient}) : concat({"*", product});
  }
  if (number.bias == 0) return text;
  return concat({text, number.factor != 1 ? " " : "", number.bias > 0 ? "+" : "",
                 short_number(number.bias, 9)});
}

std::string reference_text(const body& elements, std::uint32_t index) {
  if (index >= elements.size()) return "";
  const auto* target = std::get_if<field>(&elements[index].node);
  if (target == nullptr) return "element";
  return concat({kind_token(target->kind), " of ", to_string(target->size.bytes)});
}

std::string size_text(const size_rule& rule, const body& elements) {
  using enum size_rule::method;
  auto bytes = to_string(rule.bytes);
  switch (rule.kind) {
    case fixed: return bytes;
    case rest: return rule.bytes == 0 ? "rest" : concat({"rest - ", bytes});
    case counted:
      return scaled_text(reference_text(elements, rule.length_field), rule.unit, rule.bias);
    case until:
      return concat({rule.excludes_delimiter ? "before " : "to ", to_hex(rule.delimiter)});
    case align: return concat({"to multiple of ", bytes});
    case inlined: break;
  }
  return "";
}

std::string_view order_token(const field& leaf) {
  const auto kind = leaf.kind;
  const bool is_number = (kind >= field_kind::enumeration && kind <= field_kind::id) ||
                         kind == field_kind::number || kind == field_kind::real;
  if (!is_number || leaf.size.kind != size_rule::method::fixed || leaf.size.bytes <= 1) return "";
  return token_of(leaf.order, {"big", "little"});
}

std::string keyword_text(const keyword& key) {
  using enum keyword::source;
  const auto first = to_string(key.offset);
  switch (key.from) {
    case bytes:
      if (key.width == 1) return concat({"byte ", first});
      return concat({"bytes ", first, "-", to_string(key.offset + key.width - 1)});
    case direction: return "direction";
    case word: return concat({"word ", first});
    case size: return "bits of the length";
    case length: return "the length";
    case tag: break;
  }
  return concat({"BER tag at depth ", first});
}

/// Appends one line for each element of a type.
struct body_writer {
  std::string& text;
  std::uint32_t file_version;
  const body& elements;
  std::uint32_t depth = 0;

  void write() const {
    for (const auto& element : elements) std::visit(*this, element.node);
  }

  void add_line(std::uint32_t line_depth, std::string_view shape,
                const std::vector<known_value>& values = {}) const {
    std::vector<std::string_view> sorted;
    sorted.reserve(values.size());
    for (const auto& value : values) sorted.emplace_back(value.bytes);
    std::ranges::sort(sorted);
    const auto hex = join(sorted, ", ", [](std::string_view value) { return to_hex(value); });
    text += concat({to_string(line_depth), " ", shape, " = ", hex, "\n"});
  }

  void operator()(const field& leaf) const {
    std::string shape =
        concat({leaf.number.is_signed ? "signed " : "", kind_token(leaf.kind), " ",
                size_text(leaf.size, elements), " ", order_token(leaf), number_text(leaf.number)});
    if (const auto& length = leaf.measures) {
      shape += concat({" ", scaled_text("value", length->unit, length->bias), " = ",
                       token_of(length->covered, {"bytes of the message", "bytes that follow",
                                                  "bytes of it", "items of it"})});
    }
    if (leaf.sums) shape += concat({" ", checksum_text(*leaf.sums, file_version)});
    add_line(depth, shape, leaf.values);
  }

  void operator()(const list& items) const {
    std::string shape = concat({"list ", size_text(items.size, elements), " "});
    if (items.count_field)
      shape += concat({" counted by ", reference_text(elements, *items.count_field)});
    if (items.end_mark) shape += concat({" ends with the byte ", to_string(*items.end_mark)});
    add_line(depth, shape);
    body_writer{text, file_version, items.item, depth + 1}.write();
  }

  void operator()(const choice& cases) const {
    add_line(depth, concat({"choice ", size_text(cases.size, elements), " "}));
    for (const auto& [key, picked] : cases.cases) {
      add_line(depth + 1, concat({"case ", to_hex(key)}));
      body_writer{text, file_version, picked, depth + 2}.write();
    }
    add_line(depth + 1, "case others");
    body_writer{text, file_version, cases.otherwise, depth + 2}.write();
  }

  void operator()(const text_lines& lines) const {
    const auto style = [](text_lines::style value) {
      return token_of(value,
                      {"whole", "first word and rest", "cut at separators", "the rest of the text",
                       "name: value in one, others cut at separators"});
    };
    add_line(depth, concat({"text lines first line: ", style(lines.first_line), "; others: ",
                            style(lines.other_lines), " ", to_hex(lines.separators)}));
  }

  void operator()(const ber_tree& tree) const { add_line(depth, "BER tree", tree.tags); }
  void operator()(const name_chain& /*chain*/) const { add_line(depth, "labels"); }
};

// A type begins with the keyword values that select it, because the order of types may differ.
std::vector<std::string> type_texts(const format& definition, std::uint32_t file_version) {
  std::vector<std::string> types(definition.types.size());
  const auto add = [&](std::uint32_t type, std::string_view values) {
    types[type] += concat({types[type].empty() ? "" : "; ", values});
  };
  for (const auto& [tuple, type] : definition.type_selector.types)
    add(type, join(tuple, " | ",
                   [](std::string_view value) { return value.empty() ? "none" : to_hex(value); }));
  add(definition.type_selector.fallback, "others");
  for (std::size_t index = 0; index < types.size(); ++index) {
    types[index] += '\n';
    body_writer{types[index], file_version, definition.types[index].elements}.write();
  }
  std::ranges::sort(types);
  return types;
}

std::string escapes_text(const escaping& escapes) {
  return join(escapes.replacements, ", ", [&](const auto& pair) {
    return concat({hex_number(escapes.mark, 2), " ", hex_number(pair.first, 2), " stands for ",
                   hex_number(pair.second, 2)});
  });
}

}  // namespace frozen

bool needs_version_3(const checksum_relation& rule) {
  using algorithm = checksum_relation::algorithm;
  return rule.kind > algorithm::adler || rule.written > checksum_relation::encoding::hex_message ||
         (rule.reflected && rule.kind != algorithm::crc) || rule.ends_at_field ||
         rule.unsent_zeros > 0;
}

bool needs_version_4(const checksum_relation& rule) {
  return rule.kind > checksum_relation::algorithm::nibble_xor || rule.bits == 24;
}

}  // namespace

std::uint32_t file_version_of(const format& format) {
  std::uint32_t version = 2;
  for (const auto& type : format.types)
    parser::for_each_leaf<field>(type.elements, [&](const field& leaf) {
      if (leaf.sums && needs_version_3(*leaf.sums)) version = std::max(version, 3U);
      if (leaf.sums && needs_version_4(*leaf.sums)) version = 4;
    });
  return version;
}

content_hash identity_of(const format& format, std::uint32_t file_version) {
  std::string text = format.escapes ? frozen::escapes_text(*format.escapes) : "";
  for (const auto& key : format.type_selector.keywords)
    text += concat({frozen::keyword_text(key), " ", std::to_string(key.width), "\n"});
  for (const auto& type : frozen::type_texts(format, file_version)) text.append(type).append("\n");
  const auto hash = XXH3_128bits(text.data(), text.size());
  return {hash.high64, hash.low64};
}

std::optional<checksum_relation> checksum_of_version_1(std::string_view name) {
  for (const auto& [token, rule] : frozen::checksums_of_version_1) {
    if (token == name) return rule;
  }
  return std::nullopt;
}

}  // namespace troupe::formats
