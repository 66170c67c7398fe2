#include <troupe/simulation.hpp>

#include <CLI/CLI.hpp>
#include <iostream>
#include <string>

#include "chaos/cli/explain.hpp"
#include "chaos/kit/random_faults.hpp"

namespace troupe {

namespace {

using install_function = std::function<void(simulation&)>;

constexpr int wrong_usage = 2;

int simulate(const std::string& scenario, std::uint64_t seed, const install_function& install) {
  simulation world({.seed = seed});
  install(world);
  const auto report = world.play(scenario);
  std::cout << report;
  return report.passed() ? 0 : 1;
}

int swarm(std::uint64_t seeds, const install_function& install) {
  const auto found = explore(seeds, [&](const simulation_options& options) {
    return chaos::play_with_random_faults(options, install);
  });
  std::cout << found;
  return found.passed() ? 0 : 1;
}

int run(int count, const char* const* arguments, const install_function& install) {
  CLI::App program{"Plays the services of this program in virtual time while faults are injected."};
  program.require_subcommand(1);
  program.footer(
      "Examples:\n  simulate slow.yaml --seed 3\n  swarm --seeds 1000\n  explain faults");
  std::string scenario;
  std::uint64_t seed = 1;
  auto& simulate_command = *program.add_subcommand("simulate", "Play a scenario file");
  simulate_command.add_option("scenario", scenario)->required()->check(CLI::ExistingFile);
  simulate_command.add_option("--seed", seed, "The same seed gives the same run (1)")
      ->check(CLI::NonNegativeNumber);  // CLI11 alone would accept -1 as a very large number
  std::uint64_t seeds = 100;
  auto& swarm_command = *program.add_subcommand("swarm", "Play random faults until a run fails");
  swarm_command.add_option("--seeds", seeds, "How many (100)")->check(CLI::PositiveNumber);
  std::string topic;
  auto& explain_command = *program.add_subcommand("explain", "A fault, or all `faults`");
  explain_command.add_option("name", topic)->required();
  try {
    program.parse(count, arguments);
  } catch (const CLI::ParseError& error) {
    return program.exit(error) == 0 ? 0 : wrong_usage;
  }
  if (simulate_command.parsed()) return simulate(scenario, seed, install);
  if (swarm_command.parsed()) return swarm(seeds, install);
  if (chaos::explain(topic, {}, std::cout)) return 0;
  std::cerr << "there is no fault '" << topic << "'; see `explain faults`\n";
  return wrong_usage;
}

}  // namespace

int chaos_main(int count, const char* const* arguments, const install_function& install) {
  try {
    return run(count, arguments, install);
  } catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return wrong_usage;
  }
}

}  // namespace troupe
