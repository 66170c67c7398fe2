#pragma once

#include <troupe/module/supervision.hpp>

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// Like `spawn_cluster_actor`, for a node in a simulation. It has the sockets of `hub_setup::simulated`.
[[nodiscard]] caf::actor spawn_simulated_actor(supervision::spawn_context& context,
                                               const std::shared_ptr<cluster_hub>& hub,
                                               const std::shared_ptr<telemetry::metrics>& metrics);

}  // namespace troupe::cluster
