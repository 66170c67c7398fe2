#include "runtime/apps/discovery/resilience_branch.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/configured_children.hpp>

#include <memory>
#include <string>
#include <utility>

#include "actors/breaker/circuit_breaker_actor.hpp"

namespace troupe::detail {

namespace {

/// The state that each incarnation of a breaker's actor passes on to the next.
struct breaker_heir {
  explicit breaker_heir(const resilience::circuit_breaker::options& limits) : breaker(limits) {}

  resilience::circuit_breaker breaker;
  resilience::circuit_breaker_state::holders permit_holders;
};

supervised_child breaker_child(const discovery_parts& parts, stage_id stage) {
  const std::string name(to_string(stage));
  auto metrics =
      std::make_shared<resilience::circuit_breaker_metrics>(parts.node_metrics->registry(), name);
  const auto& section = parts.settings.breaker;
  resilience::circuit_breaker::options rules;
  rules.window.calls = section.calls;
  rules.minimum_calls = section.minimum_calls;
  rules.failure_threshold = section.failure_threshold;
  rules.slow_threshold = section.slow_threshold;
  rules.slow_call = section.slow_call;
  rules.silent_calls = section.silent_calls;
  rules.open_time = section.open_time;
  rules.probes = section.probes;
  rules.adaptive = section.adaptive;
  const auto changed = [log = parts.log, name, stage, notify = parts.breaker_changed](
                           const resilience::circuit_breaker::change& change) {
    if (notify) notify(stage, change);
    resilience::log_change(log, name, change);
  };
  auto child = leaf_child(parts, name, [metrics, rules, stage, changed](spawn_context& context) {
    auto heir = context.heir.get<breaker_heir>(rules);
    using state = resilience::circuit_breaker_state;
    return spawn_worker<actor_base<state>>(
        context, placement::pool,
        state::dependencies{
            .stage = stage,
            .breaker = std::shared_ptr<resilience::circuit_breaker>(heir, &heir->breaker),
            .permit_holders = std::shared_ptr<state::holders>(heir, &heir->permit_holders),
            .metrics = metrics,
            .on_change = changed,
            .time = context.environment->time});
  });
  child.publish = [directory = parts.directory, stage](const caf::actor& handle) {
    directory->set(breaker_route{stage, caf::actor_cast<breaker_actor>(handle)});
  };
  return child;
}

}  // namespace

supervised_child resilience_branch(const discovery_parts& parts) {
  supervisor_plan plan{leaf_rules(parts, strategy::one_for_one), {}, {}};
  for (const auto stage : all_stages) plan.children.push_back(breaker_child(parts, stage));
  return supervisor_child("resilience", std::move(plan));
}

}  // namespace troupe::detail
