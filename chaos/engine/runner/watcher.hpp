#pragma once

#include "chaos/engine/scenario/scenario.hpp"
#include "chaos/engine/world/world.hpp"

namespace troupe::chaos {

/// Checks the queues and the answers of the system once a second.
class watcher {
 public:
  watcher(world& world, const scenario& scenario) : world_(world), scenario_(scenario) {}

  /// Runs the world until `end`. Returns false as soon as too few answers are good, and the run
  /// shall be aborted.
  [[nodiscard]] bool watch_until(time_point end);

  [[nodiscard]] const std::map<std::string, double>& max_queues() const noexcept {
    return max_queues_;
  }

 private:
  [[nodiscard]] bool is_good_since(time_point from) const;

  world& world_;
  const scenario& scenario_;
  std::map<std::string, double> max_queues_;  // by router
};

}  // namespace troupe::chaos
