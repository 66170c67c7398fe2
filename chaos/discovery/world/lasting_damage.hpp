#pragma once

#include <string>
#include <vector>

#include "chaos/discovery/world/discovery_nodes.hpp"
#include "chaos/engine/world/world.hpp"

namespace troupe::chaos {

/// Lets a simulated world rest, and then asks each node for a few answers. Describes what a node that
/// nothing has disturbed for long could not do: it has lost something that it never got back. All
/// faults must have ended, and no request may be open.
[[nodiscard]] std::vector<std::string> find_lasting_damage(world& world, discovery_nodes& nodes,
                                                           std::uint64_t seed);

}  // namespace troupe::chaos
