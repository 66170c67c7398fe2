#include "actors/modules/anomalies/correlator.hpp"

#include <algorithm>
#include <tuple>

namespace troupe::anomalies {
namespace {

bool has_series(const incident& group, std::string_view series) {
  return std::ranges::any_of(group.anomalies, [&](const anomaly& part) {
    return part.series == series || (!part.partner.empty() && part.partner == series);
  });
}

}  // namespace

incident& correlator::incident_for(const anomaly& found) {
  const auto is_near = [&](const anomaly& other) {
    return std::chrono::abs(other.since - found.since) <= options_.window ||
           std::chrono::abs(other.time - found.time) <= options_.window;
  };
  incident* neighbour = nullptr;
  for (incident& group : incidents_) {
    if (!group.is_open) continue;
    if (has_series(group, found.series)) return group;
    if (std::ranges::any_of(group.anomalies, is_near) || has_series(group, found.partner))
      neighbour = &group;
  }
  if (neighbour != nullptr) return *neighbour;
  if (!incidents_.empty() && incidents_.size() >= options_.max_incidents) {
    const auto closed = std::ranges::find(incidents_, false, &incident::is_open);
    incidents_.erase(closed == incidents_.end() ? incidents_.begin() : closed);
  }
  return incidents_.emplace_back(
      incident{.id = ++last_id_, .since = found.since, .until = found.time});
}

const incident& correlator::add(anomaly found) {
  incident& group = incident_for(found);
  group.since = std::min(group.since, found.since);
  group.until = std::max(group.until, found.time);
  group.level = std::max(group.level, found.level);
  const auto same = std::ranges::find_if(group.anomalies, [&](const anomaly& part) {
    return part.series == found.series && part.partner == found.partner;
  });
  if (same != group.anomalies.end()) {
    const moment since = std::min(same->since, found.since);
    if (std::tie(found.level, found.score) > std::tie(same->level, same->score))
      *same = std::move(found);
    same->since = since;
  } else if (group.anomalies.size() < options_.max_anomalies) {
    group.anomalies.push_back(std::move(found));
  } else {
    ++group.omitted;
  }
  std::ranges::stable_sort(group.anomalies, {}, &anomaly::since);
  return group;
}

void correlator::extend(std::string_view series, moment time) {
  for (incident& group : incidents_)
    if (group.is_open && has_series(group, series)) group.until = std::max(group.until, time);
}

std::vector<incident> correlator::advance(moment now) {
  std::vector<incident> closed;
  for (incident& group : incidents_) {
    if (!group.is_open || now - group.until < options_.quiet_time) continue;
    group.is_open = false;
    closed.push_back(group);
  }
  return closed;
}

}  // namespace troupe::anomalies
