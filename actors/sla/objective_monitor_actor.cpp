#include "actors/sla/objective_monitor_actor.hpp"

#include <utility>

namespace troupe::sla {

namespace {
// A slice ends every 10 s and causes an update. Without samples no slice ends, so the status is
// also published after this many updates.
constexpr std::uint32_t max_unpublished_updates = 60;
}  // namespace

objective_monitor_state::objective_monitor_state(handle::pointer self, dependencies deps)
    : self_(self), deps_(std::move(deps)), published_state_(deps_.monitor->state()) {
  publish_status();  // A node that is ready lists all of its objectives.
}

void objective_monitor_state::publish_status() {
  auto status = std::make_shared<const objective_status>(deps_.monitor->status());
  unpublished_updates_ = 0;
  deps_.metrics->update(*status);
  if ((status->state != published_state_ || status->silent != published_silent_) && deps_.on_change)
    deps_.on_change(*status);
  published_state_ = status->state;
  published_silent_ = status->silent;
  if (deps_.publish) deps_.publish(std::move(status));
}

objective_monitor_state::handle::behavior_type objective_monitor_state::make_behavior() {
  return {
      [this](const metric_update& update) {
        const bool is_new = deps_.monitor->add_sample(update.sample, deps_.time.now(self_));
        if (is_new || ++unpublished_updates_ >= max_unpublished_updates) publish_status();
      },
  };
}

}  // namespace troupe::sla
