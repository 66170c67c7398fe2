#pragma once

#include <troupe/discovery/request.hpp>

#include "chaos/engine/base/seeded_rng.hpp"

namespace troupe::chaos {

/// A result in which each member that a cache stores has a random value. The values make no sense
/// together, so this is for code that only copies results.
[[nodiscard]] discovery_result_ptr random_result(seeded_rng& random);

/// Whether each member that a cache stores is equal.
[[nodiscard]] bool is_same_result(const discovery_result& left, const discovery_result& right);

}  // namespace troupe::chaos
