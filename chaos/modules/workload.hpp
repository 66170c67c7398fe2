#pragma once

#include "chaos/engine/scenario/workload.hpp"

namespace troupe::chaos {

/// A cluster with all modules of `troupe node` and an `office_module`. docs/reference/chaos.md lists its invariants.
[[nodiscard]] workload_ptr modules_workload();

}  // namespace troupe::chaos
