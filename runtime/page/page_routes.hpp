#pragma once

#include <troupe/http.hpp>

#include <vector>

namespace troupe::page {

/// The routes of the page at "/" and of its files. They contain no data of the node, so they need no
/// token. The page's scripts send one when they ask for data.
[[nodiscard]] std::vector<http_route> page_routes();

}  // namespace troupe::page
