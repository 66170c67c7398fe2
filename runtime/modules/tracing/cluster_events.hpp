#pragma once

#include <troupe/module.hpp>

#include <map>

#include "actors/modules/tracing/root_cause.hpp"
#include "messages/tracing/otlp.pb.h"

namespace troupe::tracing {

/// The service by which members ask each other.
inline constexpr const char* traces_service = "traces";

using changes_by_member = std::map<std::string, otlp::Changes>;

/// Of this node, whose process has begun at `started`. Only members with a service know of its rollout.
[[nodiscard]] otlp::Changes changes_of(const module_context& node, time_point started);

/// The restarts and rollouts of this last time, and the members that are down now. A suspect member counts if it is also
/// among those that have not responded to the query.
[[nodiscard]] std::vector<cluster_event> cluster_events_of(const module_context& node,
                                                           duration last,
                                                           const changes_by_member& reports,
                                                           const std::vector<std::string>& missing);

}  // namespace troupe::tracing
