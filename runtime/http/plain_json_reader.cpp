#include "runtime/http/plain_json_reader.hpp"

#include <troupe/support/number_text.hpp>

#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/wire_format_lite.h>

#include <bit>
#include <bitset>
#include <cmath>
#include <limits>
#include <set>

#include "messages/codecs/json_scanner.hpp"
#include "runtime/http/plain_json.hpp"

namespace troupe::http {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::internal::WireFormatLite;

// Keeps all sizes within the `int` of Protobuf, although a digit may become thirteen bytes.
constexpr std::size_t max_plain_text_bytes = std::size_t{128} << 20U;

void append_varint(std::string& wire, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7U) wire += static_cast<char>(value | 0x80U);
  wire += static_cast<char>(value);
}

template <class Integer>
std::optional<std::uint64_t> integer_bits(std::string_view text) {
  const auto value = parse_number<Integer>(text);
  if (!value) return std::nullopt;
  return static_cast<std::uint64_t>(*value);
}

// The converter reads a whole number as an integer first, and any other as a double. The former is
// plain as long as nothing is rounded.
template <class Real, class Bits>
std::optional<std::uint64_t> real_bits(std::string_view text) {
  using limits = std::numeric_limits<Real>;
  constexpr auto max_exact = static_cast<double>((std::uint64_t{1} << limits::digits) - 1);
  const auto value = parse_number<double>(text);
  if (!value || std::abs(*value) > static_cast<double>(limits::max())) return std::nullopt;
  if (std::abs(*value) > max_exact && text.find_first_of(".eE") == std::string_view::npos)
    return std::nullopt;
  return std::bit_cast<Bits>(static_cast<Real>(*value));
}

std::optional<std::uint64_t> literal_bits(const FieldDescriptor& field, std::string_view text) {
  if (field.type() == FieldDescriptor::TYPE_BOOL && (text == "true" || text == "false"))
    return text == "true" ? 1U : 0U;
  // The converter drops the sign of "-0", but not that of "-0.0".
  if (!codecs::is_json_number(text) || text == "-0") return std::nullopt;
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_ENUM:
    case FieldDescriptor::CPPTYPE_INT32: return integer_bits<std::int32_t>(text);
    case FieldDescriptor::CPPTYPE_INT64: return integer_bits<std::int64_t>(text);
    case FieldDescriptor::CPPTYPE_UINT32: return integer_bits<std::uint32_t>(text);
    case FieldDescriptor::CPPTYPE_UINT64: return integer_bits<std::uint64_t>(text);
    case FieldDescriptor::CPPTYPE_FLOAT: return real_bits<float, std::uint32_t>(text);
    case FieldDescriptor::CPPTYPE_DOUBLE: return real_bits<double, std::uint64_t>(text);
    default: return std::nullopt;
  }
}

// As in the converter, the JSON name of one field comes before the declared name of another.
const FieldDescriptor* find_field(const Descriptor& type, std::string_view name) {
  if (name.empty()) return nullptr;
  const FieldDescriptor* declared = nullptr;
  for (int index = 0; index < type.field_count(); ++index) {
    const FieldDescriptor* field = type.field(index);
    if (field->json_name() == name) return field;
    if (field->name() == name) declared = field;
  }
  return declared;
}

// Translates JSON to the wire format, as the converter does, so that the message's own parser
// decides on presence, maps and unknown enum values. Each `false` ends the translation.
class plain_json_reader {
 public:
  plain_json_reader(std::string_view text, std::string& wire) : json_(text), wire_(wire) {}

  bool read(const Descriptor& type) { return read_message(type) && json_.at_end(); }

 private:
  using field_set = std::bitset<512>;  // by index; any later field is left to the converter

  template <class ReadItem>
  bool read_items(char opening, char closing, ReadItem read_item) {
    if (!json_.take(opening)) return false;
    if (json_.take(closing)) return true;
    while (read_item()) {
      if (!json_.take(',')) return json_.take(closing);
    }
    return false;
  }

  bool read_message(const Descriptor& type) {
    if (++depth_ > max_plain_depth) return false;
    field_set seen;
    const bool is_plain = read_items('{', '}', [&] { return read_member(type, seen); });
    --depth_;
    return is_plain;
  }

  bool read_member(const Descriptor& type, field_set& seen) {
    const FieldDescriptor* field = find_field(type, json_.take_string().value_or(""));
    if (field == nullptr || !has_plain_json(*field) || !json_.take(':')) return false;
    // All fields of a oneof count as its first one.
    const auto* oneof = field->containing_oneof();
    const auto index = static_cast<std::size_t>((oneof ? oneof->field(0) : field)->index());
    if (index >= seen.size() || seen[index]) return false;
    seen.set(index);
    if (json_.is_next('n')) return json_.take_literal() == "null";
    if (!field->is_repeated()) return read_value(*field);
    if (!field->is_map()) return read_items('[', ']', [&] { return read_value(*field); });
    std::set<std::string> keys;
    return read_items('{', '}', [&] { return read_entry(*field, keys); });
  }

  bool read_entry(const FieldDescriptor& field, std::set<std::string>& keys) {
    const std::optional<std::string_view> key = json_.take_string();
    if (!key || !keys.emplace(*key).second || !json_.take(':')) return false;
    const Descriptor& entry = *field.message_type();
    return put_nested(field, [&] {
      return put_quoted(*entry.map_key(), *key) && read_value(*entry.map_value());
    });
  }

  bool read_value(const FieldDescriptor& field) {
    if (field.type() == FieldDescriptor::TYPE_MESSAGE)
      return put_nested(field, [&] { return read_message(*field.message_type()); });
    if (!json_.is_next('"')) return put_literal(field, json_.take_literal());
    const std::optional<std::string_view> text = json_.take_string();
    return text && put_quoted(field, *text);
  }

  bool put_quoted(const FieldDescriptor& field, std::string_view text) {
    switch (field.type()) {
      case FieldDescriptor::TYPE_STRING: put_bytes(field, text); return true;
      case FieldDescriptor::TYPE_BYTES: return put_base64(field, text);
      case FieldDescriptor::TYPE_ENUM: {
        const auto* value = field.enum_type()->FindValueByName(std::string(text));
        if (value != nullptr) put_number(field, static_cast<std::uint64_t>(value->number()));
        return value != nullptr;
      }
      case FieldDescriptor::TYPE_FLOAT:
      case FieldDescriptor::TYPE_DOUBLE: return false;
      default: return put_literal(field, text);
    }
  }

  bool put_base64(const FieldDescriptor& field, std::string_view text) {
    std::string bytes;
    if (!google::protobuf::Base64Unescape(std::string(text), &bytes)) return false;
    put_bytes(field, bytes);
    std::string canonical;
    google::protobuf::Base64Escape(bytes, &canonical);
    return canonical == text;
  }

  bool put_literal(const FieldDescriptor& field, std::string_view text) {
    const std::optional<std::uint64_t> bits = literal_bits(field, text);
    if (bits) put_number(field, *bits);
    return bits.has_value();
  }

  void put_number(const FieldDescriptor& field, std::uint64_t bits) {
    const FieldDescriptor::Type type = field.type();
    if (type == FieldDescriptor::TYPE_SINT32 || type == FieldDescriptor::TYPE_SINT64)
      bits = WireFormatLite::ZigZagEncode64(static_cast<std::int64_t>(bits));
    const std::uint32_t tag = value_tag(field);
    append_varint(wire_, tag);
    const WireFormatLite::WireType form = WireFormatLite::GetTagWireType(tag);
    if (form == WireFormatLite::WIRETYPE_VARINT) return append_varint(wire_, bits);
    const unsigned width = form == WireFormatLite::WIRETYPE_FIXED32 ? 32 : 64;
    for (unsigned shift = 0; shift < width; shift += 8) wire_ += static_cast<char>(bits >> shift);
  }

  void put_bytes(const FieldDescriptor& field, std::string_view bytes) {
    append_varint(wire_, value_tag(field));
    append_varint(wire_, bytes.size());
    wire_ += bytes;
  }

  template <class PutContent>
  bool put_nested(const FieldDescriptor& field, PutContent put_content) {
    append_varint(wire_, value_tag(field));
    const std::size_t offset = wire_.size();
    if (!put_content()) return false;
    std::string length;
    append_varint(length, wire_.size() - offset);
    wire_.insert(offset, length);
    return true;
  }

  codecs::json_scanner json_;
  std::string& wire_;
  int depth_ = 0;
};

}  // namespace

bool read_plain_json(std::string_view text, google::protobuf::Message& message) {
  const Descriptor& type = *message.GetDescriptor();
  if (!has_plain_json(type) || text.size() > max_plain_text_bytes) return false;
  std::string wire;
  wire.reserve(text.size());
  return plain_json_reader(text, wire).read(type) && message.ParsePartialFromString(wire) &&
         message.IsInitialized();
}

}  // namespace troupe::http
