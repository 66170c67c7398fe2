#pragma once

#include <atomic>

#include "runtime/isolation/frames.hpp"
#include "runtime/telemetry/custom_metrics.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {

/// The metrics that the processes of one service define, over all their restarts and versions. Thread-safe.
class exported_worker_metrics {
 public:
  exported_worker_metrics(std::string service, std::shared_ptr<telemetry::metrics> node)
      : service_(std::move(service)), node_(std::move(node)), series_(node_->registry()) {}

  /// Throws std::invalid_argument if the metric is invalid, or beyond a limit.
  void record(const isolation::metric_message& sample, std::size_t worker);
  /// Its series outlast the service, as those of the program do, and so must their limit.
  [[nodiscard]] bool is_used() const noexcept { return is_used_; }

 private:
  const std::string service_;
  const std::shared_ptr<telemetry::metrics> node_;
  telemetry::custom_metrics series_;
  std::atomic<bool> is_used_ = false;
};

}  // namespace troupe::detail
