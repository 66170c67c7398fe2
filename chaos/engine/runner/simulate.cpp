#include "chaos/engine/runner/simulate.hpp"

#include "chaos/engine/runner/scenario_runner.hpp"
#include "chaos/engine/simulator/simulated_world.hpp"

namespace troupe::chaos {

namespace {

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
  auto out = scenario.workload->simulate(scenario, options);
  out.real_seconds = seconds_of(std::chrono::steady_clock::now() - real_begin);
  return out;
}

run_result simulate_in(simulated_world& world, const options& settings, workload_run& load,
                       const scenario& scenario, const run_options& run) {
  if (run.interleaving != 0) change_order_at_first_death(world, run.interleaving);
  scenario_runner runner(world, scenario, run, load);
  runner.run();
  const auto run_end = std::chrono::steady_clock::now();
  auto out = runner.result(settings);
  out.judging_seconds = seconds_of(std::chrono::steady_clock::now() - run_end);
  out.log_hash = world.log().hash();
  out.events = world.log().events();
  out.simulated_seconds = seconds_of(world.clock().now() - simulation::origin);
  return out;
}

}  // namespace troupe::chaos
