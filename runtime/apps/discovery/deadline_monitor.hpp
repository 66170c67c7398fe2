#pragma once

#include <troupe/module/supervision.hpp>

#include "runtime/apps/discovery/discovery_parts.hpp"

namespace troupe::detail {

/// The monitor that counts how many answers came in time.
[[nodiscard]] supervision::supervised_child deadline_monitor_child(const discovery_parts& parts);

}  // namespace troupe::detail
