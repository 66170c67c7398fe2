#pragma once

#include <troupe/http.hpp>

#include <vector>

#include "runtime/apps/discovery/discover_call.hpp"

namespace troupe::detail {

/// The HTTP routes of discovery and its cache.
[[nodiscard]] std::vector<http_route> discovery_routes(discovery_backend backend);

}  // namespace troupe::detail
