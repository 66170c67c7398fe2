#pragma once

#include <troupe/module/actor_clock.hpp>

#include <functional>
#include <memory>
#include <optional>

#include "actors/apps/discovery/deadlines/compliance_window.hpp"
#include "actors/apps/discovery/deadlines/sla_metrics.hpp"
#include "messages/discovery/sla_counts.hpp"

namespace troupe::deadlines {

/// Monitors the deadline objective of a node. The counts are in `window`, which is an heir: they
/// survive a restart of the actor.
class sla_monitor_state {
 public:
  using handle = sla_monitor_actor;
  static constexpr const char* name = "sla_monitor";

  struct dependencies {
    std::shared_ptr<compliance_window> window;
    std::shared_ptr<sla_metrics> metrics;
    std::function<void(const compliance_window::reading&)> on_change;  // called when `met` changes
    actor_clock time;
  };

  sla_monitor_state(handle::pointer self, dependencies deps);

  handle::behavior_type make_behavior();

 private:
  void review();

  handle::pointer self_;
  dependencies deps_;
  std::optional<bool> reported_met_;  // as last reported
};

}  // namespace troupe::deadlines
