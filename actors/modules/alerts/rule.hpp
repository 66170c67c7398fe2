#pragma once

#include <troupe/objective.hpp>

#include "actors/modules/alerts/alert.hpp"

namespace troupe::alerts {

enum class rule_source : std::uint8_t { metric, objective, anomaly, health, event };

/// How the samples of a metric become one number. All but `value` are over the window.
enum class rule_aggregation : std::uint8_t { value, rate, increase, ratio, mean, quantile };

struct metric_query {
  metric_selector metric = {};
  std::optional<metric_selector> of = {};  // the denominator of `value` and `ratio`
  std::vector<std::string> by = {};        // Each set of values of these labels has its own alert.
  rule_aggregation aggregation = rule_aggregation::value;
  double quantile = 0.99;
  duration window = std::chrono::minutes(5);
  double min_events = 1;  // With fewer in the window, a ratio, a mean or a quantile has no value.

  friend bool operator==(const metric_query&, const metric_query&) = default;
};

/// A rule as docs/guides/alerts.md describes it.
struct rule {
  std::string name = {};
  rule_source source = rule_source::metric;
  metric_query query = {};
  std::string pattern = {};  // the names that the other sources select
  comparison op = comparison::above;
  double threshold = 0;       // for the other sources, the number of a state
  double min_confidence = 0;  // of an anomaly
  duration pending_for{0};
  duration keep_firing = std::chrono::minutes(1);
  bool fires_when_missing = false;
  alert_severity severity = alert_severity::warning;
  std::string summary = {};
  std::string group = {};
  std::vector<std::string> inhibited_by = {};
  bool is_default = false;  // A module has brought it, so its metric may be missing for good.
  bool is_resolved_by_person = false;  // The end of the condition is not that of the problem.
  std::string explained_by =
      {};  // the events that give the alerts of a metric their labels and details

  friend bool operator==(const rule&, const rule&) = default;
};

}  // namespace troupe::alerts
