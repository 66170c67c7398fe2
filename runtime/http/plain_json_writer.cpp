#include "runtime/http/plain_json_writer.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <limits>

#include "runtime/http/plain_json.hpp"

namespace troupe::http {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::internal::WireFormatLite;

// Beyond what JSON demands, the converter escapes angle brackets and invisible characters.
bool needs_escape(std::uint32_t code_point) {
  if (code_point < 0x7f) {
    return code_point < ' ' || code_point == '"' || code_point == '\\' || code_point == '<' ||
           code_point == '>';
  }
  using range = std::pair<std::uint32_t, std::uint32_t>;  // the first and the last
  static constexpr std::array invisible{
      range{0x7f, 0x9f},       range{0xad, 0xad},       range{0x600, 0x603},
      range{0x6dd, 0x6dd},     range{0x70f, 0x70f},     range{0x17b4, 0x17b5},
      range{0x200b, 0x200f},   range{0x2028, 0x202e},   range{0x2060, 0x2064},
      range{0x206a, 0x206f},   range{0xfeff, 0xfeff},   range{0xfff9, 0xfffb},
      range{0x1d173, 0x1d17a}, range{0xe0001, 0xe0001}, range{0xe0020, 0xe007f}};
  const auto next = std::ranges::lower_bound(invisible, code_point, {}, &range::second);
  return next != invisible.end() && next->first <= code_point;
}

std::uint32_t decode_multibyte(std::string_view character) {
  std::uint32_t code_point = as_bytes(character)[0] & (0x7fU >> character.size());
  for (const std::uint8_t byte : as_bytes(character.substr(1)))
    code_point = (code_point << 6U) | (byte & 0x3fU);
  return code_point;
}

void append_utf16_escape(std::string& json, std::uint32_t unit) {
  constexpr std::string_view digits = "0123456789abcdef";
  json += "\\u";
  for (const unsigned shift : {12U, 8U, 4U, 0U}) json += digits[(unit >> shift) & 0xfU];
}

void append_escape(std::string& json, std::uint32_t code_point) {
  constexpr std::u32string_view characters = U"\"\\\b\f\n\r\t";
  constexpr std::string_view letters = "\"\\bfnrt";
  if (const std::size_t index = characters.find(code_point); index < letters.size()) {
    json += '\\';
    json += letters[index];
  } else if (code_point < 0x10000) {
    append_utf16_escape(json, code_point);
  } else {
    append_utf16_escape(json, 0xd800 + ((code_point - 0x10000) >> 10U));
    append_utf16_escape(json, 0xdc00 + (code_point & 0x3ffU));
  }
}

// Returns false if the text is no UTF-8.
bool append_string(std::string& json, std::string_view text) {
  json += '"';
  std::size_t copied = 0;
  for (std::size_t offset = 0; offset < text.size();) {
    std::uint32_t code_point = static_cast<unsigned char>(text[offset]);
    const std::size_t size = code_point < 0x80 ? 1 : utf8_size(text, offset);
    if (size == 0) return false;
    if (size > 1) code_point = decode_multibyte(text.substr(offset, size));
    if (needs_escape(code_point)) {
      json += text.substr(copied, offset - copied);
      append_escape(json, code_point);
      copied = offset + size;
    }
    offset += size;
  }
  json += text.substr(copied);
  json += '"';
  return true;
}

// The converter does not write the shortest form: a double has 15 digits if they read back as the
// same number, and otherwise 17. For a subnormal number its choice depends on the C library.
template <class Real>
bool append_real(std::string& json, Real value) {
  if (std::isnan(value)) return append_string(json, "NaN");
  if (std::isinf(value)) return append_string(json, value > 0 ? "Infinity" : "-Infinity");
  if (std::fpclassify(value) == FP_SUBNORMAL) return false;
  std::array<char, 32> buffer{};
  const auto with_digits = [&](int digits) {
    const std::to_chars_result end = std::to_chars(buffer.data(), buffer.data() + buffer.size(),
                                                   value, std::chars_format::general, digits);
    return std::string_view(buffer.data(), end.ptr);
  };
  std::string_view text = with_digits(std::numeric_limits<Real>::digits10);
  if (parse_number<Real>(text) != value)
    text = with_digits(std::numeric_limits<Real>::max_digits10);
  json += text;
  return true;
}

// For a field of an integer type, an enum or a bool.
std::string integer_text(const FieldDescriptor& field, std::uint64_t bits) {
  const auto low_bits = static_cast<std::uint32_t>(bits);
  switch (field.type()) {
    case FieldDescriptor::TYPE_BOOL: return bits != 0 ? "true" : "false";
    case FieldDescriptor::TYPE_SINT32:
      return std::to_string(WireFormatLite::ZigZagDecode32(low_bits));
    case FieldDescriptor::TYPE_SINT64: return std::to_string(WireFormatLite::ZigZagDecode64(bits));
    case FieldDescriptor::TYPE_UINT32:
    case FieldDescriptor::TYPE_FIXED32: return std::to_string(low_bits);
    case FieldDescriptor::TYPE_UINT64:
    case FieldDescriptor::TYPE_FIXED64: return std::to_string(bits);
    case FieldDescriptor::TYPE_INT64:
    case FieldDescriptor::TYPE_SFIXED64: return std::to_string(static_cast<std::int64_t>(bits));
    default: return std::to_string(static_cast<std::int32_t>(bits));
  }
}

bool append_number(std::string& json, const FieldDescriptor& field, std::uint64_t bits) {
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_DOUBLE: return append_real(json, std::bit_cast<double>(bits));
    case FieldDescriptor::CPPTYPE_FLOAT:
      return append_real(json, std::bit_cast<float>(static_cast<std::uint32_t>(bits)));
    case FieldDescriptor::CPPTYPE_INT64:
    case FieldDescriptor::CPPTYPE_UINT64: return append_string(json, integer_text(field, bits));
    case FieldDescriptor::CPPTYPE_ENUM:
      if (const auto* value = field.enum_type()->FindValueByNumber(static_cast<int>(bits)))
        return append_string(json, value->name());
      break;
    default: break;
  }
  json += integer_text(field, bits);
  return true;
}

// Translates the wire format of one message, map entry or packed list to JSON. The converter starts
// from the same bytes, so presence and the order of maps agree. Each `false` ends the translation.
class plain_json_writer {
 public:
  plain_json_writer(std::string_view wire, std::string& json, int depth)
      : wire_(wire),
        input_(as_bytes(wire).data(), static_cast<int>(wire.size())),
        json_(json),
        depth_(depth) {}

  bool write_message(const Descriptor& type) {
    if (depth_ > max_plain_depth) return false;
    json_ += '{';
    for (int last_number = 0; !rest().empty();) {
      const std::uint32_t tag = input_.ReadTag();
      const int number = WireFormatLite::GetTagFieldNumber(tag);
      const FieldDescriptor* field = type.FindFieldByNumber(number);
      // Only unknown fields, such as an undeclared enum value of proto2, are out of order.
      if (field == nullptr || number <= last_number || !has_plain_json(*field)) return false;
      json_ += last_number == 0 ? "\"" : ",\"";
      json_ += field->name();
      json_ += "\":";
      if (!write_field(*field, tag)) return false;
      last_number = number;
    }
    json_ += '}';
    return true;
  }

 private:
  bool write_field(const FieldDescriptor& field, std::uint32_t tag) {
    if (tag == value_tag(field))
      return field.is_repeated() ? write_repeated(field) : write_value(field);
    if (!field.is_packable() ||
        WireFormatLite::GetTagWireType(tag) != WireFormatLite::WIRETYPE_LENGTH_DELIMITED)
      return false;
    const std::optional<std::string_view> bytes = take_bytes();
    return bytes && plain_json_writer(*bytes, json_, depth_).write_packed(field);
  }

  bool write_repeated(const FieldDescriptor& field) {
    json_ += field.is_map() ? '{' : '[';
    do {
      if (!write_value(field)) return false;
      json_ += ',';
    } while (take_tag(field));
    json_.back() = field.is_map() ? '}' : ']';
    return true;
  }

  bool write_packed(const FieldDescriptor& field) {
    json_ += '[';
    do {
      if (!write_value(field)) return false;
      json_ += ',';
    } while (!rest().empty());
    json_.back() = ']';
    return true;
  }

  bool write_entry(const Descriptor& entry) {
    if (!take_tag(*entry.map_key()) || !write_key(*entry.map_key())) return false;
    json_ += ':';
    return take_tag(*entry.map_value()) && write_value(*entry.map_value()) && rest().empty();
  }

  bool write_key(const FieldDescriptor& field) {
    if (field.type() == FieldDescriptor::TYPE_STRING) return write_value(field);
    const std::optional<std::uint64_t> bits = take_number(field);
    return bits && append_string(json_, integer_text(field, *bits));
  }

  bool write_value(const FieldDescriptor& field) {
    const FieldDescriptor::Type type = field.type();
    if (FieldDescriptor::IsTypePackable(type)) {
      const std::optional<std::uint64_t> bits = take_number(field);
      return bits && append_number(json_, field, *bits);
    }
    const std::optional<std::string_view> bytes = take_bytes();
    if (!bytes) return false;
    if (type == FieldDescriptor::TYPE_STRING) return append_string(json_, *bytes);
    if (type == FieldDescriptor::TYPE_BYTES) {
      std::string base64;
      google::protobuf::Base64Escape({bytes->data(), bytes->size()}, &base64);
      json_.append("\"").append(base64).append("\"");
      return true;
    }
    if (field.is_map())
      return plain_json_writer(*bytes, json_, depth_).write_entry(*field.message_type());
    return plain_json_writer(*bytes, json_, depth_ + 1).write_message(*field.message_type());
  }

  [[nodiscard]] std::string_view rest() const {
    return wire_.substr(static_cast<std::size_t>(input_.CurrentPosition()));
  }

  // `ExpectTag` would do, but it never finds a field number above 2,047.
  bool take_tag(const FieldDescriptor& field) {
    google::protobuf::io::CodedInputStream ahead(as_bytes(rest()).data(),
                                                 static_cast<int>(rest().size()));
    return ahead.ReadTag() == value_tag(field) && input_.Skip(ahead.CurrentPosition());
  }

  std::optional<std::string_view> take_bytes() {
    int size = 0;
    if (!input_.ReadVarintSizeAsInt(&size)) return std::nullopt;
    const std::string_view bytes = rest().substr(0, static_cast<std::size_t>(size));
    return input_.Skip(size) ? std::optional(bytes) : std::nullopt;
  }

  std::optional<std::uint64_t> take_number(const FieldDescriptor& field) {
    const WireFormatLite::WireType form = WireFormatLite::GetTagWireType(value_tag(field));
    std::uint32_t low_bits = 0;
    std::uint64_t bits = 0;
    if (form == WireFormatLite::WIRETYPE_VARINT && input_.ReadVarint64(&bits)) return bits;
    if (form == WireFormatLite::WIRETYPE_FIXED64 && input_.ReadLittleEndian64(&bits)) return bits;
    if (form == WireFormatLite::WIRETYPE_FIXED32 && input_.ReadLittleEndian32(&low_bits))
      return low_bits;
    return std::nullopt;
  }

  std::string_view wire_;
  google::protobuf::io::CodedInputStream input_;
  std::string& json_;
  int depth_;
};

}  // namespace

std::optional<std::string> write_plain_json(const google::protobuf::Message& message) {
  const Descriptor& type = *message.GetDescriptor();
  std::string wire;
  if (!has_plain_json(type) || !message.IsInitialized() || !message.SerializePartialToString(&wire))
    return std::nullopt;
  std::string json;
  json.reserve(wire.size() + 128);  // The names of a small message fit in as well.
  if (!plain_json_writer(wire, json, 1).write_message(type)) return std::nullopt;
  return json;
}

}  // namespace troupe::http
