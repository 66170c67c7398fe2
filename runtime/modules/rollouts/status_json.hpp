#pragma once

#include "runtime/modules/rollouts/rollout_routes.hpp"
#include "runtime/modules/rollouts/version_table.hpp"

// What operators read of a service. docs/guides/rollouts.md describes the members.

namespace troupe::rollouts {

/// Its versions with their roles and figures, over all nodes.
[[nodiscard]] json versions_json(const std::string& service, const node_view& view);
/// The same with its latest rollout.
[[nodiscard]] json service_json(const std::string& service, const node_view& view);

}  // namespace troupe::rollouts
