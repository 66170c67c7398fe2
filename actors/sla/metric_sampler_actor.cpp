#include "actors/sla/metric_sampler_actor.hpp"

#include <algorithm>
#include <utility>

namespace troupe::sla {

metric_sampler_state::metric_sampler_state(handle::pointer self, reader read, actor_clock time)
    : self_(self), read_(std::move(read)), time_(std::move(time)) {}

void metric_sampler_state::set(const objective_route& route) {
  const auto found = std::ranges::find(routes_, route.definition.name, [](const auto& known) {
    return std::string_view(known.definition.name);
  });
  if (found == routes_.end()) {
    if (route.monitor) routes_.push_back(route);
  } else if (route.monitor) {
    *found = route;
  } else {
    routes_.erase(found);
  }
}

metric_sampler_state::handle::behavior_type metric_sampler_state::make_behavior() {
  time_.send_after(self_, period, tick_atom::value);
  return {
      [this](const objective_route& route) {
        set(route);
        // The first sample of a counter is its starting point. Events before it would not count.
        if (route.monitor) self_->send(route.monitor, metric_update{read_(route.definition)});
      },
      [this](tick_atom) {
        for (const auto& route : routes_) {
          self_->send(route.monitor, metric_update{read_(route.definition)});
        }
        time_.send_after(self_, period, tick_atom::value);
      },
  };
}

}  // namespace troupe::sla
