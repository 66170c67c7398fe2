#pragma once

#include "actors/apps/discovery/pipeline/encodings/value.hpp"

// Protocol Buffers without their schema (https://protobuf.dev/programming-guides/encoding).

namespace troupe::encodings {

struct varint {
  std::uint64_t number = 0;
  std::uint32_t size = 0;
};

/// Reads a varint at the start of the bytes. One with needless bytes counts as none, since encoders write none.
[[nodiscard]] std::optional<varint> read_varint(byte_span bytes);

enum class wire_type : std::uint8_t { variable = 0, fixed64 = 1, delimited = 2, fixed32 = 5 };

/// What many messages show of one field. One message cannot tell a nested message from text or bytes, or a
/// float from an integer. A number that comes with several wire types has an entry for each.
struct protobuf_field {
  std::uint32_t number = 0;
  wire_type wire = wire_type::variable;
  value_kind kind = value_kind::varint;
  bool is_repeated = false;
  bool is_signed = false;                   // for a fixed integer
  bool has_other_content = false;           // for a record: some of its values are no messages
  std::vector<protobuf_field> fields = {};  // of a record
  /// For a text that varies and also reads as packed varints: the least and the greatest of these.
  std::optional<std::pair<std::uint64_t, std::uint64_t>> packed_range = {};
};

/// Ordered by number and wire type.
using protobuf_schema = std::vector<protobuf_field>;

/// Returns where a sequence of fields that begins with the bytes may end. Groups are not read.
[[nodiscard]] trailer_set protobuf_trailers(byte_span bytes);

/// Bytes that are no sequence of fields are passed over.
[[nodiscard]] protobuf_schema infer_protobuf_schema(std::span<const byte_span> messages);

/// Decodes all the bytes, which must be among those that gave the schema. A repeated field becomes a list.
[[nodiscard]] std::optional<value> decode_protobuf(byte_span bytes, const protobuf_schema& schema);

}  // namespace troupe::encodings
