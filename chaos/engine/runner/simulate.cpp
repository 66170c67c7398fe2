#include "chaos/engine/runner/simulate.hpp"

#include "chaos/discovery/model/contents.hpp"
#include "chaos/engine/runner/node_options.hpp"
#include "chaos/engine/runner/scenario_runner.hpp"
#include "chaos/engine/simulator/simulated_world.hpp"

namespace troupe::chaos {

namespace {

world_options world_options_of(const scenario& scenario, const run_options& run) {
  world_options out;
  out.seed = run.seed;
  out.nodes = scenario.nodes;
  out.settings = *simulated_node_options(scenario);
  out.stages = run.stages;
  out.real_stages = run.real_stages;
  out.costs = run.costs;
  return out;
}

void change_order_at_first_death(simulated_world& world, std::uint64_t interleaving) {
  world.recorder().listen([&world, interleaving](const event_record& event) mutable {
    const bool is_death = event.kind == event_record::event_kind::ended && !event.orderly;
    if (is_death && interleaving != 0)
      world.clock().change_interleaving(std::exchange(interleaving, 0));
  });
}

}  // namespace

run_result simulate(const scenario& scenario, const run_options& options) {
  const auto real_begin = std::chrono::steady_clock::now();
  const auto contents = make_contents(scenario.load.contents, options.seed);
  const auto settings = world_options_of(scenario, options);
  simulated_world world(settings);
  if (options.interleaving != 0) change_order_at_first_death(world, options.interleaving);
  operations operator_work(world, scenario, options.seed);
  scenario_runner runner(world, scenario, options, contents, &operator_work);
  runner.run();
  const auto run_end = std::chrono::steady_clock::now();
  auto out = runner.result(settings.settings);
  out.judging_seconds = seconds_of(std::chrono::steady_clock::now() - run_end);
  out.log_hash = world.log().hash();
  out.events = world.log().events();
  out.simulated_seconds = seconds_of(world.clock().now() - simulation::origin);
  out.real_seconds = seconds_of(std::chrono::steady_clock::now() - real_begin);
  return out;
}

}  // namespace troupe::chaos
