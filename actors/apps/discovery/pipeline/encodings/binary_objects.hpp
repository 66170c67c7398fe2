#pragma once

#include "actors/apps/discovery/pipeline/encodings/value.hpp"

// CBOR (RFC 8949) and MessagePack. Both functions decode the map or array that the bytes begin with. It
// ends at `offset + size` of the result, and other bytes may follow. Keys must be different texts or integers.

namespace troupe::encodings {

/// Tags are applied (tagged_objects.hpp), and a string of indefinite length is joined.
[[nodiscard]] std::optional<value> decode_cbor(byte_span bytes);

/// A timestamp is a time. The value of any other extension is bytes, the first of which is its type.
[[nodiscard]] std::optional<value> decode_messagepack(byte_span bytes);

}  // namespace troupe::encodings
