#include "actors/apps/discovery/pipeline/encodings/layout.hpp"

#include <troupe/support/text.hpp>

#include <array>

#include "actors/apps/discovery/pipeline/encodings/binary_objects.hpp"
#include "actors/apps/discovery/pipeline/encodings/json_values.hpp"

namespace troupe::encodings {
namespace {

std::optional<value> decode_object(encoding kind, byte_span bytes) {
  return kind == encoding::cbor ? decode_cbor(bytes) : decode_messagepack(bytes);
}

}  // namespace

std::string_view to_string(encoding kind) {
  constexpr auto names =
      std::to_array<std::string_view>({"json", "protobuf", "cbor", "messagepack", "tlv"});
  return names.at(static_cast<std::size_t>(kind));
}

std::optional<byte_span> layout::content_of(byte_span message) const {
  std::size_t header = begin;
  if (varint_offset && *varint_offset < message.size()) {
    const auto length = read_varint(message.subspan(*varint_offset));
    if (!length) return std::nullopt;
    header += length->size - 1;
  }
  if (header + trailer > message.size()) return std::nullopt;
  return message.subspan(header, message.size() - header - trailer);
}

trailer_set layout::trailers_of(byte_span message) const {
  layout to_the_end = *this;
  to_the_end.trailer = 0;
  const auto bytes = to_the_end.content_of(message);
  if (!bytes) return {};
  if (kind == encoding::json) return json_trailers(*bytes);
  if (kind == encoding::protobuf) return protobuf_trailers(*bytes);
  if (kind == encoding::tag_list) return tag_list_trailers(*bytes, shape);
  const auto root = decode_object(kind, *bytes);
  return root ? trailer_set(1) << (bytes->size() - root->offset - root->size) : trailer_set();
}

std::string name_of(const layout& where) {
  constexpr auto names =
      std::to_array<std::string_view>({"JSON", "Protocol Buffers", "CBOR", "MessagePack"});
  return where.kind == encoding::tag_list
             ? describe(where.shape)
             : std::string(names.at(static_cast<std::size_t>(where.kind)));
}

std::string describe(const layout& where) {
  std::string text = concat({name_of(where), " from byte ", std::to_string(where.begin)});
  if (where.varint_offset)
    text += concat(
        {" (later if the varint at byte ", std::to_string(*where.varint_offset), " is longer)"});
  if (where.trailer == 1) text += ", before the last byte";
  if (where.trailer > 1)
    text += concat({", before the last ", std::to_string(where.trailer), " bytes"});
  return text;
}

message_decoder::message_decoder(const layout& where, std::span<const byte_span> messages)
    : where_(where) {
  if (where.kind != encoding::protobuf) return;
  std::vector<byte_span> contents;
  contents.reserve(messages.size());
  for (const byte_span message : messages)
    contents.push_back(where.content_of(message).value_or(byte_span()));
  schema_ = infer_protobuf_schema(contents);
}

std::optional<value> message_decoder::decode(byte_span message) const {
  const auto bytes = where_.content_of(message);
  if (!bytes) return std::nullopt;
  if (where_.kind == encoding::json) return decode_json(*bytes);
  if (where_.kind == encoding::protobuf) return decode_protobuf(*bytes, schema_);
  if (where_.kind == encoding::tag_list) return decode_tag_list(*bytes, where_.shape);
  auto root = decode_object(where_.kind, *bytes);
  if (root && root->offset + root->size != bytes->size()) root.reset();
  return root;
}

}  // namespace troupe::encodings
