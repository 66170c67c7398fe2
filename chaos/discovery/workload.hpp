#pragma once

#include "chaos/discovery/simulator/world_options.hpp"
#include "chaos/engine/scenario/workload.hpp"

namespace troupe::chaos {

/// Requests for protocol discovery, with visitors and the drills of an operator.
[[nodiscard]] workload_ptr discovery_workload(const stage_setup& stages = {});

}  // namespace troupe::chaos
