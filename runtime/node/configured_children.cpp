#include <troupe/module/configured_children.hpp>

#include <memory>
#include <utility>

#include "runtime/node/node_metrics.hpp"

namespace troupe {

supervisor_spec leaf_rules(const module_parts& parts, strategy restart_strategy) {
  const auto& rules = parts.settings.supervision;
  return {.restart_strategy = restart_strategy,
          .max_restarts = rules.max_restarts,
          .period = rules.period,
          .shutdown_on = {}};
}

supervisor_spec root_rules(const module_parts& parts, strategy restart_strategy) {
  const auto& rules = parts.settings.supervision;
  return {.restart_strategy = restart_strategy,
          .max_restarts = rules.root_max_restarts,
          .period = rules.period,
          .shutdown_on = {}};
}

supervised_child leaf_child(const module_parts& parts, std::string id,
                            supervision::spawn_function spawn, placement runs_on) {
  const auto& rules = parts.settings.supervision;
  supervised_child child;
  child.spec.id = std::move(id);
  child.spec.shutdown_time = rules.shutdown_time;
  child.spec.restart_backoff.base = rules.backoff_base;
  child.spec.restart_backoff.max = rules.backoff_max;
  child.spawn = std::move(spawn);
  child.runs_on = runs_on;
  return child;
}

routing::router_setup observed_router(const module_parts& parts, const std::string& name,
                                      const routing::routing_options& rules) {
  routing::router_setup out;
  out.rules = rules;
  out.spans = {parts.traces, name};
  out.metrics = std::make_shared<routing::router_metrics>();
  detail::define_router_metrics(*parts.node_metrics, name, out.metrics);
  out.on_poisoned = [log = parts.log](const dead_letter& letter) {
    log.warn("request_poisoned",
             {{"worker", letter.path},
              {"reason", letter.reason},
              {"deaths", std::to_string(letter.kills)}},
             {letter.id, {}});
  };
  return out;
}

routing::router_setup for_incarnation(routing::router_setup setup,
                                      const supervision::spawn_context& context) {
  setup.time = context.environment->time;
  setup.seed = context.seed;
  return setup;
}

}  // namespace troupe
