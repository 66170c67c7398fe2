#pragma once

#include <initializer_list>
#include <map>
#include <string>
#include <utility>

#include "chaos/discovery/drills/node_session.hpp"

namespace troupe::chaos {

/// The changes of metrics that a drill expects. A series that is watched must change by exactly what was
/// added to it, so it must stay the same if nothing was.
class metric_ledger {
 public:
  explicit metric_ledger(node_session& node) : node_(node), before_(read_settled()) {}

  /// Each of `labels` selects series as in `metrics_page::sum`.
  void watch(const std::string& name, std::initializer_list<std::string> labels = {""}) {
    for (const auto& selected : labels) changes_[{name, selected}] = 0;
  }

  /// A series that is not watched is ignored, because it may not exist with these settings.
  void add(const std::string& name, const std::string& labels = {}, double change = 1) {
    if (const auto found = changes_.find({name, labels}); found != changes_.end())
      found->second += change;
  }

  /// Watches the counts of answers, for `add_answer`.
  void watch_answers() {
    watch("troupe_requests_total", {"whole", "partial", "cached", "failed", "rate_limited"});
    watch("troupe_sla_answers_total", {"\"yes\"", "\"no\""});
  }

  void add_answer(const sent_request& answer) {
    const bool is_limited = answer.kind() == "rate_limited";
    add("troupe_requests_total", *answer.outcome || is_limited ? answer.kind() : "failed");
    if (!is_limited) add("troupe_sla_answers_total", *answer.outcome ? "\"yes\"" : "\"no\"");
  }

  /// Lets a quarter of a second pass, and throws if a series has changed otherwise than expected.
  void compare(std::string_view moment) const {
    const auto after = read_settled();
    for (const auto& [series, change] : changes_) {
      const auto& [name, labels] = series;
      node_.expect_equal(after.sum(name, labels) - before_.sum(name, labels), change,
                         concat({"the change of ", name, "{", labels, "} ", moment}));
    }
  }

 private:
  [[nodiscard]] metrics_page read_settled() const {
    node_.wait(250ms);  // Actors hand over their counts every 100 ms.
    return node_.metrics();
  }

  node_session& node_;
  const metrics_page before_;
  std::map<std::pair<std::string, std::string>, double> changes_;  // by name and labels
};

/// Keeps the breakers of all stages closed, whatever the stages do, or with "reset" lets them work again.
inline void order_stage_breakers(const node_session& node, std::string_view order) {
  if (!node.settings.breaker.enabled) return;
  for (const auto stage : all_stages) node.order_breaker(to_string(stage), order);
}

/// Throws unless `actual` is `expected`, or later by at most `tolerance`.
inline void expect_time(duration actual, duration expected, duration tolerance,
                        std::string_view subject) {
  if (actual >= expected && actual <= expected + tolerance) return;
  const auto in_microseconds = [](duration time) {
    return static_cast<double>(time.count()) / 1e3;
  };
  node_session::expect_equal(in_microseconds(actual), in_microseconds(expected),
                             concat({subject, " in microseconds"}));
}

}  // namespace troupe::chaos
