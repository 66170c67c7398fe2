#include "chaos/engine/simulator/simulated_world.hpp"

#include <algorithm>
#include <utility>

#include "chaos/engine/simulator/node_counters.hpp"

namespace troupe::chaos {

simulated_world::simulated_world(std::uint64_t seed)
    : world(seed, threading::single), seed_(seed), sim_(seed), actors_(*this) {}

void simulated_world::destroy_nodes() {
  recorder().remove_listeners();  // They may have ended before this world.
  faults().switch_all_off();
  for (const auto& node : nodes_) node->abandon();
  // Leaked actors use this world, and CAF waits for all actors.
  actors_.kill_all();
  sim_.settle();
  for (const auto& node : nodes_) node->release();
  sim_.settle();
  nodes_.clear();
}

void simulated_world::stop() {
  constexpr duration stop_timeout = std::chrono::seconds(60);
  for (const auto& node : nodes_) node->stop();
  sim_.run_until(sim_.now() + stop_timeout);
}

std::vector<fault_target> simulated_world::existing_targets() const {
  std::vector<fault_target> out;
  for (const auto& node : nodes_) {
    if (node->exists()) out.push_back({node->number(), "", actor_kind::supervisor});
    for (std::uint32_t other = 1; has_links() && other <= nodes(); ++other) {
      if (other != node->number()) out.push_back(link_target(node->number(), other));
    }
  }
  std::ranges::move(actors_.targets(), std::back_inserter(out));
  return out;
}

void simulated_world::visit_metrics(
    const std::function<void(const telemetry::metrics&)>& visit) const {
  for (const auto& node : nodes_) {
    if (node->is_up()) visit(node->core().node_metrics());
  }
}

open_jobs simulated_world::count_jobs() {
  open_jobs out;
  visit_metrics([&](const auto& metrics) { add_jobs(metrics, out); });
  return out;
}

double simulated_world::probes_lost() {
  double sum = 0;
  visit_metrics([&](const auto& metrics) { sum += count_lost_probes(metrics); });
  return sum;
}

std::map<std::string, double> simulated_world::counters() {
  std::map<std::string, double> out;
  visit_metrics([&](const auto& metrics) { add_counters(metrics, out); });
  return out;
}

}  // namespace troupe::chaos
