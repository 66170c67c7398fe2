#pragma once

#include <troupe/cluster.hpp>
#include <troupe/discovery.hpp>
#include <troupe/http.hpp>
#include <troupe/support/text.hpp>

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/apps/discovery/wire/discover_body.hpp"

namespace troupe::chaos {

/// What happens to one request. The order of events at the same time is not compared.
class request_events {
 public:
  void add(time_point time, std::string_view text) {
    events_.insert(concat({std::to_string(time.time_since_epoch().count()), " ", text}));
  }
  void add_call(time_point time, const call_options& calls, time_point deadline,
                const log_context& ids);
  void add_group(time_point time, std::string_view member, const discovery_request& request);
  void add_response(time_point time, const http_response& response);

  /// Throws std::runtime_error with the first event that only one of the two has.
  void compare_with(const request_events& expected) const;

 private:
  std::multiset<std::string> events_;
};

/// What the discovery of a member does with one traffic group.
struct scripted_group {
  duration cost{0};
  discovery_outcome outcome;
};

/// One request of a client to the member "a", and all that a history has chosen for it.
struct planned_discovery {
  static constexpr std::size_t max_groups = 70;

  options settings;
  wire::discover_body body;
  http_request request;
  bool has_details = false;
  bool is_in_cluster = false;
  bool is_partitioned = false;
  duration thread_delay{0};              // until a thread of the HTTP server continues the request
  std::optional<time_point> leave_time;  // of the client
  // After this delay, the call between the members fails with this code, or reaches the member "b".
  duration call_delay{0};
  errc call_error = errc::none;
  std::vector<scripted_group> local_groups;
  std::vector<scripted_group> remote_groups;
};

/// Predicts a request whose handler begins at `now`, from docs/reference/http.md and docs/guides/cluster.md.
[[nodiscard]] request_events predict_discovery(const planned_discovery& plan, time_point now);

}  // namespace troupe::chaos
