#include "actors/modules/tracing/root_cause.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>

#include "actors/modules/tracing/link_ends.hpp"
#include "actors/modules/tracing/service_evidence.hpp"
#include "actors/modules/tracing/time_spent.hpp"

namespace troupe::tracing {
namespace {

using evidence_by_service = std::map<std::string_view, service_evidence>;

/// The cause with the most trouble among those that `service` calls during a change. Null if there is none.
service_evidence* cause_behind(const change& passive, evidence_by_service& services) {
  const std::string_view service = passive.where.at.service;
  std::pair<double, service_evidence*> best{0, nullptr};
  for (auto& [name, candidate] : services) {
    double weight = 0;
    for (const service_evidence::attribution& each : candidate.attributions) {
      const noted_origin& found = *each.origin;
      if (found.trace <= passive.last_trace && found.kind < symptom::queue &&
          std::ranges::count(found.place->path, service) > 0)
        weight += found.weight;
    }
    if (weight > best.first) best = {weight, &candidate};
  }
  return best.second;
}

bool is_stall(const change& found) { return found.is_brief && !found.is_failure; }

void file_change(const change& found, const visit_log& log, evidence_by_service& services) {
  const bool is_of_caller = belongs_to_caller(found, log);
  service_evidence& service =
      services[is_of_caller ? found.where.caller.service : found.where.at.service];
  if (!service.is_cause || !is_stall(found)) service.add(found, is_of_caller);
}

void file_changes(const std::vector<change>& changes, const visit_log& log,
                  evidence_by_service& services) {
  for (const change& each : changes) {
    if (!each.is_passive && !is_stall(each)) file_change(each, log, services);
  }
  for (const change& each : changes) {
    if (!each.is_passive || is_stall(each)) continue;
    if (service_evidence* behind = cause_behind(each, services)) {
      behind->add_follower(each);
    } else {
      file_change(each, log, services);
    }
  }
}

using member_use =
    std::map<std::string_view, std::pair<double, std::size_t>>;  // failures and visits by service

// Calls that find no member have no node.
bool follows_from(const cluster_event& loss, const member_use& use, const noted_origin& failure) {
  const instance& at = failure.place->where.at;
  if (!at.node.empty()) return at.node == loss.node && failure.kind == symptom::no_reply;
  return use.contains(at.service) || std::ranges::count(loss.services, at.service) > 0;
}

/// A lost member goes by the name of its service with most failed calls, or else with most calls.
std::string_view name_of_loss(const cluster_event& loss, const member_use& use) {
  const bool names_service =
      loss.type == cluster_event::kind::process_restart && !loss.services.empty();
  if (!use.empty() && !names_service)
    return std::ranges::max_element(use, {}, &member_use::value_type::second)->first;
  return loss.services.empty() ? loss.node : loss.services.front();
}

/// Whether more failures of the service begin on other members than follow from the loss.
bool fails_elsewhere(const service_evidence& service, const cluster_event& loss,
                     const origin_list& explained) {
  double lead = 0;
  for (const service_evidence::attribution& each : service.attributions) {
    const std::string_view node = each.origin->place->where.at.node;
    if (each.origin->delay == duration{0} && !node.empty() && node != loss.node)
      lead += each.origin->weight;
  }
  for (const noted_origin* each : explained) lead -= each->weight;
  return lead > 0;
}

void file_loss(const cluster_event& loss, const visit_log& log, evidence_by_service& services) {
  member_use use;
  duration last_use{0};
  for (const auto& [where, visits] : log.sites()) {
    if (where.at.node != loss.node) continue;
    use[where.at.service].second += visits.size();
    last_use = std::max(last_use, log.requests()[visits.back().trace].start);
  }
  origin_list failures = log.failures();
  std::erase_if(failures,
                [&](const noted_origin* each) { return !follows_from(loss, use, *each); });
  for (const noted_origin* each : failures)
    use[each->place->where.at.service].first += each->weight;
  const std::set<const noted_origin*> explained(failures.begin(), failures.end());
  for (auto& [other, service] : services) {
    std::erase_if(service.attributions, [&](const service_evidence::attribution& each) {
      return explained.contains(each.origin);
    });
    std::erase_if(service.followers,
                  [&](const noted_origin* each) { return explained.contains(each); });
  }
  const std::string_view name = name_of_loss(loss, use);
  service_evidence& service = services[name];
  const bool is_minor = !service.loss.empty() || fails_elsewhere(service, loss, failures);
  for (const noted_origin* each : failures) service.attributions.push_back({each});
  service.is_cause = true;
  service.was_in_use =
      service.was_in_use || !use.empty() || loss.type != cluster_event::kind::member_lost;
  if (is_minor) return service.remarks.push_back(concat({"on ", loss.node, " it ", loss.text}));
  service.lost_node = loss.node;
  service.loss =
      name == loss.node && !loss.text_of_member.empty() ? loss.text_of_member : loss.text;
  service.loss_time = last_use > duration{0} ? std::min(loss.time, last_use) : loss.time;
}

/// Every system has slow requests, so without a change only failures are suspicious.
void file_other_failures(const visit_log& log, evidence_by_service& services) {
  std::set<const noted_origin*> filed;
  for (const auto& [name, service] : services) {
    for (const service_evidence::attribution& each : service.attributions)
      filed.insert(each.origin);
    filed.insert(service.followers.begin(), service.followers.end());
  }
  for (const noted_origin* each : log.failures()) {
    if (filed.contains(each)) continue;
    service_evidence& service = services[each->place->where.at.service];
    if (!service.is_cause) service.attributions.push_back({each});
  }
}

/// A new version may also harm only the service that calls it.
void note_rollout(const cluster_event& rollout, const visit_log& log,
                  evidence_by_service& services) {
  std::set<std::string_view> concerned(rollout.services.begin(), rollout.services.end());
  for (const auto& [where, visits] : log.sites()) {
    if (where.is_link() && std::ranges::count(rollout.services, where.at.service) > 0)
      concerned.insert(where.caller.service);
  }
  for (auto& [name, service] : services) {
    if (concerned.contains(name)) service.remarks.push_back(rollout.text);
  }
}

/// Whether a slowdown lies on a link of the `cause`, and for the most part in its time.
bool shares_link(const change& slowdown, const evidence_by_service::value_type& cause) {
  const site& where = slowdown.where;
  if (where.kind != site_kind::link ||
      (where.caller.service != cause.first && where.at.service != cause.first))
    return false;
  return std::ranges::any_of(cause.second.changes, [&](const change* other) {
    const auto is_inside = [&](const noted_origin* each) {
      return each->trace >= other->first_trace && each->trace <= other->last_trace;
    };
    return !other->is_failure &&
           2 * std::ranges::count_if(slowdown.origins, is_inside) > std::ssize(slowdown.origins);
  });
}

/// Behind the first cause, one slow request makes no cause, and nor does a slow link to a greater cause.
void dismiss_side_effects(evidence_by_service& services) {
  std::multimap<std::pair<suspect_rank, double>, evidence_by_service::value_type*, std::greater<>>
      order;
  for (auto& entry : services) {
    const service_evidence& service = entry.second;
    if (service.is_cause && !(service.attributions.empty() && service.loss.empty()))
      order.emplace(std::pair(service.weigh(), service.score()), &entry);
  }
  std::vector<const evidence_by_service::value_type*> greater;
  const auto is_shared = [&](const change* found) {
    return std::ranges::any_of(greater,
                               [&](const auto* cause) { return shares_link(*found, *cause); });
  };
  for (const auto& [grade, entry] : order) {
    service_evidence& service = entry->second;
    const bool is_only_slow = service.loss.empty() && service.followers.empty() &&
                              std::ranges::none_of(service.changes, &change::is_failure);
    if (is_only_slow && !greater.empty())
      service.is_cause =
          service.slow_traces() > 1 && !std::ranges::all_of(service.changes, is_shared);
    if (service.is_cause) greater.push_back(entry);
  }
}

std::vector<suspect> rank(const evidence_by_service& services, std::size_t max_suspects) {
  duration first_start = duration::max();
  std::vector<std::pair<std::pair<suspect_rank, double>, const evidence_by_service::value_type*>>
      order;
  for (const auto& entry : services) {
    const service_evidence& service = entry.second;
    if (service.attributions.empty() && service.loss.empty()) continue;
    if (service.is_cause) first_start = std::min(first_start, service.since());
    order.push_back({{service.weigh(), service.score()}, &entry});
  }
  std::ranges::stable_sort(order, std::greater{}, [](const auto& each) { return each.first; });
  std::vector<suspect> out;
  for (const auto& [grade, entry] : order) {
    const auto& [name, service] = *entry;
    suspect found = service.describe(name, service.is_cause && service.since() <= first_start);
    if (found.is_cause || found.failed_requests + found.slow_requests > 0)
      out.push_back(std::move(found));
    if (out.size() == max_suspects) break;
  }
  return out;
}

/// A cause says nothing about its node if another version of the service has run there without it.
bool points_to_node(const suspect& found, const visit_log& log) {
  const auto is_other_version = [&](const auto& entry) {
    const site& where = entry.first;
    return where.at.service == found.service && where.at.node == found.node &&
           !where.version.empty() && where.version != found.version;
  };
  return found.is_cause && !found.node.empty() &&
         (found.version.empty() || std::ranges::none_of(log.sites(), is_other_version));
}

/// Several causes on one of several nodes point to that node.
void note_shared_nodes(std::vector<suspect>& suspects, const visit_log& log) {
  for (suspect& each : suspects) {
    const auto is_elsewhere = [&](const auto& entry) {
      return !entry.first.at.node.empty() && entry.first.at.node != each.node;
    };
    if (!points_to_node(each, log) || std::ranges::none_of(log.sites(), is_elsewhere)) continue;
    std::vector<std::string> others;
    for (const suspect& other : suspects) {
      if (&other != &each && other.node == each.node && points_to_node(other, log))
        others.push_back(other.service);
    }
    if (!others.empty())
      each.evidence.append(
          concat({"; look at ", each.node, ", where it also hit ", join(others, ", ")}));
  }
}

std::string summary_of(const root_cause& found, const evidence_by_service& services) {
  const std::vector<suspect>& suspects = found.suspects;
  if (suspects.empty() && found.baseline_traces == 0)
    return "No cause stands out: no traced request has failed, and no service has changed within "
           "these traces.";
  if (suspects.empty())
    return "No cause stands out: no traced request has failed, and no service has become clearly "
           "slower.";
  const suspect& first = suspects.front();
  if (first.is_cause) return first.evidence;
  if (first.failed_requests == 0) return concat({"No lasting cause stands out: ", first.evidence});
  const auto is_unseen = [](const service_evidence::attribution& each) {
    return each.origin->kind == symptom::unseen;
  };
  if (std::ranges::any_of(services.at(first.service).attributions, is_unseen))
    return concat({"The cause is not known: ", first.evidence});
  return concat(
      {"No cause stands out: failures are few and steady. Most begin at ", first.service, "."});
}

}  // namespace

root_cause find_root_cause(const trace_sequence& traces, std::span<const cluster_event> events,
                           const trace_sequence& healthy, std::size_t max_suspects,
                           std::size_t min_rare_visits) {
  const usual_calls usual(traces, healthy);
  const visit_log log(traces, healthy, usual);
  std::vector<change> changes = find_failures(log);
  std::ranges::move(find_slowdowns(log, min_rare_visits), std::back_inserter(changes));
  evidence_by_service services;
  file_changes(changes, log, services);
  for (const cluster_event& each : events) {
    if (each.type != cluster_event::kind::rollout) file_loss(each, log, services);
  }
  dismiss_side_effects(services);
  for (const change& each : changes) {
    if (is_stall(each)) file_change(each, log, services);
  }
  file_other_failures(log, services);
  for (const cluster_event& each : events) {
    if (each.type == cluster_event::kind::rollout) note_rollout(each, log, services);
  }
  root_cause out{.summary = {},
                 .suspects = rank(services, max_suspects),
                 .traces = log.current_requests().size(),
                 .times = largest_times(log)};
  describe_baseline(log, out);
  note_shared_nodes(out.suspects, log);
  out.summary = out.traces == 0 && out.suspects.empty()
                    ? "The cause is not known: there are no traces of this time."
                    : summary_of(out, services);
  return out;
}

root_cause find_root_cause(const trace_tree& trace, const trace_sequence& all,
                           const trace_sequence& healthy) {
  trace_tree alone = trace;
  alone.weight = 1;
  const usual_calls usual(all, healthy);
  const expectations expected = usual.of(alone);
  std::vector<origin> origins = failures_of(alone, expected);
  if (!alone.root().has_failed())
    std::ranges::copy(delays_of(alone, expected), std::back_inserter(origins));
  origin_notes notes;
  evidence_by_service services;
  for (const origin& found : origins) {
    const site& where = expected[found.index].failing_at;
    service_evidence& service = services[where.at.service];
    service.attributions.push_back({&notes.add(alone, 0, found, where)});
    service.is_cause = service.is_cause || found.kind != symptom::unseen;
  }
  root_cause out{
      .summary = "This request has not failed, and nothing in it is known to be slower than usual.",
      .suspects = rank(services, max_shown_suspects),
      .traces = 1};
  if (!out.suspects.empty())
    out.summary =
        concat({out.is_known() ? "" : "The cause is not known: ", out.suspects.front().evidence});
  return out;
}

}  // namespace troupe::tracing
