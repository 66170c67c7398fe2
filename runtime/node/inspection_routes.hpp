#pragma once

#include <troupe/http.hpp>

#include <vector>

namespace troupe::detail {

struct node_context;

/// The routes that show the workers of a node, its longest mailboxes and the latest warnings of its log. `node` must outlive the
/// server.
[[nodiscard]] std::vector<http_route> inspection_routes(const node_context& node);

}  // namespace troupe::detail
