#pragma once

#include <troupe/http.hpp>

#include <atomic>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

namespace troupe::http {

using route_ptr = std::shared_ptr<const http_route>;

/// All routes of a node. The server, its text for an unknown path, the OpenAPI document and the list
/// in docs/reference/http.md are made from it. Routes may be added while the server runs. Thread-safe.
class route_table {
 public:
  /// Returns `bad_config` if the route is invalid, or if its method and path are taken. A built-in route that
  /// is not reserved yields to those of the program, in either order.
  [[nodiscard]] error add(http_route route, bool is_built_in = false);

  /// Returns null if there is no such route. HEAD finds the route of GET.
  [[nodiscard]] route_ptr find(std::string_view method, std::string_view path) const;
  /// The response to a request for which there is no route: 405 with the methods of its path, or
  /// else 404 with all paths.
  [[nodiscard]] http_response explain_missing(std::string_view path) const;
  /// The routes in the order in which they were added, without those that were replaced.
  [[nodiscard]] std::vector<route_ptr> all() const;
  /// Changes whenever a route is added.
  [[nodiscard]] std::size_t revision() const noexcept { return revision_; }

 private:
  struct entry {
    route_ptr route;
    bool is_built_in = false;
    bool yields = false;
  };

  mutable std::mutex lock_;
  std::vector<entry> routes_;
  std::vector<route_ptr> replaced_;  // The server's metrics know routes by their addresses.
  std::atomic<std::size_t> revision_ = 0;
};

/// Returns `bad_input` if the parameters of a request are not what its route describes.
[[nodiscard]] error check_parameters(const http_route& route, const http_request& request);

}  // namespace troupe::http
