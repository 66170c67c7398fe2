#pragma once

#include "runtime/cluster/entities/node_loaded_key.hpp"

namespace troupe::cluster {

/// The `local_keys` of a service, for one incarnation of the cluster's actor. `actors` must outlive it.
[[nodiscard]] std::unique_ptr<key_memory> make_node_memory(std::shared_ptr<stored_key_home> home,
                                                           std::shared_ptr<const cluster_hub> hub,
                                                           local_actors& actors);

}  // namespace troupe::cluster
