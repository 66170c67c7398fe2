#pragma once

#include <troupe/module/actor_clock.hpp>

#include <functional>
#include <memory>

#include "actors/sla/objective_metrics.hpp"
#include "actors/sla/objective_monitor.hpp"
#include "messages/sla.hpp"

namespace troupe::sla {

/// Monitors one objective. The measurements are in `monitor`, which is an heir: they survive a
/// restart of the actor.
class objective_monitor_state {
 public:
  using handle = objective_monitor_actor;
  static constexpr const char* name = "objective_monitor";

  struct dependencies {
    std::shared_ptr<objective_monitor> monitor;
    std::shared_ptr<objective_metrics> metrics;
    std::function<void(objective_status_ptr)> publish;       // may be empty
    std::function<void(const objective_status&)> on_change;  // called for a new state; may be empty
    actor_clock time;
  };

  objective_monitor_state(handle::pointer self, dependencies deps);

  handle::behavior_type make_behavior();

 private:
  void publish_status();

  handle::pointer self_;
  dependencies deps_;
  objective_state published_state_;
  bool published_silent_ = false;          // as last published
  std::uint32_t unpublished_updates_ = 0;  // updates since the last publication
};

}  // namespace troupe::sla
