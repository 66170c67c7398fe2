#pragma once

#include <memory>
#include <optional>

#include "runtime/telemetry/custom_metrics.hpp"
#include "runtime/telemetry/log.hpp"
#include "runtime/telemetry/metrics.hpp"
#include "runtime/telemetry/recorded_requests.hpp"

namespace troupe::telemetry {
class recent_warnings;
}  // namespace troupe::telemetry

namespace troupe::detail {

/// The log and the metrics of a node.
struct node_telemetry {
  /// Opens the log and defines the metrics of the process and of the log. Throws std::runtime_error
  /// if the log cannot be opened. A simulated node has no such metrics, and opens a log only if `settings.sink` is empty.
  node_telemetry(const log_section& settings, bool is_simulated);

  /// Does nothing if the program takes the log. See `log_service::reopen`.
  [[nodiscard]] error reopen_log(const log_section& settings) {
    return settings.sink ? error{} : log_service->reopen(settings);
  }

  std::optional<telemetry::log_service> log_service;  // empty in a simulation with a sink
  std::shared_ptr<telemetry::recent_warnings> warnings;  // All lines pass it.
  logger log;
  std::shared_ptr<telemetry::metrics> metrics;  // shared with the tree
  telemetry::custom_metrics own_metrics;        // of the embedding program
  telemetry::recorded_requests own_requests{*metrics};
};

}  // namespace troupe::detail
