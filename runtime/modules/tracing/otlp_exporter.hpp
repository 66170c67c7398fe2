#pragma once

#include <troupe/support/blocking_grpc.hpp>
#include <troupe/support/blocking_http.hpp>

#include <functional>
#include <span>
#include <string>

#include "runtime/modules/tracing/tracing_setup.hpp"

namespace troupe::tracing {

/// Posts batches to a collector, over one connection that it keeps. For one thread at a time.
class otlp_exporter {
 public:
  struct outcome {
    export_response response;
    std::string problem;  // for people, and without secrets; empty after a whole success
  };

  /// `should_stop` is asked about once a second, and ends the request that is under way.
  otlp_exporter(exporter_setup setup, std::function<bool()> should_stop)
      : setup_(std::move(setup)), should_stop_(std::move(should_stop)) {}

  /// Blocks for the timeout of the setup at most, if that has one.
  [[nodiscard]] outcome send(std::span<const span> batch);
  [[nodiscard]] bool has_given_up() const { return should_stop_(); }

 private:
  [[nodiscard]] outcome send_by_grpc(const std::string& message);

  const exporter_setup setup_;
  const std::function<bool()> should_stop_;
  http::blocking_client connection_;
  detail::grpc_sender grpc_connection_;  // from the first batch on
};

/// Says with a status of HTTP whether OTLP/gRPC wants the batch to be sent again.
[[nodiscard]] export_response export_response_of(const grpc_outcome& outcome);

}  // namespace troupe::tracing
