#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>

#include "messages/span.hpp"
#include "runtime/http/responses.hpp"
#include "runtime/http/server_context.hpp"
#include "runtime/http/stream_heartbeat.hpp"

namespace troupe::http {

/// What the server decides and records about a request for a route, from its first byte until its response.
/// HTTP/1.1 and HTTP/2 both use it, so they have the same guards, limits, metrics, log lines and spans.
///
/// The order is `identify`, `check_head`, `admit`, `release_slot` and `record`. A rejection skips to `record`.
class route_request {
 public:
  route_request(server_context& server, time_point began) : server_(server), began_(began) {}

  /// Names the client, and assigns the ids. The head may be incomplete.
  void identify(const http_request& head, const std::string& address);
  /// Finds the route. This and the next two return the rejection, if there is one.
  [[nodiscard]] std::optional<http_response> check_head(const http_request& head, bool has_body);
  /// For a request that turns out to have a body.
  [[nodiscard]] std::optional<http_response> check_body() const;
  /// Takes a slot, and completes the request for its handler. `is_kept` says that its connection has had others.
  [[nodiscard]] std::optional<http_response> admit(http_request& request, bool is_kept,
                                                   time_point now);
  void release_slot(std::uint64_t body_bytes) const;
  void record(int status, time_point now);

  /// The response in the form that the clients of the route expect, if that is another one.
  [[nodiscard]] std::optional<http_response> reworded(const http_response& response) const;
  [[nodiscard]] response_context context(bool keeps_alive,
                                         body_framing framing = body_framing::length) const;

  void expire_at(time_point deadline) { deadline_ = deadline; }
  void cancel() { stop_.request_stop(); }
  void report_overload() const {
    if (route_ && route_->on_overload) route_->on_overload();
  }

  [[nodiscard]] bool is_identified() const noexcept { return summary_.has_value(); }
  [[nodiscard]] bool is_cancelled() const noexcept { return stop_.stop_requested(); }
  [[nodiscard]] bool wants_body() const { return summary_->method != "HEAD"; }
  [[nodiscard]] const route_ptr& route() const noexcept { return route_; }
  /// The route to execute after `admit`.
  [[nodiscard]] const route_ptr& handling_route() const noexcept {
    return decompressing_ ? decompressing_ : route_;
  }
  [[nodiscard]] stream_heartbeat& heartbeat() noexcept { return heartbeat_; }
  /// When the server has to act for a request that is at its handler.
  [[nodiscard]] time_point next_time() const { return std::min(deadline_, heartbeat_.due()); }
  /// Of its handler.
  [[nodiscard]] time_point deadline() const noexcept { return deadline_; }

 private:
  void begin_span(const http_request& head);
  void end_span(int status, time_point now);

  server_context& server_;
  time_point began_;
  std::optional<request_summary> summary_;
  route_ptr route_;
  route_ptr decompressing_;  // null unless the body is compressed
  stream_heartbeat heartbeat_;
  client_id client_ = {};
  call_attributes attributes_;
  time_point deadline_;
  std::stop_source stop_{std::nostopstate};
  std::string trace_state_;
  std::optional<tracing::span> span_;
  access_policy::decision access_;  // without its rejection and its user
};

}  // namespace troupe::http
