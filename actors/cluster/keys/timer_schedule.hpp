#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "actors/cluster/cluster_context.hpp"

namespace troupe::cluster {

/// When each key of one service must be looked at for its pending work. The key need not be in memory.
class timer_schedule {
 public:
  /// Replaces the time of the key. `time_point::max()` removes it.
  void set(const std::string& key, time_point due);
  /// The same unless the key has an earlier time.
  void bring_forward(const std::string& key, time_point due) {
    const auto found = by_key_.find(key);
    if (found == by_key_.end() || due < found->second) set(key, due);
  }
  /// Removes and returns a key whose time has come.
  [[nodiscard]] std::optional<std::string> next(time_point now);
  [[nodiscard]] time_point due_of(const std::string& key) const {
    const auto found = by_key_.find(key);
    return found == by_key_.end() ? time_point::max() : found->second;
  }
  [[nodiscard]] time_point next_due() const {
    return by_time_.empty() ? time_point::max() : by_time_.begin()->first;
  }
  [[nodiscard]] std::size_t size() const noexcept { return by_key_.size(); }

 private:
  std::map<std::string, time_point> by_key_;
  std::set<std::pair<time_point, std::string>> by_time_;
};

[[nodiscard]] inline time_point next_run_of(const detail::key_timer& timer) {
  return timer.retry == time_point{} ? timer.due : timer.retry;
}

/// `time_point::max()` if there is no timer.
[[nodiscard]] time_point first_due(const detail::key_timers& timers);

/// Timers leave a node with the times of its wall clock.
[[nodiscard]] wire::KeyTimers::Timer timer_to_wire(const std::string& name,
                                                   const detail::key_timer& timer,
                                                   const cluster_context& context);
[[nodiscard]] wire::KeyTimers timers_to_wire(const detail::key_timers& timers,
                                             const cluster_context& context);
[[nodiscard]] detail::key_timers timers_from_wire(const wire::KeyTimers& stored,
                                                  const cluster_context& context);

}  // namespace troupe::cluster
