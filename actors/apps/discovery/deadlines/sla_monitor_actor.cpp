#include "actors/apps/discovery/deadlines/sla_monitor_actor.hpp"

#include <utility>

namespace troupe::deadlines {

namespace {
constexpr auto review_period = std::chrono::milliseconds(500);
}

sla_monitor_state::sla_monitor_state(handle::pointer self, dependencies deps)
    : self_(self), deps_(std::move(deps)) {}

void sla_monitor_state::review() {
  const auto reading = deps_.window->read(deps_.time.now(self_));
  deps_.metrics->update(reading);
  // Always report the first reading of an incarnation: the previous one may have reported a
  // different state.
  if (reading.met != reported_met_) {
    reported_met_ = reading.met;
    if (deps_.on_change) deps_.on_change(reading);
  }
}

sla_monitor_state::handle::behavior_type sla_monitor_state::make_behavior() {
  deps_.time.send_after(self_, review_period, tick_atom::value);
  return {
      [this](const sla_counts& counts) {
        deps_.window->record(counts.in_time, counts.missed, deps_.time.now(self_));
        deps_.metrics->count_answers(counts.in_time, counts.missed);
      },
      [this](tick_atom) {
        review();
        deps_.time.send_after(self_, review_period, tick_atom::value);
      },
  };
}

}  // namespace troupe::deadlines
