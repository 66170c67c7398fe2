#pragma once

#include <troupe/anomalies.hpp>
#include <troupe/module/metric_registry.hpp>
#include <troupe/node.hpp>

#include <functional>
#include <set>

#include "actors/modules/alerts/metric_window.hpp"
#include "actors/modules/alerts/rule_state.hpp"
#include "runtime/modules/alerts/event_table.hpp"

namespace troupe::alerts {

using alert_filter = std::function<bool(const label_map& labels, const std::string& detail)>;
using labelled_details = std::set<std::pair<label_map, std::string>>;

/// What rules can look at.
struct rule_sources {
  std::shared_ptr<metric_registry> metrics;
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
  bool has_thrown = false;   // its source; its alerts then stay as they are
};

[[nodiscard]] rule_status status_of(const rule& definition);

struct evaluation {
  std::vector<alert> alerts = {};  // the firing ones first, and among them the gravest
  std::vector<rule_status> rules = {};
  labelled_details explanations = {};  // the events that rules keep for `explained_by`
};

/// `occurrences` are the rules on what has happened: events, anomalies, and counters that have risen. The others are
/// about the state of the node, which its stop changes.
enum class rule_scope : std::uint8_t { all, occurrences, events };

/// Evaluates the rules on one node. It reads each source once in a round, and only if a rule needs it.
class evaluator {
 public:
  /// A metric is read for so many sets of values of the labels `by`, the first in alphabetical order.
  static constexpr std::size_t max_label_sets = 1000;

  evaluator(rule_sources sources, event_table& events)
      : sources_(std::move(sources)), events_(events) {}

  /// A rule keeps its alerts, and its window if its query is the same. See `metric_window` for `start`.
  void set_rules(std::vector<rule> rules, std::optional<time_point> start);
  /// Takes over the alerts of an evaluator that is lost. They stay until their windows are full again.
  void resume(const std::vector<alert>& alerts, time_point now);
  /// Rules outside of `scope` keep their alerts as they are.
  [[nodiscard]] evaluation evaluate(time_point now, rule_scope scope = rule_scope::all);
  void remove_if(const alert_filter& is_removed);

 private:
  struct watched_rule {
    rule definition;
    metric_window window;
    rule_state state = {};
    finding_map explanation = {};
  };

  void explain(watched_rule& watched, finding_map& findings) const;

  rule_sources sources_;
  event_table& events_;
  std::vector<watched_rule> rules_;
  std::set<std::string> metric_names_;  // that the rules read
  bool has_evaluated_ = false;
};

}  // namespace troupe::alerts
