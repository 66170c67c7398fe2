#pragma once

#include "actors/modules/alerts/rule.hpp"

namespace troupe::alerts {

/// The sets of labels for which the condition of a rule holds now, each with what was measured.
using finding_map = std::map<label_map, std::string>;

/// The alerts of one rule on one node.
///
///            holds             has held for `pending_for`
///   (none) --------> pending ------------------------------> firing
///      ^                | does not hold                         | has not held for `keep_firing`
///      +----------------+---------------------------------------+
///
/// So a flapping value either never fires, or fires once.
class rule_state {
 public:
  /// Further findings are counted in one more alert, with the label `overflow`.
  static constexpr std::size_t max_alerts = 50;

  void update(const rule& definition, time_point now, const finding_map& findings);
  /// Takes over an alert. If it fires, its condition counts as holding until `held_until`.
  void resume(const alert& earlier, time_point now, time_point held_until) {
    instances_[earlier.labels] = {now, held_until, earlier.detail, earlier.is_firing};
  }
  [[nodiscard]] std::vector<alert> alerts(const rule& definition) const;
  /// Drops the alerts for which `is_removed(labels, detail)` is true.
  void remove_if(const auto& is_removed) {
    std::erase_if(instances_,
                  [&](const auto& each) { return is_removed(each.first, each.second.detail); });
  }

 private:
  struct instance {
    time_point since;
    time_point last_held;
    std::string detail = {};
    bool is_firing = false;
  };

  std::map<label_map, instance> instances_;
};

}  // namespace troupe::alerts
