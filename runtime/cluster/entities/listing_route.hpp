#pragma once

#include <troupe/http.hpp>

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// GET /v1/cluster/keys/list: one page of the keys of a service, from the store or from the memory of all members.
[[nodiscard]] http_route listing_route(const std::shared_ptr<cluster_hub>& hub);

}  // namespace troupe::cluster
