#include "chaos/kit/defined_workload.hpp"

#include <stdexcept>
#include <string>
#include <utility>

#include "chaos/engine/runner/node_options.hpp"
#include "chaos/engine/runner/simulate.hpp"
#include "chaos/engine/swarm/swarm.hpp"
#include "chaos/engine/verdict/supervision_rules.hpp"
#include "chaos/kit/http_clients.hpp"
#include "chaos/kit/live_run.hpp"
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
    for (const auto& name : plan_.nodes) world_.node(name, definition_.modules);
    if (definition_.install) definition_.install(world_, plan_);
    if (definition_.clients || detail::world_of(world_).watch() != nullptr)
      clients_.await_members(definition_, plan_);
    if (definition_.clients) definition_.clients(clients_, plan_);
  }
  void start_load() override {
    if (rule_watch* watch = detail::world_of(world_).watch()) watch->add_faults(played_.faults);
    detail::world_of(world_).begin_load(plan_.time, run_.last_request);
    clients_.start(plan_.time, run_.last_request);
    clients_.watch_readiness(played_);
  }
  void stop_load() override {
    clients_.stop();
    detail::world_of(world_).end_load();
  }
  void measure(run_measurements& /*measurements*/) override {
    auto& world = detail::world_of(world_);
    world.check_rules();
    clients_.check_rules();
  }

  void drill() override {
    auto& world = detail::world_of(world_);
    const auto& node = drilled_node(plan_, run_.seed);
    for (const auto& name : played_.drills) {
      if (definition_.client_drills.contains(name)) {
        clients_.drill(name, definition_.client_drills.at(name), node);
        continue;
      }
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
  const workload_plan plan_ = plan_of(played_, detail::world_of(world_));
  http_clients clients_{detail::world_of(world_), run_.seed,
                        [this](const std::string& node, const http_request& sent, auto done) {
                          world_.request(node, sent, std::move(done));
                        }};
};

scenario with_config(const workload_definition& definition, scenario played) {
  played.overrides.insert(played.overrides.begin(), definition.config.begin(),
                          definition.config.end());
  return played;
}

run_result simulate_definition(const workload_definition& definition, const scenario& written,
                               const run_options& run) {
  scenario played = with_config(definition, written);
  const auto url_of = [](const std::string& key) { return "http://outside.invalid/" + key; };
  for (const auto& [key, server] : definition.servers)
    played.overrides.emplace_back(key, url_of(key));
  const auto settings = simulated_node_options(played);
  troupe::simulation world({.seed = run.seed, .settings = settings});
  for (const auto& [key, server] : definition.servers) world.serve(url_of(key), server);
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
  add_partial_failure(out, seed);
}

}  // namespace

workload_ptr make_workload(const workload_definition& definition) {
  if (!is_plain_name(definition.name) || (!definition.install && !definition.clients)) {
    throw std::invalid_argument(
        "the workload '" + definition.name +
        "' needs `install` or `clients`, and a name of 1 to 64 of a-z, 0-9 and _");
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
  for (const auto& [name, play] : definition.client_drills) out.drills.push_back(name);
  if (definition.clients) {
    out.run_live = [definition](const scenario& played, const run_options& run,
                                const std::string& folder) {
      return run_on_processes(definition, with_config(definition, played), run, folder);
    };
  }
  return std::make_shared<const workload>(std::move(out));
}

}  // namespace troupe::chaos
