#include "chaos/kit/random_faults.hpp"

#include <chrono>

#include "chaos/engine/swarm/swarm.hpp"
#include "chaos/kit/service_world.hpp"

namespace troupe::chaos {

simulation_report play_with_random_faults(const simulation_options& options,
                                          const std::function<void(troupe::simulation&)>& install) {
  troupe::simulation world(options);
  install(world);
  auto& implementation = detail::world_of(world);
  scenario scenario;
  scenario.nodes = implementation.nodes();
  scenario.before = std::chrono::seconds(2);
  scenario.during = std::chrono::seconds(6);
  scenario.after = std::chrono::seconds(8);
  seeded_rng rng(options.seed, "random_faults");
  add_random_faults(scenario, service_paths, rng);
  add_partial_failure(scenario, options.seed);
  implementation.add_faults(scenario);
  auto report = implementation.run(scenario.before + scenario.during + scenario.after);
  // A random fault may miss every request. Only the fault that a test names must have an effect.
  std::erase_if(report.faults, [](const auto& fault) { return fault.second == 0; });
  return report;
}

}  // namespace troupe::chaos
