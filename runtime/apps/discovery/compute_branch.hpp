#pragma once

#include <troupe/module/supervision.hpp>

#include "runtime/apps/discovery/discovery_parts.hpp"

namespace troupe::detail {

/// The supervisor of the stages. Each stage has a supervisor for its router and its workers.
[[nodiscard]] supervision::supervised_child compute_branch(const discovery_parts& parts);

}  // namespace troupe::detail
