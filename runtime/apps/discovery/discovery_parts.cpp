#include "runtime/apps/discovery/discovery_parts.hpp"

#include "runtime/apps/discovery/cache_branch.hpp"
#include "runtime/apps/discovery/compute_branch.hpp"
#include "runtime/apps/discovery/deadline_monitor.hpp"
#include "runtime/apps/discovery/gateway_branch.hpp"
#include "runtime/apps/discovery/resilience_branch.hpp"

namespace troupe::detail {

module_children discovery_children(const discovery_parts& parts) {
  module_children out;
  out.monitors.push_back(deadline_monitor_child(parts));
  if (parts.settings.cache.enabled) out.branches.push_back(cache_branch(parts));
  if (parts.settings.breaker.enabled) out.branches.push_back(resilience_branch(parts));
  out.branches.push_back(compute_branch(parts));
  out.branches.push_back(gateway_branch(parts));
  return out;
}

}  // namespace troupe::detail
