#pragma once

#include <troupe/simulation.hpp>

#include "chaos/engine/scenario/workload.hpp"

namespace troupe::chaos {

/// The workload that plays this definition in a `troupe::simulation`. Throws std::invalid_argument if
/// it lacks a name, or both `install` and `clients`.
[[nodiscard]] workload_ptr make_workload(const workload_definition& definition);

}  // namespace troupe::chaos
