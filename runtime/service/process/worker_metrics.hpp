#pragma once

#include <atomic>
#include <mutex>
#include <set>

#include "runtime/isolation/frames.hpp"
#include "runtime/telemetry/custom_metrics.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {

/// The metrics that the processes of one version define, as `NAME_by_version`. Thread-safe.
class metrics_by_version {
 public:
  metrics_by_version(std::string service, std::string version,
                     std::shared_ptr<telemetry::metrics> node)
      : service_(std::move(service)),
        version_(std::move(version)),
        node_(std::move(node)),
        series_(node_->registry()) {}

  /// `name` has the suffix already. Throws like `exported_worker_metrics::record`.
  void record(const isolation::metric_message& sample, const std::string& name,
              const std::string& help, telemetry::custom_metrics::labels labels);
  /// For when no process of the version is left.
  void remove_all();

 private:
  const std::string service_;
  const std::string version_;
  const std::shared_ptr<telemetry::metrics> node_;
  telemetry::custom_metrics series_;
  std::mutex lock_;  // The workers of the version share `names_`.
  std::set<std::string> names_;
};

/// The metrics that the processes of one service define, over all their restarts and versions. Thread-safe.
class exported_worker_metrics {
 public:
  exported_worker_metrics(std::string service, std::shared_ptr<telemetry::metrics> node)
      : service_(std::move(service)),
        node_(std::move(node)),
        series_(node_->registry()),
        suffixed_series_(node_->replace({}).registry()) {}

  /// Records it for the service, and then for its version. Throws std::invalid_argument if the metric is invalid, or
  /// beyond a limit.
  void record(const isolation::metric_message& sample, std::size_t worker,
              metrics_by_version& of_version);
  /// Its series outlast the service, as those of the program do, and so must their limit.
  [[nodiscard]] bool is_used() const noexcept { return is_used_; }

 private:
  const std::string service_;
  const std::shared_ptr<telemetry::metrics> node_;
  telemetry::custom_metrics series_;
  // The handler's own metrics that end in `_by_version`. They replace those of `metrics_by_version`.
  telemetry::custom_metrics suffixed_series_;
  std::atomic<bool> is_used_ = false;
};

}  // namespace troupe::detail
