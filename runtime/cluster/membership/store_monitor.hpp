#pragma once

#include <troupe/module.hpp>

#include "runtime/cluster/cluster_hub.hpp"
#include "runtime/cluster/entities/pending_queries.hpp"
#include "runtime/cluster/membership/store_witness.hpp"

namespace troupe::cluster {

/// Watches the store for the operators of a node with keys or singletons. It keeps the gauges of pending work, and what
/// /health says about that work and about the `store_witness`. While the store is down, its last figures stay and age.
class store_monitor {
 public:
  /// Work that is older degrades the node.
  static constexpr std::int64_t max_failing_ms = 30'000;
  static constexpr std::int64_t max_waiting_ms = 120'000;
  static constexpr std::size_t max_timers_in_memory = 1000;  // that are counted or listed

  struct findings {
    std::vector<std::string> store_problems = {};
    std::optional<component_health> pending_work;  // `nullopt` on a node without keys
  };

  store_monitor(std::shared_ptr<cluster_hub> hub, std::shared_ptr<metric_registry> metrics,
                const std::string& node_id);

  /// To be called once in a second, by one thread at a time. It blocks.
  void tick();
  /// Thread-safe.
  [[nodiscard]] findings latest() const { return {witness_->problems(), *pending_work_.get()}; }

 private:
  void visit_store(const store_witness::observer& self, bool is_full);
  void report_pending_work(const std::set<std::string>& keyed_services);
  void update_gauges(const pending_census& census, const std::set<std::string>& keyed_services,
                     std::int64_t now_ms);

  const std::shared_ptr<cluster_hub> hub_;
  const std::shared_ptr<metric_registry> metrics_;
  const std::shared_ptr<store_witness> witness_;
  time_point next_full_visit_;
  pending_census stored_;
  // The cluster's actor sets them, for the next report.
  const std::shared_ptr<published<std::vector<pending_entry>>> timers_in_memory_ =
      std::make_shared<published<std::vector<pending_entry>>>();
  std::set<std::string> shown_services_;  // that have gauges
  published<std::optional<component_health>> pending_work_;
  std::uint64_t generation_ = 0;  // of the last visit
};

}  // namespace troupe::cluster
