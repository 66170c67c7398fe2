#pragma once

#include <troupe/worker.hpp>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/modules/anomalies/escalation.hpp"
#include "actors/modules/anomalies/relation_monitor.hpp"
#include "actors/modules/anomalies/series_monitor.hpp"
#include "runtime/modules/anomalies/signals.hpp"

namespace troupe::anomalies {

using series_ptr = std::shared_ptr<const series_identity>;

/// The name under which the relations between series are saved.
inline const std::string relations_name = "(relations)";

struct series_point {
  series_ptr series;
  double value = 0;  // NaN if there is none
  // With it the series begins anew: from these bytes, or from nothing if they are empty.
  std::optional<std::string> start = {};
};

struct related_points {
  std::vector<series_ptr> series = {};
  std::vector<double> values = {};
  std::shared_ptr<const std::string> saved = {};  // is used if it is about the same series
};

/// One request to a shard. Its parts are applied in this order.
struct shard_batch {
  moment time = {};
  std::vector<std::string> forget = {};
  std::vector<series_point> points = {};
  related_points related = {};
  std::vector<std::string> save = {};
};

struct series_alarm {
  series_ptr series;
  anomaly found;
};

struct shard_findings {
  std::vector<series_alarm> alarms = {};
  std::vector<std::string> anomalous = {};    // still
  std::vector<std::string> unknown = {};      // They need a `start`.
  std::map<std::string, error> damaged = {};  // What was saved is unusable, so they learn anew.
  std::map<std::string, std::string> saved = {};
};

/// The worker that has the monitors of a part of the series. They pass to its next incarnation, except for
/// the one that was in use when it crashed.
class shard {
 public:
  shard(worker_context& context, const detector_options& options);

  shard_findings operator()(const shard_batch& batch);

 private:
  struct watched_series {
    series_monitor monitor;
    escalation severities;
  };
  struct monitors {
    std::map<std::string, watched_series> series;
    std::optional<relation_monitor> relations;
    std::vector<std::string> related;
    std::string in_use;
  };

  void start(const series_point& point, shard_findings& out);
  void push(moment time, const series_point& point, shard_findings& out);
  void push_related(moment time, const related_points& points, shard_findings& out);

  detector_options options_;
  std::shared_ptr<monitors> state_;
};

}  // namespace troupe::anomalies
