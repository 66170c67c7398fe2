#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "chaos/discovery/drills/added_routes.hpp"
#include "chaos/discovery/drills/drills.hpp"

namespace troupe::chaos {

/// Checks what runtime/include/troupe/http.hpp and docs/reference/http.md promise to a program that adds routes.
/// The checks of requests are in route_request_checks.cpp, those of departures, time limits and stops in
/// route_connection_checks.cpp, and the others in route_drill.cpp.
class route_drill {
 public:
  explicit route_drill(node_session& node) : node_(node), routes_(node), log_(node) {}

  void play();

 private:
  static constexpr duration tick_time = 100ms;  // The server looks at its time limits this often.
  static constexpr duration handler_time = 300ms;
  static constexpr duration request_time = 500ms;
  static constexpr duration idle_time = 700ms;

  /// The phase in which a client or a handler stops making progress.
  enum class stall { idle, reading, handling, extended, writing, reused, pipelined, lingering };

  void expect_outcome(const socket_ptr& socket, std::string_view expected,
                      std::string_view subject) {
    node_.expect_equal(routes_.outcome_of(socket), expected, concat({"the outcome of ", subject}));
  }

  http_reply exchange(const http_response& response, const std::string& headers = "");
  void check_definitions();
  [[nodiscard]] std::string random_bytes(std::uint64_t max_size);
  [[nodiscard]] static std::string percent_encoded(const std::string& text);
  [[nodiscard]] std::string in_random_chunks(std::string_view body);
  void check_pipeline();
  void check_parameters();
  void check_traces();
  void check_rejected_heads();
  void check_framing();
  void check_responses();
  void check_failing_handlers();
  void check_compression();
  void check_departures();

  time_point advance_to(stall stalled_phase, const socket_ptr& socket, const std::string& line,
                        std::optional<held_request>& held);

  void check_time_limits();
  void check_stop();

  node_session& node_;
  added_routes routes_;
  log_watch log_;
  const std::string work_ = routes_.add(routes_.new_route());
};

/// Parts of a request that the server has to ignore, or has to take exactly as they are.
void check_http_inputs(node_session& node);
/// Requests that arrive slowly or behind others, and what their responses consist of.
void check_http_transfers(node_session& node);

}  // namespace troupe::chaos
