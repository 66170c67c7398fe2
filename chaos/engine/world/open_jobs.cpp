#include "chaos/engine/world/open_jobs.hpp"

#include <algorithm>

namespace troupe::chaos {

// Reads only these two metrics. Collecting all of them every second would cost more than the
// simulation itself.
void add_jobs(const telemetry::metrics& metrics, open_jobs& jobs) {
  metrics.visit_samples("troupe_router_in_flight",
                        [&](const auto&, double value) { jobs.in_flight += value; });
  metrics.visit_samples("troupe_router_waiting", [&](const auto& labels, double value) {
    jobs.waiting += value;
    auto& max_queue = jobs.max_queues[labels.empty() ? std::string() : labels.front().value];
    max_queue = std::max(max_queue, value);
  });
}

}  // namespace troupe::chaos
