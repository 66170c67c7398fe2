#include "runtime/apps/discovery/deadline_monitor.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/configured_children.hpp>

#include <memory>
#include <utility>

#include "actors/apps/discovery/deadlines/sla_monitor_actor.hpp"

namespace troupe::detail {

supervised_child deadline_monitor_child(const discovery_parts& parts) {
  auto metrics = std::make_shared<deadlines::sla_metrics>(parts.node_metrics->registry());
  const deadlines::compliance_window::options rules{parts.settings.sla.window, 60,
                                                    parts.settings.sla.objective};
  auto child = leaf_child(parts, "deadlines", [parts, metrics, rules](spawn_context& context) {
    auto window = context.heir.get<deadlines::compliance_window>(rules);
    auto changed = [met =
                        parts.objective_met](const deadlines::compliance_window::reading& reading) {
      met->store(reading.met);
    };
    return spawn_worker<actor_base<deadlines::sla_monitor_state>>(
        context, placement::pool,
        deadlines::sla_monitor_state::dependencies{.window = std::move(window),
                                                   .metrics = metrics,
                                                   .on_change = changed,
                                                   .time = context.environment->time});
  });
  child.publish = [directory = parts.directory](const caf::actor& handle) {
    directory->set(sla_route{caf::actor_cast<sla_monitor_actor>(handle)});
  };
  return child;
}

}  // namespace troupe::detail
