#pragma once

#include <troupe/module/supervision.hpp>

#include <functional>
#include <memory>
#include <string>

#include "runtime/routing/router_metrics.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {

/// The sources of the node's own metrics. Each scrape calls them, so they must be thread-safe and
/// fast.
struct node_readings {
  std::function<bool()> ready;
  std::function<supervision::supervision_report()> supervision;
};

void define_node_metrics(telemetry::metrics& registry, const node_readings& readings);

class watchdog;
void define_watchdog_metrics(telemetry::metrics& registry,
                             const std::shared_ptr<const watchdog>& source);

/// Is 0 while the last reload has failed, and otherwise 1.
prometheus::Gauge& last_reload_gauge(telemetry::metrics& registry);

/// Defines the metrics of one router, labelled with its name.
void define_router_metrics(metric_registry& registry, const std::string& router,
                           const std::shared_ptr<const routing::router_metrics>& source);

}  // namespace troupe::detail
