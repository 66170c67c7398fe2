#include "actors/modules/alerts/rule_state.hpp"

#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

namespace troupe::alerts {

void rule_state::update(const rule& definition, time_point now, const finding_map& findings) {
  const auto hold = [&](const label_map& labels, std::string_view detail) {
    instance& found = instances_.try_emplace(labels, instance{now, now}).first->second;
    found.last_held = now;
    found.detail = bounded_text(public_part(detail));  // It is stored, and sent to channels.
    found.is_firing = found.is_firing || now - found.since >= definition.pending_for;
  };
  const label_map overflow{{"overflow", "true"}};
  std::size_t left_out = 0;
  for (const auto& [labels, detail] : findings) {
    if (instances_.contains(labels) ||
        instances_.size() - instances_.count(overflow) < max_alerts) {
      hold(labels, detail);
    } else {
      ++left_out;
    }
  }
  if (left_out > 0) hold(overflow, concat({"it holds for ", std::to_string(left_out), " more"}));
  std::erase_if(instances_, [&](const auto& entry) {
    const instance& each = entry.second;
    return each.last_held != now &&
           (!each.is_firing || now - each.last_held >= definition.keep_firing);
  });
}

std::vector<alert> rule_state::alerts(const rule& definition) const {
  std::vector<alert> out;
  out.reserve(instances_.size());
  for (const auto& [labels, each] : instances_) {
    out.push_back({.rule = definition.name,
                   .severity = definition.severity,
                   .labels = labels,
                   .group = definition.group,
                   .inhibited_by = definition.inhibited_by,
                   .summary = definition.summary,
                   .detail = each.detail,
                   .is_firing = each.is_firing,
                   .is_resolved_by_person = definition.is_resolved_by_person});
  }
  return out;
}

}  // namespace troupe::alerts
