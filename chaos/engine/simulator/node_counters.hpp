#pragma once

#include <map>
#include <string>

#include "runtime/telemetry/metrics.hpp"

namespace troupe::chaos {

/// Adds all counters of a node: see `run_result::counters`.
void add_counters(const telemetry::metrics& metrics, std::map<std::string, double>& counters);

/// The probes of a node's breakers whose outcome was never reported.
[[nodiscard]] double count_lost_probes(const telemetry::metrics& metrics);

}  // namespace troupe::chaos
