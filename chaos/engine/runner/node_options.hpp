#pragma once

#include <troupe/options.hpp>
#include <troupe/result.hpp>
#include "chaos/engine/scenario/scenario.hpp"

namespace troupe::chaos {

/// The configuration of the scenario's nodes in a simulation, or an error if a key or value is
/// invalid.
[[nodiscard]] result<options> simulated_node_options(const scenario& scenario);

/// The configuration of the scenario's nodes in a live run. They use the real models, which are in
/// the folder where `troupe` finds its own. Throws std::runtime_error if a key or value is invalid.
[[nodiscard]] options live_node_options(const scenario& scenario);

}  // namespace troupe::chaos
