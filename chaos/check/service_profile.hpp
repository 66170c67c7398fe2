#pragma once

#include "chaos/kit/node_agent.hpp"

namespace troupe::chaos {

/// Requests a second that one thread can send in time, each on a new connection.
inline constexpr double max_offered_rate = 1500;

/// The target of a fault that stands for `preferred_worker`, which may be another one at each start.
inline constexpr const char* preferred_target = "*/preferred-worker";

/// What a service does without faults. Times are in seconds.
struct service_profile {
  std::string route = {};
  bool takes_deadline = true;
  std::uint32_t nodes = 1;
  std::size_t samples = 0;  // so many of the first ones were tried
  std::string branch =
      {};  // of the first service that a request reaches: "services/model". Empty if there is none.
  reported_service options = {};
  double start_time = 0;
  double capacity =
      0;  // requests a second of all nodes; above `max_offered_rate` only a lower bound
  double latency = 0;               // the 90th percentile, with one request for each worker
  double max_deadline = 0;          // that a caller can have
  double deadline = 0;              // of the callers in the standard faults
  bool is_deadline_stated = false;  // by the user
  bool has_read = false;            // see `checked_program::read`

  [[nodiscard]] std::uint32_t all_workers() const { return nodes * options.workers; }
};

}  // namespace troupe::chaos
