#pragma once

#include "runtime/node/node_telemetry.hpp"
#include "runtime/node/scheduler.hpp"
#include "runtime/node/watchdog.hpp"

namespace troupe::detail {

/// It probes the pool once a second, and then also updates the registry for the modules that keep a reference to it.
[[nodiscard]] inline std::shared_ptr<watchdog> make_watchdog(const node_telemetry& telemetry,
                                                             caf::actor_system& system) {
  return std::make_shared<watchdog>(
      telemetry.log, [&metrics = *telemetry.metrics, &system](std::function<void()> probe) {
        metrics.catch_up();
        run_on_pool(system, std::move(probe));
      });
}

}  // namespace troupe::detail
