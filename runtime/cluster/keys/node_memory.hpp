#pragma once

#include "actors/cluster/keys/key_memory.hpp"
#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// The `local_keys` of a service, for one incarnation of the cluster's actor. `actors` must outlive it.
[[nodiscard]] std::unique_ptr<key_memory> make_node_memory(const local_service& service,
                                                           std::shared_ptr<const cluster_hub> hub,
                                                           caf::actor_addr actor,
                                                           local_actors& actors);

}  // namespace troupe::cluster
