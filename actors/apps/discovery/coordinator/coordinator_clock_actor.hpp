#pragma once

#include <troupe/module/actor_clock.hpp>
#include <troupe/module/alarm.hpp>

#include <chrono>

#include "messages/discovery/coordinator.hpp"

namespace troupe::discovery {

/// The time of a coordinator, and the timer that wakes it up. All parts of a coordinator share one.
class coordinator_clock {
 public:
  coordinator_clock(coordinator_actor::pointer self, actor_clock time)
      : self_(self), time_(std::move(time)) {}

  [[nodiscard]] time_point now() const { return time_.now(self_); }

  /// Makes sure that the coordinator gets a `tick_atom` at `due`, or earlier.
  void wake_by(time_point due, time_point now) {
    constexpr duration min_delay = std::chrono::microseconds(50);
    if (const auto delay = alarm_.set(due, now, min_delay)) {
      time_.send_after(self_, *delay, tick_atom::value);
    }
  }

  /// Must be called for each `tick_atom`. Returns how late it is.
  duration rang(time_point now) { return alarm_.rang(now); }

 private:
  coordinator_actor::pointer self_;
  actor_clock time_;
  alarm alarm_;
};

}  // namespace troupe::discovery
