#include "chaos/discovery/simulator/simulated_discovery_node.hpp"

#include <algorithm>
#include <utility>

#include "chaos/discovery/simulator/compute_gate.hpp"
#include "chaos/discovery/world/discovery_invariants.hpp"

namespace troupe::chaos {

namespace {

// Returns "grammar" for "compute/grammar/workers/pool-1".
std::string stage_of(const std::string& path) {
  const auto begin = path.find('/') + 1;
  return path.substr(begin, path.find('/', begin) - begin);
}

}  // namespace

simulated_discovery_node::simulated_discovery_node(std::uint32_t number,
                                                   const simulated_environment& environment,
                                                   const discovery_models& models)
    : simulated_node(number, environment,
                     {.settings = models.options.settings,
                      .start_time = start_time,
                      .caller_waits = simulated_thread::caller_waits::end_at_once}),
      models_(models),
      breakers_(models.options.settings.breaker.open_time,
                models.options.settings.cache.late_time) {}

std::unique_ptr<detail::node_core> simulated_discovery_node::make_core(detail::tree_hooks hooks) {
  breakers_.reset();
  models_.stages.begin_counting(number());
  auto parts = node_parts();
  parts.boot = hooks.simulated ? hooks.simulated->boot : 0;
  parts.decorate = std::move(hooks.decorate);
  parts.on_lifecycle_event = std::move(hooks.on_lifecycle_event);
  return std::make_unique<detail::discovery_core>(settings(), parts, std::move(hooks.simulated));
}

detail::node_parts simulated_discovery_node::node_parts() {
  const auto& cache = models_.options.settings.cache;
  detail::node_parts parts;
  parts.stages = std::make_shared<const worker::stage_table>(models_.stages.table_of(number()));
  parts.model_version = 1;
  parts.breaker_changed = [this](stage_id stage,
                                 const resilience::circuit_breaker::change& change) {
    const std::string name(to_string(stage));
    breakers_.changed(name, change.to, environment().sim.now());
    record({.kind = event_record::event_kind::breaker,
            .path = "resilience/" + name,
            .text = std::string(to_string(change.to)),
            .orderly = true});
  };
  parts.load_changed = [this](bool overloaded) {
    record({.kind = event_record::event_kind::load,
            .path = "gateway/entrance",
            .text = overloaded ? "overloaded" : "at ease",
            .orderly = true});
  };
  if (cache.tier != "memory") {
    parts.connect_store = [this] { return models_.store.link(); };
  }
  if (!cache.warm_from.empty()) parts.warm_from = models_.warm_from_peer(number());
  return parts;
}

void simulated_discovery_node::on_log_line(log_level level, std::string_view event,
                                           std::span<const log_field> fields) {
  simulated_node::on_log_line(level, event, fields);
  if (event != "cache_warmed") return;
  record({.kind = event_record::event_kind::warmed,
          .path = "cache/warmer",
          .incarnation = std::stoull(std::ranges::find(fields, "kept", &log_field::key)->value),
          .orderly = true});
}

bool simulated_discovery_node::invalidate_cache() {
  if (!is_up()) return false;
  core().discovery().cache().invalidate(std::nullopt);
  record({.kind = event_record::event_kind::invalidated, .orderly = true});
  return true;
}

bool simulated_discovery_node::order_breakers(breaker_order order) {
  if (!is_up()) return false;
  for (const auto& breaker : core().discovery().directory().breakers()) {
    if (breaker.actor) caf::anon_send(breaker.actor, order);
  }
  return true;
}

simulated_node::actor_role simulated_discovery_node::role_of(const std::string& path,
                                                             const caf::actor& spawned) {
  if (const auto kind = kind_of(path); kind != actor_kind::worker) return {kind};
  const auto gate = std::make_shared<compute_gate>(environment().sim,
                                                   caf::actor_cast<caf::strong_actor_ptr>(spawned));
  gate->on_computed = [this, stage = stage_of(path)](time_point deadline) {
    check_stage_start(stage, deadline);
  };
  return {actor_kind::worker, gate};
}

// Called when a stage has computed, by its handler that is still running.
void simulated_discovery_node::check_stage_start(const std::string& stage, time_point deadline) {
  const auto& sim = environment().sim;
  auto& history = environment().run.history();
  // What the node's clock showed when the handler began.
  const auto node_begin = clock().at(sim.now()) - sim.computed();
  if (node_begin >= deadline) ++history.breaches[no_work_past_deadline];
  if (breakers_.forbids(stage, sim.now() - sim.computed(), deadline, clock())) {
    ++history.breaches[open_breaker_is_left_alone];
  }
}

}  // namespace troupe::chaos
