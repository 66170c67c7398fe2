#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

struct masked_text {
  std::uint32_t begin = 0;
  std::string key;      // its first byte belongs to the byte at `begin`
  std::string example;  // the text of the first scope
};

/// Finds text that was combined by XOR with a repeated key of 1 to 8 bytes. It begins within the first 16
/// bytes of different scopes, and fills them. Each byte of the key is the one that makes its bytes
/// printable and most like words. Binary content under such a key is not recognised.
[[nodiscard]] std::optional<masked_text> find_xor_key(std::span<const scope> scopes);

}  // namespace troupe::grammar
