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

constexpr std::array<drill_function, drill_names.size()> drill_functions{
    drill_cache,          drill_expiry,          drill_late_work,    drill_breakers,
    drill_failing_stage,  drill_poison,          drill_kill,         drill_overload,
    drill_bulkhead,       drill_rate_limits,     drill_reload,       drill_objectives,
    drill_http_requests,  drill_http_limits,     drill_stop,         drill_cache_history,
    drill_store,          drill_breaker_history, drill_deadlines,    drill_callers,
    drill_plans,          drill_flights,         drill_cache_counts, drill_warming,
    drill_breaker_window, drill_queues,          drill_rate_history, drill_http_routes,
    drill_http_settings,  drill_budgets,         drill_costs,        drill_trial_calls};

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

operations::operations(simulated_world& world, const scenario& scenario, std::uint64_t seed)
    : world_(world),
      scenario_(scenario),
      seed_(seed),
      visitors_(std::make_unique<visitors>(world, scenario, seed)) {}

operations::~operations() = default;

void operations::start_visitors() { visitors_->start(); }

void operations::stop_visitors() { visitors_->stop(); }

void operations::inspect_and_drill() {
  visitors_->evaluate();
  seeded_rng rng(seed_, "operator");
  const auto drilled = static_cast<std::uint32_t>(1 + rng.below(world_.nodes()));
  world_.clock().run_until(world_.clock().now() + rest_time);
  for (std::uint32_t node = 1; node <= world_.nodes(); ++node)
    play(inspect, {world_, node, rng, "pages_are_true"});
  for (const auto& name : scenario_.drills) {
    if (!world_.history().violations.empty())
      return;  // The node may not be as the next drill needs it.
    const auto index =
        static_cast<std::size_t>(std::ranges::find(drill_names, name) - drill_names.begin());
    play(drill_functions.at(index), {world_, drilled, rng, "drill_" + name});
    world_.clock().run_until(world_.clock().now() + rest_time);
  }
  if (scenario_.drills.empty() || !world_.history().violations.empty()) return;
  play(inspect, {world_, drilled, rng, "pages_are_true"});
}

}  // namespace troupe::chaos
