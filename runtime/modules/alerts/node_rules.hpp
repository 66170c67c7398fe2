#pragma once

#include <troupe/module_declaration.hpp>

namespace troupe::alerts {

/// The default rules on what every node has. Those of a module stand in its declaration.
[[nodiscard]] std::vector<alert_declaration> node_rules();

/// The lowest limit of the control groups that this process is in, or else the memory of the machine.
[[nodiscard]] double memory_limit_bytes();

}  // namespace troupe::alerts
