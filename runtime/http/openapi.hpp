#pragma once

#include <troupe/http.hpp>

#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace troupe::http {

/// Describes the routes as an OpenAPI 3.1 document in JSON. Each must have passed `check_schemas`.
[[nodiscard]] std::string openapi_document(
    std::span<const std::shared_ptr<const http_route>> routes, std::string_view version);

/// Returns `bad_config` if a schema of the route is no JSON, or if a body names one that is missing.
[[nodiscard]] error check_schemas(const http_route& route);

/// The scripts and styles of the node's page are no interface, so lists of routes leave them out.
[[nodiscard]] inline bool is_page_asset(const http_route& route) {
  return route.path.starts_with("/page/");
}

}  // namespace troupe::http
