#pragma once

#include <troupe/options.hpp>

#include "chaos/engine/scenario/scenario.hpp"

namespace troupe::chaos {

/// The configuration of the scenario's nodes in a simulation. Throws std::runtime_error if a key or
/// value is invalid.
[[nodiscard]] options simulated_node_options(const scenario& scenario);

/// The configuration of the scenario's nodes in a live run. They use the real models, which are in
/// the folder where `troupe` finds its own. Throws std::runtime_error if a key or value is invalid.
[[nodiscard]] options live_node_options(const scenario& scenario);

}  // namespace troupe::chaos
