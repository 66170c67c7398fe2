#pragma once

// Tracing that can also export with the protocol `grpc`. Link troupe::tracing and troupe::grpc_client. It stands apart, so
// that tracing alone needs no library for HTTP/2.

#include <troupe/support/blocking_grpc.hpp>
#include <troupe/tracing.hpp>

#include <functional>
#include <string_view>

namespace troupe {
namespace detail {

/// Like `blocking_grpc_client::call`.
using grpc_sender =
    std::function<grpc_outcome(std::string_view method, std::string_view message, duration timeout,
                               const std::function<bool()>& should_stop)>;
using grpc_connector = grpc_sender (*)(const grpc_target& server);

[[nodiscard]] module_definition tracing_module_with(grpc_connector connect);

}  // namespace detail

/// List it in place of `tracing_module()`.
[[nodiscard]] inline module_definition tracing_module_with_grpc() {
  return detail::tracing_module_with([](const grpc_target& server) -> detail::grpc_sender {
    return std::bind_front(&blocking_grpc_client::call, blocking_grpc_client(server));
  });
}

}  // namespace troupe
