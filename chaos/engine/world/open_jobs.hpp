#pragma once

#include "runtime/telemetry/metrics.hpp"

namespace troupe::chaos {

/// Jobs in the routers of running nodes.
struct open_jobs {
  double waiting = 0;
  double in_flight = 0;
  double max_stage_queue = 0;  // waiting jobs of one router
  double max_coordinator_queue = 0;
  bool known = true;  // false if a node did not report its jobs
};

/// Adds the jobs in the routers of one node.
void add_jobs(const telemetry::metrics& metrics, open_jobs& jobs);

}  // namespace troupe::chaos
