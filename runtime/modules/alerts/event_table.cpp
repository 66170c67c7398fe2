#include "runtime/modules/alerts/event_table.hpp"

#include <troupe/support/private_text.hpp>
#include <troupe/support/setting_text.hpp>

namespace troupe::alerts {

error event_table::raise(const alert_event& event) {
  if (!is_plain_name(event.name))
    return {errc::bad_input, "the name of an event has 1 to 64 of a-z, 0-9 and _"};
  if (event.lasts < duration{0} || event.lasts > std::chrono::hours(24))
    return {errc::bad_input, "an event lasts for 0 to 24 hours"};
  label_map labels{{"event", event.name}};
  for (const auto& [name, value] : event.labels) {
    if (event.labels.size() > max_labels || !is_free_label(name) || name == "event") {
      return {errc::bad_input,
              "an event has up to 4 labels, named like those of a metric, but not alertname, "
              "severity, cluster, overflow or event"};
    }
    labels[name] = bounded_label(value);
  }
  const std::pair kind(event.name, event.level);
  const std::lock_guard hold(lock_);
  if (is_closed_) {
    return {errc::stopping,
            "the node has evaluated its alerts for the last time; raise the event earlier, at the "
            "latest in `save` of a module that uses \"alerts\""};
  }
  if (kinds_.size() >= max_kinds && !kinds_.contains(kind))
    return {errc::overloaded, "events of 256 names and levels last already"};
  std::map<label_map, entry>& lasting = kinds_[kind];
  if (lasting.size() >= max_of_kind && !lasting.contains(labels))
    return {errc::overloaded, "1,000 events of this name and level last already"};
  entry& raised = lasting[labels];
  raised.detail = bounded_text(public_part(event.detail));  // It is stored, and sent to channels.
  raised.lasts = event.lasts;
  return {};
}

void event_table::close() {
  const std::lock_guard hold(lock_);
  is_closed_ = true;
}

void event_table::advance(time_point now, bool expires) {
  const std::lock_guard hold(lock_);
  for (auto& [kind, lasting] : kinds_) {
    std::erase_if(lasting, [=](const auto& each) {
      return expires && !each.second.lasts && each.second.until <= now;
    });
    for (auto& [labels, each] : lasting) {
      if (each.lasts) each.until = now + *each.lasts;
      each.lasts.reset();
    }
  }
  std::erase_if(kinds_, [](const auto& each) { return each.second.empty(); });
}

// Higher levels come later, so theirs is the detail that stays.
finding_map event_table::findings(const rule& definition, bool includes_new) const {
  finding_map found;
  const std::lock_guard hold(lock_);
  for (const auto& [kind, lasting] : kinds_) {
    if (static_cast<int>(kind.second) < definition.threshold ||
        !matches_pattern(definition.pattern, kind.first)) {
      continue;
    }
    // One that is raised during an evaluation waits for the next, so that all rules see it at once.
    for (const auto& [labels, each] : lasting) {
      if (each.until || includes_new) found[labels] = each.detail;
    }
  }
  return found;
}

}  // namespace troupe::alerts
