#pragma once

#include <troupe/http.hpp>

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// Counts an order against their limit, and records it in the audit log. After an error it must not be executed.
using order_admission = std::function<error(const audit_entry&)>;

/// Adds the paths below /v1/cluster/pending.
void add_pending_routes(std::vector<http_route>& routes, const std::shared_ptr<cluster_hub>& hub,
                        const order_admission& admit);

}  // namespace troupe::cluster
