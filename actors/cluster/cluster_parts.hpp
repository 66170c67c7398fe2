#pragma once

#include "actors/cluster/calls/outgoing_calls.hpp"

namespace troupe::cluster {

/// What the services of a node use of its cluster.
struct cluster_parts {
  cluster_context& context;
  membership& members;
  service_directory& directory;
  outgoing_calls& calls;
};

}  // namespace troupe::cluster
