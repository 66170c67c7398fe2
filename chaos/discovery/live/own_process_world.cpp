#include "chaos/discovery/live/own_process_world.hpp"

#include <algorithm>
#include <mutex>
#include <thread>
#include <utility>

namespace troupe::chaos {

own_process_world::own_process_world(std::uint64_t seed, std::uint32_t nodes, options settings)
    : live_world(seed, nodes) {
  settings.node.seed = seed;
  for (std::uint32_t number = 1; number <= nodes; ++number) {
    nodes_.try_emplace(number, number, settings, *this, actors_);
  }
}

own_process_world::~own_process_world() {
  faults().switch_all_off();
  actors_.end_hangs();
  // The planned actions refer to nodes that are destroyed now.
  loop().clear();
  nodes_.clear();
}

void own_process_world::start() {
  for (auto& [number, node] : nodes_) node.start();
  restart_dead_nodes();
}

void own_process_world::restart_dead_nodes() {
  constexpr duration check_interval = std::chrono::milliseconds(50);
  for (auto& [number, node] : nodes_) node.restart_if_dead();
  loop().call_after(check_interval, [this] { restart_dead_nodes(); });
}

// The nodes are stopped in parallel, because each waits for its own actors.
void own_process_world::stop() {
  std::vector<std::thread> stop_threads;
  for (auto& [number, node] : nodes_) stop_threads.push_back(node.stop());
  for (auto& stop_thread : stop_threads) {
    if (stop_thread.joinable()) stop_thread.join();
  }
  loop().run_until(loop().now());  // delivers the answers that the stop has produced
}

std::size_t own_process_world::actors_running() {
  const std::lock_guard hold(lock());
  auto out = actors_.targets().size();
  for (const auto& [number, node] : nodes_) out += node.starts_with_actors_left();
  return out;
}

open_jobs own_process_world::count_jobs() {
  open_jobs out;
  for (const auto& [number, node] : nodes_) {
    if (node.is_up()) add_jobs(node.instance().node_metrics(), out);
  }
  return out;
}

void own_process_world::submit(std::uint32_t number, discovery_request request,
                               outcome_callback done) {
  const auto& server = nodes_.at(number);
  if (!server.is_up()) {
    return done(error{errc::unavailable, "the node is not running"}, loop().now());
  }
  server.instance().discover(
      std::move(request), [this, done = std::move(done)](const discovery_outcome& outcome) {
        loop().post([done, outcome, received = loop().now()] { done(outcome, received); });
      });
}

std::vector<fault_target> own_process_world::existing_targets() const {
  std::vector<fault_target> out;
  for (const auto& [number, node] : nodes_) {
    if (node.is_up()) out.push_back({number, "", actor_kind::supervisor});
  }
  std::ranges::move(actors_.targets(), std::back_inserter(out));
  return out;
}

}  // namespace troupe::chaos
