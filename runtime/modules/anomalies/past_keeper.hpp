#pragma once

#include <troupe/http.hpp>
#include <troupe/module/node_history.hpp>

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "actors/anomalies/recent_past.hpp"

namespace troupe::anomalies {

/// Shares a `recent_past` between the reader of the metrics and GET /v1/past. Thread-safe.
class past_keeper {
 public:
  /// `clock` is the node's time, and `time` the calendar's. `changes` are all that the node knows.
  void add(time_point clock, moment time, node_totals totals, std::vector<node_change> changes);
  /// JSON with the latest figures of each service, and with all points of the one that is named.
  [[nodiscard]] std::string text(const std::string& service) const;

 private:
  mutable std::mutex lock_;  // because a published copy would take megabytes in each step
  recent_past past_;
  std::optional<time_point> read_time_;
  std::vector<node_change> known_changes_;
};

[[nodiscard]] http_route past_route(std::shared_ptr<const past_keeper> past);

}  // namespace troupe::anomalies
