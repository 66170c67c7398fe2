#pragma once

#include <troupe/simulation.hpp>

#include <functional>

namespace troupe::chaos {

/// Plays a simulation with one to six random faults, which depend on the seed only.
[[nodiscard]] simulation_report play_with_random_faults(
    const simulation_options& options, const std::function<void(troupe::simulation&)>& install);

}  // namespace troupe::chaos
