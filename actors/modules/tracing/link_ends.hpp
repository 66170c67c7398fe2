#pragma once

#include "actors/modules/tracing/changes.hpp"

namespace troupe::tracing {

/// Whether the change of a link belongs to its caller. That is so if the caller's other links and its own work have
/// changed with it, more than those of the callee.
[[nodiscard]] bool belongs_to_caller(const change& link, const visit_log& log);

}  // namespace troupe::tracing
