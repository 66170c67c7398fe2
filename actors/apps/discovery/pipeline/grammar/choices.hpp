#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// A field that every scope has at the same offset.
struct placed_field {
  std::uint32_t element = 0;  // index in its body
  std::uint32_t offset = 0;
  std::uint32_t width = 0;
};

/// Finds the field whose value best predicts the size of the scopes, and so what follows the
/// fields. It must have few values, and knowing it must save more in describing the sizes than the
/// larger table costs (minimum description length).
[[nodiscard]] std::optional<placed_field> find_choice(std::span<const scope> scopes,
                                                      std::span<const placed_field> fields);

/// Finds the offset of a byte with few values that explains much of the layout of the scopes.
[[nodiscard]] std::optional<std::uint32_t> find_selecting_byte(std::span<const scope> scopes);

}  // namespace troupe::grammar
