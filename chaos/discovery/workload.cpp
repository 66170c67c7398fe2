#include "chaos/discovery/workload.hpp"

#include "chaos/discovery/drills/operations.hpp"
#include "chaos/discovery/random_scenarios.hpp"
#include "chaos/discovery/simulator/simulated_discovery.hpp"
#include "chaos/discovery/world/discovery_invariants.hpp"
#include "chaos/engine/runner/node_options.hpp"
#include "chaos/engine/runner/simulate.hpp"

namespace troupe::chaos {

namespace {

std::map<std::string, std::string> retired_of_discovery() {
  const std::string use_mixed =
      "start from the scenario `partition_halves`, whose workload `mixed` has a cluster";
  std::map<std::string, std::string> steps{
      {"load.forwarded", "remove it; for calls between nodes, " + use_mixed},
      {"case forwarded", "remove it"},
      {"fault partition", use_mixed},
      {"kind link", use_mixed}};
  for (const std::string name :
       {"breaker_history", "breaker_window", "breakers",      "budgets",     "bulkhead",
        "cache",           "cache_counts",   "cache_history", "callers",     "costs",
        "deadlines",       "expiry",         "failing_stage", "flights",     "http_limits",
        "http_requests",   "http_routes",    "http_settings", "kill",        "late_work",
        "objectives",      "overload",       "plans",         "poison",      "queues",
        "rate_history",    "rate_limits",    "store",         "trial_calls", "warming"})
    steps["drill " + name] = "remove it from `drills`";
  return steps;
}

run_result simulate_discovery(const stage_setup& stages, const scenario& played,
                              const run_options& run) {
  const auto settings = simulated_node_options(played);
  simulated_discovery world(
      {.seed = run.seed, .nodes = played.nodes, .settings = settings, .stages = stages});
  operations load(world, played, run);
  return simulate_in(world, settings, load, played, run);
}

}  // namespace

workload_ptr discovery_workload(const stage_setup& stages) {
  return std::make_shared<const workload>(
      workload{.name = "discovery",
               .about = "Requests for protocol discovery, with a cache that the nodes can share.",
               .load_parameters = discovery_load::parameters(),
               .drills = operations::drill_names(),
               .retired = retired_of_discovery(),
               .simulate = std::bind_front(simulate_discovery, stages),
               .invariants = check_discovery,
               .draw_scenario = draw_discovery_scenario,
               .fault_targets = {"*/workers/*", "*/resilience/*", "*/grammar/*", "*/statistics/*",
                                 "*/router", "*/coordinators/*", "*/cache/*", "*/gateway/*",
                                 "*/entrance", "*"}});
}

}  // namespace troupe::chaos
