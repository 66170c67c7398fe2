#include "chaos/discovery/workload.hpp"

#include "chaos/discovery/drills/operations.hpp"
#include "chaos/discovery/random_scenarios.hpp"
#include "chaos/discovery/simulator/simulated_discovery.hpp"
#include "chaos/discovery/world/discovery_invariants.hpp"
#include "chaos/engine/runner/node_options.hpp"
#include "chaos/engine/runner/simulate.hpp"

namespace troupe::chaos {

namespace {

std::string check_forwarding(const scenario& checked) {
  const bool lacks_peer = discovery_load(checked.load).forwarded > 0 && checked.nodes < 2;
  return lacks_peer ? "load.forwarded needs a second node" : "";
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
  return std::make_shared<const workload>(workload{
      .name = "discovery",
      .about = "Requests for protocol discovery, with a cache and links between the nodes.",
      .load_parameters = discovery_load::parameters(),
      .drills = operations::drill_names(),
      .check = check_forwarding,
      .simulate = std::bind_front(simulate_discovery, stages),
      .invariants = check_discovery,
      .draw_scenario = draw_discovery_scenario,
      .fault_targets = {"*/workers/*", "*/resilience/*", "*/grammar/*", "*/statistics/*",
                        "*/router", "*/coordinators/*", "*/cache/*", "*/gateway/*", "*/entrance",
                        "*"}});
}

}  // namespace troupe::chaos
