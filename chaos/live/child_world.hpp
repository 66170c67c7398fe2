#pragma once

#include <algorithm>
#include <map>

#include "chaos/live/child_node.hpp"
#include "chaos/live/live_world.hpp"

namespace troupe::chaos {

/// A live world whose nodes are child processes. A subclass adds them, and knows when they are ready.
class child_world : public live_world {
 public:
  child_world(std::uint64_t seed, std::uint32_t nodes, std::filesystem::path program)
      : live_world(seed, nodes), environment_{*this, fault_watchdog(), std::move(program)} {}

  [[nodiscard]] node_controls& node(std::uint32_t number) final { return nodes_.at(number); }
  [[nodiscard]] std::size_t actors_running() final {
    return static_cast<std::size_t>(
        std::ranges::count_if(nodes_, [](const auto& entry) { return entry.second.is_running(); }));
  }
  void stop() final {
    for (auto& [number, child] : nodes_) child.stop();
    wait_until(std::chrono::minutes(1), [this] { return actors_running() == 0; });
  }

 protected:
  /// Returns whether the condition came true in time.
  bool wait_until(duration timeout, const std::function<bool()>& condition) {
    const time_point deadline = clock().now() + timeout;
    while (!condition() && clock().now() < deadline)
      clock().run_until(clock().now() + std::chrono::milliseconds(10));
    return condition();
  }
  /// The destructor of a subclass calls this, because faults and nodes use its members.
  void destroy_nodes() {
    faults().switch_all_off();
    nodes_.clear();
  }

  child_environment environment_;
  std::map<std::uint32_t, child_node> nodes_;
};

}  // namespace troupe::chaos
