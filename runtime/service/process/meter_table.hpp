#pragma once

#include <troupe/ids.hpp>

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "runtime/service/process/process_meter.hpp"
#include "runtime/service/process/worker_metrics.hpp"

namespace troupe::detail {

/// What all processes of one version on a node share, also those of its shadow.
struct metered_version {
  metered_version(const std::string& service, std::string version,
                  std::shared_ptr<telemetry::metrics> node)
      : handler_metrics(service, std::move(version), std::move(node)) {}

  // The callbacks of its series hold it too.
  const std::shared_ptr<process_meter> meter = std::make_shared<process_meter>();
  metrics_by_version handler_metrics;
};

/// The isolated versions of a node. It exports their metrics, and removes those of versions that are gone, so that
/// versions which come and go do not fill /metrics. Thread-safe.
class meter_table {
 public:
  /// A scraper must still see the last values. A version that returns within this time continues its counters.
  static constexpr duration grace_time = std::chrono::minutes(5);

  /// The version is in use for as long as the result exists. `service` is a name such as "shop/pricing".
  [[nodiscard]] std::shared_ptr<metered_version> acquire(
      const std::string& service, const std::string& version,
      const std::shared_ptr<telemetry::metrics>& node, time_point now);
  /// Is empty unless the version is in use.
  [[nodiscard]] std::optional<worker_usage> usage_of(const std::string& service,
                                                     const std::string& version);
  /// Does its work once a second at most. A removal may wait for a scrape.
  void sweep(time_point now);

 private:
  struct entry {
    std::shared_ptr<metered_version> version;
    std::shared_ptr<telemetry::metrics> node;
    std::optional<time_point> unused_since = {};
  };

  std::mutex lock_;  // is held during a removal, so that no `acquire` overtakes it
  std::map<std::pair<std::string, std::string>, entry> entries_;
  std::atomic<time_point> next_sweep_ = time_point::min();
};

}  // namespace troupe::detail
