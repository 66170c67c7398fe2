#pragma once

#include <troupe/support/text.hpp>
#include <troupe/support/trace_state.hpp>

#include <algorithm>
#include <string>

#include "runtime/http/http_rules.hpp"
#include "runtime/http/server_context.hpp"

// The steps that a request of HTTP/1.1 and a call of gRPC have in common.

namespace troupe::http {

[[nodiscard]] inline request_slots::limits limits_of(http_executor executor,
                                                     const http_section& settings) {
  // Handlers on the event loop have no queue in which requests could wait.
  if (executor == http_executor::event_loop) return {};
  // Bodies at handlers cannot give way, so they leave a quarter of the buffers to probes and responses.
  return {settings.client_requests, settings.max_requests, settings.buffer_bytes / 4 * 3};
}

/// Whether a body that has grown so gets `http.request_time` anew. A byte now and then must not be enough.
[[nodiscard]] constexpr bool is_upload_progress(std::uint64_t old_bytes, std::uint64_t new_bytes) {
  constexpr std::uint64_t step_bytes = 4096;
  return new_bytes / step_bytes > old_bytes / step_bytes;
}

/// Of two parents neither counts, since a proxy may have added either.
[[nodiscard]] inline trace_id parent_trace_of(const http_request& head) {
  const auto parent = head.header("traceparent");
  if (!parent) return {};
  const auto parents = std::ranges::count_if(head.headers, [](const auto& field) {
    return equal_ignoring_case(field.first, "traceparent");
  });
  return parents == 1 ? parse_traceparent(*parent) : trace_id{};
}

[[nodiscard]] inline std::string trace_state_of(const http_request& head) {
  std::string members;
  for (const auto& [name, value] : head.headers) {
    if (equal_ignoring_case(name, "tracestate")) members.append(value).append(",");
  }
  return tracing::clean_state(members);
}

/// Assigns the ids that the request has not brought.
[[nodiscard]] inline request_summary summary_of(const http_request& head,
                                                const std::string& address,
                                                const server_context& server) {
  log_context ids{parse_request_id(head.header("X-Request-Id").value_or("")),
                  parent_trace_of(head)};
  server.assign_ids(ids.request, ids.trace);
  return {.method = head.method,
          .path = head.path,
          .client = std::string(head.header(server.settings.client_header).value_or(address)),
          .ids = ids};
}

[[nodiscard]] inline client_id client_of(const request_summary& request) {
  return {std::max<std::uint64_t>(1, std::hash<std::string>{}(request.client))};
}

[[nodiscard]] inline bool has_spans(const http_route& route) {
  return route.is_traced && route.executor != http_executor::status &&
         route.executor != http_executor::metrics;
}

}  // namespace troupe::http
