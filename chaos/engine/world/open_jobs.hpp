#pragma once

#include <map>
#include <string>

#include "runtime/telemetry/metrics.hpp"

namespace troupe::chaos {

/// Jobs in the routers of running nodes.
struct open_jobs {
  double waiting = 0;
  double in_flight = 0;
  std::map<std::string, double> max_queues = {};  // most waiting jobs in one node, by router
  bool known = true;                              // false if a node did not report its jobs
};

/// Adds the jobs in the routers of one node.
void add_jobs(const telemetry::metrics& metrics, open_jobs& jobs);

}  // namespace troupe::chaos
