#pragma once

#include <troupe/module/module_parts.hpp>

namespace troupe {

/// Is among the `options` of a node that `troupe-chaos check` has started.
struct confinement {
  bool is_on = false;
};

/// Whether the node is under test, and must not reach the servers that its settings name.
[[nodiscard]] inline bool is_confined(const module_parts& parts) {
  return parts.is_simulated || parts.settings.of<confinement>().is_on;
}

}  // namespace troupe
