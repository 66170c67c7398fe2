#pragma once

#include "actors/apps/discovery/pipeline/encodings/protobuf.hpp"
#include "actors/apps/discovery/pipeline/encodings/tag_lists.hpp"

namespace troupe::encodings {

enum class encoding : std::uint8_t { json, protobuf, cbor, messagepack, tag_list };

/// Returns the name for programs: "json", "protobuf", "cbor", "messagepack" or "tlv".
[[nodiscard]] std::string_view to_string(encoding kind);

/// An encoding, and where it stands in a message.
struct layout {
  encoding kind = encoding::json;
  tag_shape shape = {};       // of a tag list
  std::uint32_t begin = 0;    // the size of the header
  std::uint32_t trailer = 0;  // the bytes behind it, such as a checksum
  /// The offset of a varint in the header. `begin` counts it as one byte.
  std::optional<std::uint32_t> varint_offset = {};

  /// Returns the encoded part of a message, or `nullopt` if the message is too short.
  [[nodiscard]] std::optional<byte_span> content_of(byte_span message) const;

  /// Returns the values of `trailer` that may fit a message. It is much cheaper than decoding with each.
  [[nodiscard]] trailer_set trailers_of(byte_span message) const;

  friend bool operator==(const layout&, const layout&) = default;
};

/// Returns the name of its encoding for people, for example "Protocol Buffers".
[[nodiscard]] std::string name_of(const layout& where);

/// Returns for example "Protocol Buffers from byte 4, before the last 2 bytes".
[[nodiscard]] std::string describe(const layout& where);

/// Decodes the messages of one type.
class message_decoder {
 public:
  /// For Protocol Buffers it infers the schema of the messages, and can decode only these.
  message_decoder(const layout& where, std::span<const byte_span> messages);

  /// The offsets of the result count from the start of `layout::content_of`.
  [[nodiscard]] std::optional<value> decode(byte_span message) const;

  [[nodiscard]] const protobuf_schema& schema() const { return schema_; }

 private:
  layout where_;
  protobuf_schema schema_;
};

}  // namespace troupe::encodings
