#include "actors/cluster/entities/timer_encoding.hpp"

#include <algorithm>

namespace troupe::cluster {

time_point first_due(const detail::key_timers& timers) {
  time_point due = time_point::max();
  for (const auto& [name, timer] : timers) due = std::min(due, next_run_of(timer));
  return due;
}

wire::KeyTimers::Timer timer_to_wire(const std::string& name, const detail::key_timer& timer,
                                     const cluster_context& context) {
  wire::KeyTimers::Timer out;
  out.set_name(name);
  out.set_due_ms(std::chrono::ceil<std::chrono::milliseconds>(timer.due.time_since_epoch() +
                                                              context.clock.offset())
                     .count());
  out.set_scale(context.clock.scale());
  out.set_request(timer.request);
  out.set_reason(timer.reason);
  out.set_period_ns(timer.period.count());
  out.set_dead(timer.retry == time_point::max());
  return out;
}

wire::KeyTimers timers_to_wire(const detail::key_timers& timers, const cluster_context& context) {
  wire::KeyTimers out;
  for (const auto& [name, timer] : timers) *out.add_timers() = timer_to_wire(name, timer, context);
  return out;
}

detail::key_timers timers_from_wire(const wire::KeyTimers& stored, const cluster_context& context) {
  detail::key_timers out;
  for (const wire::KeyTimers::Timer& timer : stored.timers()) {
    out[timer.name()] = {
        .due = context.clock.local_time(timer.due_ms(), timer.scale(), context.now),
        .request = timer.request(),
        .retry = timer.dead() ? time_point::max() : time_point{},
        .reason = timer.reason(),
        .period = duration(timer.period_ns())};
  }
  return out;
}

}  // namespace troupe::cluster
