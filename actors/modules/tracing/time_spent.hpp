#pragma once

#include <troupe/tracing.hpp>

#include "actors/modules/tracing/visits.hpp"

// What an answer can say without a cause.

namespace troupe::tracing {

/// The five services, queues and links that requests wait for most.
[[nodiscard]] std::vector<time_spent> largest_times(const visit_log& log);

/// Sets `baseline_traces` and `comparison`.
void describe_baseline(const visit_log& log, root_cause& out);

}  // namespace troupe::tracing
