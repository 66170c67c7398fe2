#pragma once

#include <troupe/module/supervision.hpp>

#include "runtime/apps/discovery/discovery_parts.hpp"

namespace troupe::detail {

/// The supervisor of the circuit breakers, one for each stage.
[[nodiscard]] supervision::supervised_child resilience_branch(const discovery_parts& parts);

}  // namespace troupe::detail
