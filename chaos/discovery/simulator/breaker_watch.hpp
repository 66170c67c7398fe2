#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/module/actor_clock.hpp>

#include <map>
#include <string>

namespace troupe::chaos {

/// Knows since when the circuit breakers of a node are open, and finds the jobs that an open
/// breaker should have kept away from its stage.
class breaker_watch {
 public:
  /// `open_time` is that of the breakers. Requests may be completed in the background for
  /// `late_time` after their deadline.
  breaker_watch(duration open_time, duration late_time)
      : open_time_(open_time), late_time_(late_time) {}

  void changed(const std::string& stage, breaker_state state, time_point now) {
    opened_.erase(stage);
    if (state == breaker_state::open || state == breaker_state::forced_open) opened_[stage] = now;
  }
  /// The node has been started again, with closed breakers.
  void reset() { opened_.clear(); }

  /// Whether a job should not have begun at `begin`. Jobs from before the breaker opened may still
  /// begin, but they live no longer than their request. `deadline` is on the clock of the node.
  [[nodiscard]] bool forbids(const std::string& stage, time_point begin, time_point deadline,
                             const simulated_clock& node_clock) const {
    const auto opened = opened_.find(stage);
    return opened != opened_.end() && begin > opened->second + open_time_ / 2 &&
           deadline > node_clock.at(opened->second) + late_time_;
  }

 private:
  const duration open_time_;
  const duration late_time_;
  std::map<std::string, time_point> opened_;  // open breakers, by stage
};

}  // namespace troupe::chaos
