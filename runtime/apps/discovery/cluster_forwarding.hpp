#pragma once

#include <troupe/cluster.hpp>

#include "runtime/apps/discovery/discover_call.hpp"

namespace troupe::detail {

/// Adds the services by which the nodes of a cluster share their requests for discovery, and returns the
/// functions that call them. Equal input goes to the same node, so each cache is one shard of a larger one.
/// `local` does the work on this node. The functions refer to `node`.
[[nodiscard]] discovery_cluster share_discovery(group& services, cluster_handle& node,
                                                const discovery_backend& local);

}  // namespace troupe::detail
