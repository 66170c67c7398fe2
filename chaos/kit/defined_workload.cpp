#include "chaos/kit/defined_workload.hpp"

#include <stdexcept>
#include <string>
#include <utility>

#include "chaos/engine/runner/node_options.hpp"
#include "chaos/engine/runner/simulate.hpp"
#include "chaos/engine/swarm/swarm.hpp"
#include "chaos/engine/verdict/supervision_rules.hpp"
#include "chaos/kit/random_faults.hpp"
#include "chaos/kit/service_world.hpp"
#include "runtime/config/keys.hpp"

namespace troupe::chaos {

namespace {

class defined_run final : public workload_run {
 public:
  defined_run(const workload_definition& definition, troupe::simulation& world,
              const scenario& played, const run_options& run)
      : definition_(definition), world_(world), played_(played), run_(run) {}

  void install() override {
    for (std::uint32_t number = 1; number <= played_.nodes; ++number) {
      plan_.nodes.push_back(std::string("n").append(std::to_string(number)));
      world_.node(plan_.nodes.back(), definition_.modules);
    }
    definition_.install(world_, plan_);
  }
  void start_load() override {
    detail::world_of(world_).begin_load(played_.before + played_.during + played_.after,
                                        run_.last_request);
  }
  void stop_load() override { detail::world_of(world_).end_load(); }
  void measure(run_measurements& /*measurements*/) override {
    auto& world = detail::world_of(world_);
    // Each check of a run without requests would pass.
    if (world.history().requests.empty()) world.violate("the workload sends requests");
    world.check_rules();
  }

  void drill() override {
    auto& world = detail::world_of(world_);
    const auto& node = plan_.nodes[seeded_rng(run_.seed, "operator").below(plan_.nodes.size())];
    for (const auto& name : played_.drills) {
      world.blame("drill_" + name);
      try {
        definition_.drills.at(name)(world_, node);
      } catch (const std::exception& problem) {
        world.violate(node + ": " + problem.what());
      }
    }
  }

 private:
  const workload_definition& definition_;
  troupe::simulation& world_;
  const scenario& played_;
  const run_options& run_;
  workload_plan plan_{.nodes = {}, .rate = played_.load.rate, .deadline = played_.load.deadline};
};

run_result simulate_definition(const workload_definition& definition, const scenario& played,
                               const run_options& run) {
  const auto settings = simulated_node_options(played);
  troupe::simulation world({.seed = run.seed, .settings = settings});
  defined_run load(definition, world, played, run);
  auto& implementation = detail::world_of(world);
  return simulate_in(implementation, settings, load, played, run);
}

// A service that has given up pauses for up to 10 s, after a node has been down for up to 5 s.
void draw_faults_and_drills(scenario& out, std::uint64_t seed) {
  using std::chrono::seconds;
  seeded_rng random(seed, "swarm");
  out.nodes = static_cast<std::uint32_t>(1 + random.below(3));
  out.load.rate = 30.0 * out.nodes;
  out.load.deadline = seconds(1);
  out.before = seconds(3);
  out.during = seconds(6);
  out.after = seconds(20);
  out.recovery = seconds(16);
  out.steady = {.good = 0.9, .p99 = out.load.deadline};
  for (const auto& name : out.workload->drills) {
    if (random.chance(0.5)) out.drills.push_back(name);
  }
  add_random_faults(out, service_paths, random);
}

}  // namespace

workload_ptr make_workload(const workload_definition& definition) {
  if (!is_plain_name(definition.name) || !definition.install) {
    throw std::invalid_argument("the workload '" + definition.name +
                                "' needs `install`, and a name of 1 to 64 of a-z, 0-9 and _");
  }
  workload out{.name = definition.name,
               .about = definition.about,
               .modules = definition.modules,
               .simulate = std::bind_front(simulate_definition, definition),
               .invariants =
                   [](const run_history& history, const run_measurements& measurements,
                      violation_list& violations) {
                     check_supervision(history, measurements.settings, {}, violations);
                   },
               .draw_scenario = draw_faults_and_drills,
               .fault_targets = {service_paths.begin(), service_paths.end()}};
  for (const auto& [name, play] : definition.drills) out.drills.push_back(name);
  return std::make_shared<const workload>(std::move(out));
}

}  // namespace troupe::chaos
