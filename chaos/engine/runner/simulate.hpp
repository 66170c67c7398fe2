#pragma once

#include "chaos/engine/runner/run.hpp"
#include "chaos/engine/runner/workload_run.hpp"

namespace troupe::chaos {

class simulated_world;

/// Plays a scenario in virtual time. Needs no clock and no other thread. The same arguments give
/// the same result, except for `real_seconds` and `judging_seconds`.
[[nodiscard]] run_result simulate(const scenario& scenario, const run_options& options);

/// For `workload::simulate`: plays the scenario in a world whose nodes have these settings.
[[nodiscard]] run_result simulate_in(simulated_world& world, const options& settings,
                                     workload_run& load, const scenario& scenario,
                                     const run_options& run);

}  // namespace troupe::chaos
