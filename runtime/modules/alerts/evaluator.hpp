#pragma once

#include <troupe/anomalies.hpp>
#include <troupe/node.hpp>

#include <functional>

#include "actors/alerts/metric_window.hpp"
#include "actors/alerts/rule_state.hpp"
#include "runtime/modules/alerts/event_table.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::alerts {

/// What rules can look at.
struct rule_sources {
  std::shared_ptr<telemetry::metrics> metrics;
  std::function<std::vector<objective_status_ptr>()> objectives;
  std::function<std::vector<component_health>()> health;
  const anomalies_handle* anomalies = nullptr;  // null without that module
};

struct rule_status {
  std::string name;
  std::string condition;
  alert_severity severity = alert_severity::warning;
  bool is_default = false;
  std::string problem = {};  // why it cannot be evaluated, wholly or in part
};

[[nodiscard]] rule_status status_of(const rule& definition);

struct evaluation {
  std::vector<alert> alerts = {};  // the firing ones first, and among them the gravest
  std::vector<rule_status> rules = {};
};

/// Evaluates the rules on one node. It reads each source once in a round, and only if a rule needs it.
/// Only `events` is thread-safe.
class evaluator {
 public:
  /// A metric is read for so many sets of values of the labels `by`, the first in alphabetical order.
  static constexpr std::size_t max_label_sets = 1000;

  explicit evaluator(rule_sources sources) : sources_(std::move(sources)) {}

  /// A rule keeps its alerts, and its window if its query is the same. See `metric_window` for `start`.
  void set_rules(std::vector<rule> rules, std::optional<time_point> start);
  [[nodiscard]] evaluation evaluate(time_point now);
  [[nodiscard]] event_table& events() noexcept { return events_; }
  /// Drops the events and alerts for which `is_removed(labels, detail)` is true.
  void remove_if(const auto& is_removed) {
    events_.remove_if(is_removed);
    for (watched_rule& each : rules_) {
      each.state.remove_if(is_removed);
      std::erase_if(each.explanation,
                    [&](const auto& found) { return is_removed(found.first, found.second); });
    }
  }

 private:
  struct watched_rule {
    rule definition;
    metric_window window;
    rule_state state = {};
    finding_map explanation = {};
  };

  void explain(watched_rule& watched, finding_map& findings) const;

  rule_sources sources_;
  event_table events_;
  std::vector<watched_rule> rules_;
};

}  // namespace troupe::alerts
