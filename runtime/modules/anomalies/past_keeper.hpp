#pragma once

#include <troupe/anomalies.hpp>
#include <troupe/module/node_history.hpp>

#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "actors/modules/anomalies/recent_past.hpp"

namespace troupe::anomalies {

/// Shares a `recent_past` between the reader of the metrics and GET /v1/past. Thread-safe.
class past_keeper {
 public:
  explicit past_keeper(seconds step) : step_(step) {}

  /// `clock` is the node's time, and `time` the calendar's. `changes` are all that the node knows.
  void add(time_point clock, moment time, node_totals totals, std::vector<node_change> changes);
  /// JSON with the latest figures of each service, and with all points and anomalies of the one that is named.
  [[nodiscard]] std::string text(const std::string& service, moment now,
                                 const std::vector<node_incident>& incidents) const;

 private:
  const seconds step_;
  mutable std::mutex lock_;  // because a published copy would take megabytes in each step
  recent_past past_;
  std::optional<time_point> read_time_;
  std::vector<node_change> known_changes_;
};

}  // namespace troupe::anomalies
