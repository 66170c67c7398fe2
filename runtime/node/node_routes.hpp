#pragma once

#include <troupe/http.hpp>

#include <vector>

#include "runtime/http/route_table.hpp"

namespace troupe::detail {

class node_core;

/// The routes that every node has. `table` is what /openapi.json describes. Both arguments must outlive
/// the server. Throws std::runtime_error if `chaos.key_file` cannot be read.
[[nodiscard]] std::vector<http_route> node_routes(node_core& node, const http::route_table& table);

/// Gives each route the schema of status_schemas.json that its response names.
void add_status_schemas(std::vector<http_route>& routes);

}  // namespace troupe::detail
