#pragma once

#include <troupe/interface.hpp>
#include <troupe/log.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <functional>
#include <memory>

#include "runtime/http/http_metrics.hpp"
#include "runtime/http/route_table.hpp"
#include "runtime/http/server_config.hpp"

namespace troupe::http {

/// Serves a table of routes on one port. Each connection belongs to one of `http.event_loops` threads (0 means
/// one), which never waits for it. `server_state` makes the decisions, and docs/reference/http.md describes them.
///
/// `configure`, `drain` and `stop` must not be called at the same time, nor by a handler.
class http_server : public interface {
 public:
  /// The references must outlive the server.
  struct dependencies {
    const route_table& routes;
    http_metrics& metrics;
    logger log;
    std::function<void(request_id&, trace_id&)> assign_ids;  // generates those that are missing
    std::shared_ptr<detail::tracer> traces = {};
  };

  /// Starts to listen. The error names the address and the port.
  [[nodiscard]] static result<std::unique_ptr<http_server>> start(const server_config& config,
                                                                  const dependencies& deps);

  /// The port on which the server listens, also if http.port is 0 (any free port).
  [[nodiscard]] virtual std::uint16_t port() const noexcept = 0;

  /// Takes over limits, tokens and the certificate. Open connections keep their certificate. The
  /// address, the port and the number of threads stay as they are.
  virtual void configure(const server_config& config) = 0;

  /// Rejects new work, and waits until all accepted work has its response or `until` is reached.
  virtual void drain(time_point until) = 0;

  /// Closes the port and waits up to `timeout` for the responses of handlers. Requests that have none
  /// by then get `stopping`. Returns when no handler runs any more. Further calls do nothing.
  virtual void stop(duration timeout) = 0;
};

/// Starts a server. A simulation has one without sockets in place of `http_server::start`.
using server_factory = std::function<result<std::unique_ptr<http_server>>(
    const server_config&, const http_server::dependencies&)>;

}  // namespace troupe::http
