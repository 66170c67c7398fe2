#pragma once

#include <map>
#include <string>

#include <troupe/options.hpp>
#include "runtime/telemetry/metrics.hpp"

namespace troupe::chaos {

/// By how much the retries and hedges of a node exceed their budget, at the router where this is
/// worst. 0 if all routers keep it. `elapsed` is the time in which the node got requests.
[[nodiscard]] double attempts_beyond_budget(const telemetry::metrics& metrics,
                                            const retry_section& budget, duration elapsed);

/// Adds the answers that the metrics of a node count: see `discovery_nodes::answer_counts`.
void add_answers(const telemetry::metrics& metrics, std::map<std::string, double>& counts);

}  // namespace troupe::chaos
