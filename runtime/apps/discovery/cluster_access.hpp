#pragma once

#include <troupe/cluster.hpp>

#include "messages/discovery/forwarding.pb.h"
#include "runtime/apps/discovery/discover_call.hpp"

namespace troupe::detail {

/// How discovery reaches the other members. A `cluster_node` has sockets and threads, so a simulation
/// brings functions of its own. They are called on any thread.
struct cluster_access {
  using discovery_client =
      service<cluster::wire::ForwardedDiscovery, cluster::wire::ForwardedResponse>;
  using cache_client = service<cluster::wire::Invalidation, success>;

  std::function<cluster_view()> view;
  // They return the service of this name, like `cluster_node::service`.
  std::function<discovery_client(const std::string& name, const call_options&, std::string key)>
      discovery;
  std::function<cache_client(const std::string& name, const call_options&)> cache;
};

/// Like the function in cluster_forwarding.hpp. The services are added to `node`.
[[nodiscard]] discovery_cluster share_discovery(group& node, const cluster_access& members,
                                                const discovery_backend& local);

}  // namespace troupe::detail
