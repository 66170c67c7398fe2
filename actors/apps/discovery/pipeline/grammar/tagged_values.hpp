#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// Values that fill the scopes to their end, each behind a tag of one byte and without a length.
struct tagged_values {
  std::uint32_t begin = 0;
  std::array<std::uint8_t, 256> widths{};  // of the value, by tag; 0 for a byte that is no tag
};

/// Finds at most ten tags, with values of 1 to 5 bytes, that explain scopes of several sizes. No tag
/// is zero or occurs twice in a scope, and the scopes must have at least three different sets of tags.
[[nodiscard]] std::optional<tagged_values> find_tagged_values(std::span<const scope> scopes);

}  // namespace troupe::grammar
