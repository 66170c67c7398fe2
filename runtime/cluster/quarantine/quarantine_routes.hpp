#pragma once

#include <troupe/http.hpp>

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// Adds `/v1/cluster/quarantine` and its orders.
void add_quarantine_routes(std::vector<http_route>& routes,
                           const std::shared_ptr<cluster_hub>& hub);

}  // namespace troupe::cluster
