#pragma once

#include <troupe/http.hpp>
#include <troupe/module_declaration.hpp>

#include <span>
#include <vector>

namespace troupe::page {

/// The routes of the page at "/" and of its files. They contain no data of the node, so they need no
/// token. The page's scripts send one when they ask for data, and learn its role from GET /page/caller,
/// which is among these routes. Throws std::runtime_error if a tab of a module lacks its content,
/// or has a file of an unknown type or with the name of another.
[[nodiscard]] std::vector<http_route> page_routes(
    std::span<const module_declaration* const> modules = {});

}  // namespace troupe::page
