#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/wire_format_lite.h>

#include <cstdint>

// What `read_plain_json` and `write_plain_json` take on. Protobuf's converter does the rest.
// See docs/decisions/0052-plain-json-without-the-converter.md.

namespace troupe::http {

/// Messages in each other, with the outermost. The converter's own limits begin at 64.
inline constexpr int max_plain_depth = 32;

/// Well-known types, such as Timestamp, have JSON forms of their own.
[[nodiscard]] inline bool has_plain_json(const google::protobuf::Descriptor& type) {
  return type.well_known_type() == google::protobuf::Descriptor::WELLKNOWNTYPE_UNSPECIFIED;
}

[[nodiscard]] inline bool has_plain_json(const google::protobuf::FieldDescriptor& field) {
  using google::protobuf::FieldDescriptor;
  switch (field.type()) {
    case FieldDescriptor::TYPE_GROUP: return false;
    case FieldDescriptor::TYPE_ENUM:
      return field.enum_type()->full_name() != "google.protobuf.NullValue";
    case FieldDescriptor::TYPE_MESSAGE:
      return field.is_map() ? has_plain_json(*field.message_type()->map_value())
                            : has_plain_json(*field.message_type());
    default: return true;
  }
}

/// The tag of one value of the field in the wire format, if it is not packed.
[[nodiscard]] inline std::uint32_t value_tag(const google::protobuf::FieldDescriptor& field) {
  using google::protobuf::internal::WireFormatLite;
  const auto type = static_cast<WireFormatLite::FieldType>(field.type());
  return WireFormatLite::MakeTag(field.number(), WireFormatLite::WireTypeForFieldType(type));
}

}  // namespace troupe::http
