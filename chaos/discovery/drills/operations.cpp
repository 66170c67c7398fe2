#include "chaos/discovery/drills/operations.hpp"

#include <algorithm>
#include <array>

#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/drills/visitors.hpp"

namespace troupe::chaos {

namespace {

// Objectives report when their slice of 10 s has ended, and an overloaded node recovers sooner.
constexpr duration rest_time = std::chrono::seconds(11);

using drill_function = void (*)(node_session&);

struct named_drill {
  std::string_view name;
  drill_function play;
};

// The order defines what a seed of the swarm means.
constexpr auto all_drills = std::to_array<named_drill>({
    {"cache", drill_cache},
    {"expiry", drill_expiry},
    {"late_work", drill_late_work},
    {"breakers", drill_breakers},
    {"failing_stage", drill_failing_stage},
    {"poison", drill_poison},
    {"kill", drill_kill},
    {"overload", drill_overload},
    {"bulkhead", drill_bulkhead},
    {"rate_limits", drill_rate_limits},
    {"reload", drill_reload},
    {"objectives", drill_objectives},
    {"http_requests", drill_http_requests},
    {"http_limits", drill_http_limits},
    {"stop", drill_stop},
    {"cache_history", drill_cache_history},
    {"store", drill_store},
    {"breaker_history", drill_breaker_history},
    {"deadlines", drill_deadlines},
    {"callers", drill_callers},
    {"plans", drill_plans},
    {"flights", drill_flights},
    {"cache_counts", drill_cache_counts},
    {"warming", drill_warming},
    {"breaker_window", drill_breaker_window},
    {"queues", drill_queues},
    {"rate_history", drill_rate_history},
    {"http_routes", drill_http_routes},
    {"http_settings", drill_http_settings},
    {"budgets", drill_budgets},
    {"costs", drill_costs},
    {"trial_calls", drill_trial_calls},
});

void play(drill_function drill, node_session&& node) {
  try {
    node.expect(node.node().is_up(), "the node is up");
    drill(node);
  } catch (const std::exception& problem) {  // also a page that is not as it is documented
    node.world().history().violations.push_back(
        {node.invariant(), concat({"n", std::to_string(node.number()), ": ", problem.what()})});
  }
}

}  // namespace

operations::operations(simulated_discovery& world, const scenario& scenario,
                       const run_options& options)
    : clients(world, world, scenario, options),
      world_(world),
      scenario_(scenario),
      seed_(options.seed),
      visitors_(std::make_unique<visitors>(world, scenario, options.seed)) {}

operations::~operations() = default;

std::vector<std::string> operations::drill_names() {
  std::vector<std::string> out;
  for (const auto& known : all_drills) out.emplace_back(known.name);
  return out;
}

void operations::start_load() {
  clients::start_load();
  visitors_->start();
}

void operations::stop_load() {
  clients::stop_load();
  visitors_->stop();
}

void operations::drill() {
  visitors_->evaluate();
  seeded_rng rng(seed_, "operator");
  const auto drilled = static_cast<std::uint32_t>(1 + rng.below(world_.nodes()));
  world_.clock().run_until(world_.clock().now() + rest_time);
  for (std::uint32_t node = 1; node <= world_.nodes(); ++node)
    play(inspect, {world_, node, rng, "pages_are_true"});
  for (const auto& name : scenario_.drills) {
    if (!world_.history().violations.empty())
      return;  // The node may not be as the next drill needs it.
    play(std::ranges::find(all_drills, name, &named_drill::name)->play,
         {world_, drilled, rng, "drill_" + name});
    world_.clock().run_until(world_.clock().now() + rest_time);
  }
  if (scenario_.drills.empty() || !world_.history().violations.empty()) return;
  play(inspect, {world_, drilled, rng, "pages_are_true"});
}

}  // namespace troupe::chaos
