#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// Finds where an unstructured rest begins: compressed or encrypted data, file contents or prose.
/// Such a rest has no fields at fixed offsets. It begins with the first column from which on all
/// columns have the same mix of byte classes. With fewer than six different messages it begins
/// where the bytes of every message start to look random.
[[nodiscard]] std::optional<std::uint32_t> find_opaque_tail(std::span<const scope> scopes);

}  // namespace troupe::grammar
