#pragma once

#include <troupe/http.hpp>

#include <map>
#include <string>
#include <utility>

#include "runtime/telemetry/metrics.hpp"

namespace troupe::http {

/// The metrics of the HTTP server. `define` is thread-safe; the rest is for one event loop.
/// Each loop has a copy, and all copies count in the same series.
class http_metrics {
 public:
  explicit http_metrics(telemetry::metrics& metrics)
      : connections(metrics.gauge("troupe_http_connections", "Open HTTP connections")),
        max_connections(
            metrics.gauge("troupe_http_max_connections", "The limit of open HTTP connections")),
        buffered_bytes(metrics.gauge("troupe_http_buffered_bytes",
                                     "Bytes of requests and responses in memory")),
        timeouts(dropped(metrics, "timeout")),
        evictions(dropped(metrics, "evicted")),
        failed_handshakes(dropped(metrics, "tls")),
        metrics_(metrics) {}

  /// Creates the series on which alerts depend. Prometheus does not see the first increase of a
  /// series that did not exist before.
  void define(const http_route& route) const {
    static_cast<void>(responses_of(route.name, 200));
    if (route.executor != http_executor::work) return;
    for (const int status : {429, 500, 503, 504})
      static_cast<void>(responses_of(route.name, status));
    static_cast<void>(seconds_of(route.name));
  }

  /// `route` is null for a request that has none.
  void count_response(const http_route* route, int status, duration elapsed) {
    auto& [responses, seconds] = series_[{route, status}];
    if (responses == nullptr) {
      responses = &responses_of(route == nullptr ? "other" : route->name, status);
      if (route != nullptr && route->executor == http_executor::work)
        seconds = &seconds_of(route->name);
    }
    responses->Increment();
    if (seconds != nullptr) seconds->Observe(std::chrono::duration<double>(elapsed).count());
  }

  prometheus::Gauge& connections;
  prometheus::Gauge& max_connections;
  prometheus::Gauge& buffered_bytes;
  prometheus::Counter& timeouts;
  prometheus::Counter& evictions;
  prometheus::Counter& failed_handshakes;

 private:
  struct series {
    prometheus::Counter* responses = nullptr;
    prometheus::Histogram* seconds = nullptr;
  };

  static prometheus::Counter& dropped(telemetry::metrics& metrics, const char* reason) {
    return metrics.counter("troupe_http_dropped_connections_total",
                           "Connections that the server has ended early", {{"reason", reason}});
  }
  [[nodiscard]] prometheus::Counter& responses_of(const std::string& endpoint, int status) const {
    return metrics_.counter("troupe_http_requests_total", "Requests answered over HTTP",
                            {{"endpoint", endpoint}, {"status", std::to_string(status)}});
  }
  [[nodiscard]] prometheus::Histogram& seconds_of(const std::string& endpoint) const {
    const std::vector<double> bounds{0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 2, 10};
    return prometheus::BuildHistogram()
        .Name("troupe_http_request_seconds")
        .Help("Time from the first byte of a request until its response is ready")
        .Register(metrics_.registry())
        .Add({{"endpoint", endpoint}}, bounds);
  }

  telemetry::metrics& metrics_;
  std::map<std::pair<const http_route*, int>, series> series_;  // routes are never removed
};

}  // namespace troupe::http
