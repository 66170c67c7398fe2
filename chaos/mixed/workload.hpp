#pragma once

#include "chaos/engine/scenario/workload.hpp"

namespace troupe::chaos {

/// The workload "mixed". Its random scenarios switch on the invariants that a right runtime keeps under their faults.
[[nodiscard]] workload_ptr mixed_workload();

}  // namespace troupe::chaos
