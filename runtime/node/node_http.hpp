#pragma once

#include <troupe/module/request_id_generator.hpp>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/http/http_server.hpp"
#include "runtime/node/simulated_process.hpp"

namespace troupe::detail {

/// The HTTP interface of a node: its routes, and the server if `http.enabled` is set. `add` and
/// `routes` are thread-safe. Of the other functions, only one may run at a time.
class node_http {
 public:
  node_http(telemetry::metrics& metrics, logger log,
            const std::optional<simulated_process>& simulated);

  /// Throws std::invalid_argument if the route is invalid or exists already.
  void add(http_route route, bool is_built_in = false);
  [[nodiscard]] const http::route_table& routes() const noexcept { return routes_; }

  /// Creates the token file if it is missing, and listens. Throws std::runtime_error if that fails.
  void start(const http_section& settings, std::shared_ptr<tracer> traces = {},
             std::uint32_t scheduler_threads = 1);
  /// Null before `start`.
  [[nodiscard]] http::http_server* server() const noexcept { return server_.get(); }

  /// Reads the files of the section. If the token file in use is missing, it gets a new token: deleting
  /// the file and reloading revokes the old one.
  [[nodiscard]] result<http::server_config> load(const http_section& settings) const;
  /// Passes the configuration to the server. Adds to `changed` which files have a new content.
  void configure(http::server_config config, std::vector<std::string>& changed);

 private:
  logger log_;
  http::route_table routes_;
  http::http_metrics metrics_;
  request_id_generator ids_;
  http::server_factory start_server_;
  http::server_config config_;
  std::unique_ptr<http::http_server> server_;
};

}  // namespace troupe::detail
