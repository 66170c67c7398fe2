#pragma once

#include <string>

#include "actors/cluster/cluster_context.hpp"

namespace troupe::cluster {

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
