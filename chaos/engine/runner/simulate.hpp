#pragma once

#include "chaos/engine/runner/run.hpp"

namespace troupe::chaos {

/// Plays a scenario in virtual time. Needs no clock and no other thread. The same arguments give
/// the same result, except for `real_seconds` and `judging_seconds`.
[[nodiscard]] run_result simulate(const scenario& scenario, const run_options& options);

}  // namespace troupe::chaos
