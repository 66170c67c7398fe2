#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// Content in a well-known encoding that fills the scopes from `begin` to their end.
struct embedded_content {
  std::uint32_t begin = 0;
  std::string meaning;  // the encoding, with one decoded example
};

/// Finds Protocol Buffers, CBOR, MessagePack, zlib or gzip, or text under XOR with a repeated key. It
/// begins within the first 32 bytes, and must decode in up to eight different scopes, at least three.
[[nodiscard]] std::optional<embedded_content> find_embedded_content(std::span<const scope> scopes);

/// Says of an opaque rest whether it looks encrypted or compressed. Otherwise the text is empty.
[[nodiscard]] std::string describe_noise(std::span<const scope> scopes);

}  // namespace troupe::grammar
