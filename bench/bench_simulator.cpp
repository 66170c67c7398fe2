// Claim: with modelled stages, the simulator runs five nodes at least 1 000 times faster than real
// time at 100 requests a second, and 300 times at 500, with 1.5 million events a second. With the
// services of a program it executes at least 500 000 events a second.
//
// Each case runs in one thread and computes the event hash. Simulated time counts only while
// clients send requests, not at the idle end of a run, which costs next to nothing. The rounds of
// the cases are interleaved in one run, so that a noisy machine disturbs all of them alike. The
// fastest round of each case counts, because disturbances never come from the simulator.
// "Judged" includes the evaluation of the history and the coverage that guides a swarm.

#include <troupe/simulation.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <string>
#include <variant>

#include "chaos/discovery/workload.hpp"
#include "chaos/discovery/world/discovery_core.hpp"
#include "chaos/engine/runner/simulate.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/engine/swarm/coverage.hpp"

namespace troupe::bench {
namespace {

using namespace std::chrono_literals;

constexpr int rounds = 5;

chaos::scenario calm_scenario(double rate, const chaos::stage_setup& stages = {}) {
  auto out = chaos::default_scenario(chaos::discovery_workload(stages));
  out.name = "calm";
  out.nodes = 5;
  out.load.rate = rate;
  out.load.settings.numbers["contents"] = 30;
  out.during = 120s;
  return out;
}

chaos::scenario bad_day_scenario() {
  auto loaded = chaos::load_scenario("chaos/scenarios/everything_at_once.yaml",
                                     {chaos::discovery_workload()});
  if (loaded) return *std::move(loaded);
  std::fprintf(stderr, "%s\n", loaded.error().text.c_str());
  std::exit(2);
}

struct best_run {
  double seconds = 0;  // in real time
  double evaluation_seconds = 0;
  std::uint64_t events = 0;
};

chaos::stage_setup real_stages() {
  options shipped;
  shipped.config_folder = "config";
  shipped.models.classifier.clear();
  return {.real_stages = detail::configured_node_parts(shipped).stages};
}

void play(const chaos::scenario& scenario, best_run& best) {
  const auto result = chaos::simulate(scenario, {});
  const auto start = std::chrono::steady_clock::now();
  chaos::coverage().add(scenario, result);
  const std::chrono::duration<double> guidance = std::chrono::steady_clock::now() - start;
  const auto seconds = result.real_seconds + guidance.count();
  if (best.events > 0 && seconds >= best.seconds) return;
  best = {seconds, result.judging_seconds + guidance.count(), result.events};
}

void print(const char* title, const chaos::scenario& scenario, const best_run& best) {
  const auto simulated_seconds =
      std::chrono::duration<double>(scenario.before + scenario.during + scenario.after).count();
  const auto simulation_seconds = best.seconds - best.evaluation_seconds;
  const auto events = static_cast<double>(best.events) / 1e6;
  std::printf("  %-42s %9.0f x %7.2f M events/s   judged %7.0f x %7.2f M events/s\n", title,
              simulated_seconds / simulation_seconds, events / simulation_seconds,
              simulated_seconds / best.seconds, events / best.seconds);
}

/// Two services on each of five nodes, of which one calls the other, with crashes.
void play_services(best_run& best) {
  simulation world({.seed = 1, .checks_general_rules = false});
  for (const auto* name : {"a", "b", "c", "d", "e"}) {
    auto& node = world.node(name);
    const auto prices =
        node.add_function("prices", [](const int& items) { return 2.5 * items; }, {.workers = 3});
    const auto orders = node.add_function(
        "orders",
        [prices](const int& items, call_context& context, const reply<double>& respond) {
          prices.call(items, context,
                      [respond](result<double> price) { respond(std::move(price)); });
        },
        {.workers = 3});
    world.load(orders, {.rate = 100, .request = [](rng& random) { return random.between(1, 9); }});
  }
  world.inject("crash", "share: 0.1%, target: '*/workers/*'");
  const auto start = std::chrono::steady_clock::now();
  const auto report = world.run(60s);
  const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - start;
  if (!report.passed()) std::printf("a rule was broken\n");
  if (best.events > 0 && elapsed.count() >= best.seconds) return;
  best = {elapsed.count(), 0, report.events};
}

}  // namespace
}  // namespace troupe::bench

int main() {
  using namespace troupe::bench;
  struct benchmark_case {
    const char* name;
    troupe::chaos::scenario played_scenario;
    best_run best;
  };
  auto short_calm = calm_scenario(100, real_stages());
  short_calm.during = 10s;  // short, because real stages take real time
  std::array<benchmark_case, 4> cases{{
      {"calm, 100 requests/s", calm_scenario(100), {}},
      {"calm, 500 requests/s", calm_scenario(500), {}},
      {"everything at once, 200 requests/s", bad_day_scenario(), {}},
      {"calm, 100 requests/s, real stages", short_calm, {}},
  }};
  best_run services;
  for (int round = 0; round < rounds; ++round) {
    for (auto& benchmark : cases) play(benchmark.played_scenario, benchmark.best);
    play_services(services);
  }
  std::printf("simulated time against real time, five nodes (fastest of %d rounds)\n", rounds);
  for (const auto& benchmark : cases)
    print(benchmark.name, benchmark.played_scenario, benchmark.best);
  std::printf("  %-42s %9.0f x %7.2f M events/s\n", "services of a program, 500 requests/s",
              60 / services.seconds, static_cast<double>(services.events) / 1e6 / services.seconds);
}
