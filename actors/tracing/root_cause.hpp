#pragma once

#include <troupe/tracing.hpp>

#include "actors/tracing/trace_tree.hpp"

namespace troupe::tracing {

/// Ranks the services by the failures and delays that begin there. `traces` are in the order of their start.
///
/// Every system has some errors, so a service is a cause only if its trouble stands out: it is far more
/// frequent in one part of the time than in the rest (Kulldorff's scan statistic), or it hits a large part of
/// its requests. A queue, a rejection or an open breaker counts for the cause that its service calls, if any.
[[nodiscard]] root_cause find_root_cause(const trace_sequence& traces);

/// The same for one of them. The others tell what is usual.
[[nodiscard]] root_cause find_root_cause(const trace_tree& trace, const trace_sequence& all);

}  // namespace troupe::tracing
