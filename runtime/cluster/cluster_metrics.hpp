#pragma once

#include <troupe/cluster_view.hpp>
#include <troupe/store.hpp>

#include <map>
#include <memory>

#include "actors/cluster/cluster_context.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::cluster {

/// The metrics of one incarnation of the cluster's actor. The series of a member are removed when it has
/// left or is forgotten, so that nodes which come and go do not fill the memory.
class cluster_metrics {
 public:
  explicit cluster_metrics(std::shared_ptr<telemetry::metrics> metrics);
  ~cluster_metrics();
  cluster_metrics(const cluster_metrics&) = delete;
  cluster_metrics& operator=(const cluster_metrics&) = delete;

  void update(const cluster_view& view, const cluster_counters& counters);

 private:
  struct member_series;

  void update_members(const cluster_view& view);

  std::shared_ptr<telemetry::metrics> metrics_;
  std::optional<cluster_counters> reported_;
  std::map<std::string, std::unique_ptr<member_series>> members_;
};

[[nodiscard]] prometheus::Gauge& certificate_expiry(telemetry::metrics& metrics);

/// The pending work of one keyed service.
struct pending_figures {
  struct queue {
    std::uint64_t count = 0;
    std::int64_t age_ms = 0;  // of the oldest
  };
  queue sends = {};
  queue timers = {};
  std::uint64_t dead_letters = 0;
};

void show_pending_work(metric_registry& metrics, const std::string& service,
                       const pending_figures& figures);

void show_losses(metric_registry& metrics, std::function<double()> count);

}  // namespace troupe::cluster
