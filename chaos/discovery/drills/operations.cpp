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

struct named_drill {
  std::string_view name;
  drill_function play;
};

// The order defines what a seed of the swarm means.
constexpr auto all_drills =
    std::to_array<named_drill>({{"reload", drill_reload}, {"stop", drill_stop}});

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

operations::operations(simulated_discovery& world, const scenario& scenario,
                       const run_options& options)
    : clients(world, world, scenario, options),
      world_(world),
      scenario_(scenario),
      seed_(options.seed),
      visitors_(std::make_unique<visitors>(world, scenario, options.seed)) {}

operations::~operations() = default;

std::vector<std::string> operations::drill_names() {
  std::vector<std::string> out;
  for (const auto& known : all_drills) out.emplace_back(known.name);
  return out;
}

void operations::start_load() {
  clients::start_load();
  visitors_->start();
}

void operations::stop_load() {
  clients::stop_load();
  visitors_->stop();
}

void operations::drill() {
  visitors_->evaluate();
  seeded_rng rng(seed_, "operator");
  const auto drilled = static_cast<std::uint32_t>(1 + rng.below(world_.nodes()));
  world_.clock().run_until(world_.clock().now() + rest_time);
  for (std::uint32_t node = 1; node <= world_.nodes(); ++node)
    play(inspect, {world_, node, rng, "pages_are_true"});
  for (const auto& name : scenario_.drills) {
    if (!world_.history().violations.empty())
      return;  // The node may not be as the next drill needs it.
    play(std::ranges::find(all_drills, name, &named_drill::name)->play,
         {world_, drilled, rng, "drill_" + name});
    world_.clock().run_until(world_.clock().now() + rest_time);
  }
  if (scenario_.drills.empty() || !world_.history().violations.empty()) return;
  play(inspect, {world_, drilled, rng, "pages_are_true"});
}

}  // namespace troupe::chaos
