#pragma once

#include <troupe/http.hpp>

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// GET /v1/cluster, and for a node that listens the orders below that path. Orders are limited to ten at
/// once and then one a second. None is executed unless it is in the audit log or waits in the outbox.
[[nodiscard]] std::vector<http_route> cluster_routes(const std::shared_ptr<cluster_hub>& hub,
                                                     bool has_keys);

}  // namespace troupe::cluster
