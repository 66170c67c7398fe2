#include "actors/modules/alerts/ledger.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::alerts {
namespace {

constexpr std::size_t max_named_nodes = 10;

history_entry entry_of(store_time now, const char* event, const alert& subject,
                       std::string detail) {
  return {.time = now,
          .event = event,
          .rule = subject.rule,
          .severity = std::string(to_string(subject.severity)),
          .labels = subject.labels,
          .detail = std::move(detail)};
}

std::map<std::string, alert> merged(const std::map<std::string, node_report>& reports) {
  std::map<std::string, alert> all;
  for (const auto& [id, report] : reports) {
    for (const alert& each : report.alerts) {
      alert& sum = all.try_emplace(each.key(), each).first->second;
      if (each.is_firing && !sum.is_firing) sum.detail = each.detail;
      sum.is_firing = sum.is_firing || each.is_firing;
      sum.is_resolved_by_person |= each.is_resolved_by_person;
      if (sum.nodes.size() < max_named_nodes && std::ranges::count(sum.nodes, report.name) == 0)
        sum.nodes.push_back(report.name);
    }
  }
  for (auto& [key, each] : all) std::ranges::sort(each.nodes);
  return all;
}

// A node in a loop of crashes never runs long enough to drop reports by their age. Living nodes may share a
// name, so many stay.
void drop_oldest_incarnation(std::map<std::string, node_report>& reports, const std::string& name) {
  constexpr std::size_t max_incarnations = 64;
  std::vector<std::pair<store_time, std::string>> found;
  for (const auto& [id, report] : reports) {
    if (report.name == name) found.emplace_back(report.time, id);
  }
  if (found.size() > max_incarnations) reports.erase(std::ranges::min_element(found)->second);
}

// The first alert of a rule always has room, so that a flood of one rule hides no other.
bool has_room(const std::map<std::string, alert>& active, const alert& added) {
  return active.size() < ledger::max_alerts ||
         std::ranges::none_of(
             active, [&](const auto& each) { return each.second.rule == added.rule; });
}

bool silences_alert(const silence& entry, const alert& subject) {
  return matches_pattern(entry.rule, subject.rule) &&
         std::ranges::all_of(entry.labels, [&](const auto& wanted) {
           const auto found = subject.labels.find(wanted.first);
           return found != subject.labels.end() && matches_pattern(wanted.second, found->second);
         });
}

bool inhibits(const alert& cause, const alert& subject) {
  return std::ranges::count(subject.inhibited_by, cause.rule) > 0 &&
         std::ranges::all_of(cause.labels, [&](const auto& label) {
           const auto found = subject.labels.find(label.first);
           return found == subject.labels.end() || found->second == label.second;
         });
}

bool is_routed(const channel_route& route, const alert& subject) {
  const auto fits = [&](const std::string& rule) { return matches_pattern(rule, subject.rule); };
  return std::ranges::count(route.severities, subject.severity) > 0 &&
         std::ranges::any_of(route.rules, fits);
}

// An alert that fires again before its end was notified simply goes on.
void follow_members(const ledger& state, alert_group& group, store_time now) {
  for (auto& [key, member] : group.members) {
    const auto current = state.active.find(key);
    if (current != state.active.end()) {
      const store_time since = member.content.since;
      member.content = current->second;
      member.content.since = since;
    } else if (!member.content.has_ended()) {
      member.content.ended = now;
    }
  }
  std::erase_if(group.members, [&](const auto& entry) {
    return !entry.second.is_notified && !state.muted_by(entry.second.content, now).empty();
  });
  group.last_seen = now;
}

bool has_changes(const alert_group& group) {
  return std::ranges::any_of(group.members, [](const auto& entry) {
    return !entry.second.is_notified || entry.second.content.has_ended();
  });
}

bool is_change_due(const channel_route& route, const alert_group& group, store_time now) {
  return has_changes(group) &&
         now >= (group.notifications == 0 ? group.started + route.group_wait
                                          : group.last_change + route.group_interval);
}

bool is_repeat_due(const ledger& state, const channel_route& route, const alert_group& group,
                   store_time now) {
  if (group.notifications == 0 || route.repeat.count() == 0 || now < group.last_sent + route.repeat)
    return false;
  return route.needs_refresh || std::ranges::any_of(group.members, [&](const auto& entry) {
           return state.muted_by(entry.second.content, now).empty();
         });
}

// An alert that has ended before it was notified is sent as firing, and as resolved the next time.
notification flush_group(const std::string& channel, const std::string& name, alert_group& group,
                         store_time now) {
  const bool is_repeat = !has_changes(group);
  if (!is_repeat) group.last_change = now;
  group.last_sent = now;
  const std::string incident = concat(
      {hash_text(concat({channel, "\n", name})), "-", std::to_string(group.started.count())});
  notification out{.id = concat({incident, "-", std::to_string(++group.notifications)}),
                   .incident = incident,
                   .group = name,
                   .time = now,
                   .is_repeat = is_repeat};
  for (const auto& [key, member] : group.members) {
    out.alerts.push_back(member.content);
    if (!member.is_notified) out.alerts.back().ended = {};
  }
  std::ranges::stable_sort(out.alerts, [](const alert& a, const alert& b) {
    return std::pair(!a.has_ended(), a.severity) > std::pair(!b.has_ended(), b.severity);
  });
  std::erase_if(group.members, [](const auto& entry) {
    return entry.second.is_notified && entry.second.content.has_ended();
  });
  for (auto& [key, member] : group.members) member.is_notified = true;
  return out;
}

using group_map = std::map<std::string, alert_group>;

std::vector<notification> flush_due(const ledger& state, const channel_route& route,
                                    group_map& named, store_time now, std::size_t waiting) {
  std::vector<notification> out;
  for (auto& [name, group] : named) {
    follow_members(state, group, now);
    if (group.members.empty() || waiting + out.size() >= ledger::max_waiting) continue;
    if (is_change_due(route, group, now) ||
        (waiting == 0 && is_repeat_due(state, route, group, now)))
      out.push_back(flush_group(route.channel, name, group, now));
  }
  std::erase_if(named, [](const auto& entry) { return entry.second.members.empty(); });
  return out;
}

// The incident has no time in it, so an alert that returns joins it for as long as it is open. The id stays in
// the history, and so is not made from labels, which may be personal data.
void identify_own_incident(notification& message, const channel_route& route,
                           std::size_t position) {
  message.incident = hash_text(concat({route.cluster, "\n", route.channel, "\n", message.group}));
  message.group = message.alerts.front().group;
  message.id = concat({hash_text(route.channel), "-", std::to_string(message.time.count()), "-",
                       std::to_string(position)});
}

}  // namespace

bool notification::is_resolved() const { return std::ranges::all_of(alerts, &alert::has_ended); }

alert_severity notification::severity() const {
  const bool counts_ended = is_resolved();
  alert_severity highest = alert_severity::info;
  for (const alert& each : alerts) {
    if (counts_ended || !each.has_ended()) highest = std::max(highest, each.severity);
  }
  return highest;
}

history ledger::update(const std::string& node_id, node_report report, store_time oldest) {
  const store_time now = report.time;
  const std::string name = report.name;
  reports[node_id] = std::move(report);
  const auto with_lost_nodes = merged(reports);
  std::erase_if(reports, [&](const auto& entry) {
    return entry.second.alerts.empty() || entry.second.time < oldest;
  });
  drop_oldest_incarnation(reports, name);
  const auto current = merged(reports);
  history events;
  std::erase_if(active, [&](const auto& entry) {
    if (current.contains(entry.first)) return false;
    const bool is_lost = with_lost_nodes.contains(entry.first);
    events.push_back(entry_of(now, "resolved", entry.second,
                              is_lost ? "the node on which it fired has stopped reporting" : ""));
    return true;
  });
  for (const auto& [key, each] : current) {
    if (const auto known = active.find(key); known != active.end()) {
      known->second.detail = each.detail;
      known->second.nodes = each.nodes;
      known->second.is_resolved_by_person = each.is_resolved_by_person;
    } else if (each.is_firing && has_room(active, each)) {
      active.emplace(key, each).first->second.since = now;
      events.push_back(entry_of(now, "firing", each, each.detail));
    }
  }
  std::erase_if(silences, [&](const silence& each) { return each.until <= now; });
  for (auto& [channel, named] : groups)
    std::erase_if(named, [&](const auto& entry) { return entry.second.last_seen < now - max_age; });
  std::erase_if(groups, [](const auto& entry) { return entry.second.empty(); });
  return events;
}

std::vector<notification> ledger::notify(const channel_route& route, store_time now,
                                         std::size_t waiting) {
  group_map& shared = groups[route.channel];
  group_map& own = groups[concat({route.channel, "/own"})];
  for (const auto& [key, each] : active) {
    if (!is_routed(route, each) || !muted_by(each, now).empty()) continue;
    // While the channel is down, ended alerts pile up. Then the group takes those that find no room.
    const bool is_apart = own.contains(key) || (route.has_incidents && each.is_resolved_by_person &&
                                                own.size() < max_waiting);
    group_map& named = is_apart ? own : shared;
    auto& members = named.try_emplace(is_apart ? key : each.group, alert_group{.started = now})
                        .first->second.members;
    if (members.size() < max_alerts) members.try_emplace(key, alert_group::member{each});
  }
  std::vector<notification> out = flush_due(*this, route, shared, now, waiting);
  for (notification& message : flush_due(*this, route, own, now, waiting + out.size())) {
    if (message.is_resolved()) continue;
    identify_own_incident(message, route, waiting + out.size());
    out.push_back(std::move(message));
  }
  std::erase_if(groups, [](const auto& entry) { return entry.second.empty(); });
  return out;
}

std::string ledger::muted_by(const alert& subject, store_time now) const {
  for (const silence& each : silences) {
    if (each.until > now && silences_alert(each, subject)) return concat({"silence ", each.id});
  }
  if (subject.inhibited_by.empty()) return {};
  for (const auto& [key, cause] : active) {
    if (inhibits(cause, subject)) return concat({"rule ", cause.rule});
  }
  return {};
}

error ledger::add_silence(silence added, store_time now) {
  std::erase_if(silences, [&](const silence& each) { return each.until <= now; });
  if (silences.size() >= max_silences)
    return {errc::too_large, "there are 200 silences at most; end one with `alerts unsilence`"};
  silences.push_back(std::move(added));
  return {};
}

}  // namespace troupe::alerts
