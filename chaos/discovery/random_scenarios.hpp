#pragma once

#include "chaos/engine/scenario/scenario.hpp"

namespace troupe::chaos {

/// Draws nodes, load, settings, drills and faults. docs/design/testing.md lists the four kinds of scenarios.
void draw_discovery_scenario(scenario& out, std::uint64_t seed);

}  // namespace troupe::chaos
