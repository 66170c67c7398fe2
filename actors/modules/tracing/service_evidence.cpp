#include "actors/modules/tracing/service_evidence.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

#include "actors/modules/tracing/waterfall.hpp"

namespace troupe::tracing {
namespace {

using attribution_list = std::vector<service_evidence::attribution>;

/// The value with the most weight, and its part of all.
template <class Project>
auto most_common(const attribution_list& attributions, const Project& project) {
  std::map<decltype(project(attributions.front())), double> weights;
  double total = 0;
  for (const service_evidence::attribution& each : attributions) {
    weights[project(each)] += each.origin->weight;
    total += each.origin->weight;
  }
  const auto best =
      std::ranges::max_element(weights, {}, [](const auto& entry) { return entry.second; });
  return std::pair(best->first, best->second / total);
}

template <class Project>
std::string common_text(const attribution_list& attributions, const Project& project) {
  const auto [text, ratio] = most_common(attributions, project);
  return std::string(ratio >= 0.8 ? text : "");
}

std::string_view node_of(const service_evidence::attribution& each) {
  const site& where = each.origin->place->where;
  return each.is_of_caller ? where.caller.node : where.at.node;
}

std::string milliseconds_text(double ms) {
  return time_text(
      duration(static_cast<duration::rep>(std::min(ms, in_milliseconds(max_span_time)) * 1e6)));
}

std::string slowness_text(const change& largest) {
  const site& where = largest.where;
  const std::string times = concat(
      {milliseconds_text(largest.during_ms), " instead of ", milliseconds_text(largest.before_ms)});
  const std::string_view brief =
      largest.is_over ? "stalled briefly, with " : "was slow in its latest requests, with ";
  const std::string_view verb = largest.is_brief ? brief : "was slow, with ";
  if (where.kind != site_kind::link) return concat({verb, times});
  return concat({verb, times, " between ", where.caller.service, " and ", where.at.service});
}

std::string verb_of(const attribution_list& attributions, const change* slowdown, bool is_first) {
  const auto kind_of = [](const service_evidence::attribution& each) { return each.origin->kind; };
  const symptom kind = most_common(attributions, kind_of).first;
  const service_evidence::attribution& example = *std::ranges::find(attributions, kind, kind_of);
  const std::string_view error = example.origin->place->error;
  const std::string_view first = is_first ? " first" : "";
  if (example.is_of_caller && kind != symptom::slow)
    return "did not reach the services that it calls";
  switch (kind) {
    case symptom::crash: return concat({"crashed", first});
    case symptom::error: return concat({"failed", first, " (", error, ")"});
    case symptom::timeout: return "took too long";
    case symptom::no_reply:
      return error.empty() ? "did not respond" : concat({"did not respond (", error, ")"});
    case symptom::slow:
      if (slowdown != nullptr) return slowness_text(*slowdown);
      return concat({"was slow, by ", time_text(example.origin->delay), " for example"});
    case symptom::queue: return "let calls wait in its queue";
    case symptom::rejection: return "rejected calls";
    case symptom::open_breaker: return "had its breaker open";
    case symptom::unseen: break;
  }
  return "or something that it calls was at fault, and its spans are missing";
}

std::string effects_of(const suspect& found, const attribution_list& attributions) {
  const auto counted = [](double count, std::string_view noun) {
    return count == 0 ? "" : concat({count_text(count), " ", noun, count < 1.5 ? "" : "s"});
  };
  const std::string failed = counted(found.failed_requests, "failure");
  const std::string slow = counted(found.slow_requests, "slow request");
  if (failed.empty() && slow.empty()) return "no request has failed of it";
  const auto root_of = [](const service_evidence::attribution& each) {
    return std::string_view(each.origin->place->root);
  };
  // A second lost member may have taken all attributions, and left the followers.
  const std::string_view root =
      attributions.empty() ? "" : most_common(attributions, root_of).first;
  return concat({failed, failed.empty() || slow.empty() ? "" : " and ", slow,
                 root.empty() ? "" : " of ", root,
                 found.failed_requests + found.slow_requests < 1.5 ? " follows" : " follow",
                 " from it"});
}

double requests_with(consequence effect, const service_evidence& service) {
  double count = 0;
  for (const service_evidence::attribution& each : service.attributions)
    count += each.origin->effect == effect ? each.origin->weight : 0;
  // What came before the cause does not follow from it.
  const duration since = service.since();
  for (const noted_origin* each : service.followers)
    count += each->effect == effect && each->end >= since ? each->weight : 0;
  return count;
}

double slow_requests_of(const service_evidence& service, double min_added) {
  double count = 0;
  for (const auto& [trace, delay] : service.delays)
    count += delay.second >= min_added ? delay.first : 0;
  return count;
}

bool is_failure(const service_evidence::attribution& each) {
  return each.origin->delay == duration{0};
}

double lost_time(const change& slowdown) {
  return (slowdown.during_ms - slowdown.before_ms) * static_cast<double>(slowdown.origins.size());
}

/// Those that the sentence is about: the failures, if they have reached requests.
attribution_list main_attributions(const service_evidence& service, double failed_requests) {
  attribution_list out = service.attributions;
  const bool wants_failures = failed_requests > 0 || service.delays.empty();
  std::erase_if(out, [&](const service_evidence::attribution& each) {
    return is_failure(each) != wants_failures;
  });
  return out.empty() ? service.attributions : out;
}

void describe_period(const service_evidence& service, suspect& out) {
  duration last = service.since();
  for (const service_evidence::attribution& each : service.attributions)
    last = std::max(last, each.origin->end);
  out.last_seen = std::chrono::system_clock::time_point(last);
  const std::vector<const change*>& changes = service.changes;
  out.has_start = changes.empty() || std::ranges::min(changes, {}, &change::first_trace)->has_start;
  out.is_over =
      service.loss.empty() && !changes.empty() && std::ranges::all_of(changes, &change::has_end);
  out.is_slower = service.is_cause && service.largest_slowdown != nullptr;
}

}  // namespace

void service_evidence::add(const change& found, bool is_of_caller) {
  is_cause = is_cause || found.is_failure || !found.is_brief;
  changes.push_back(&found);
  strength += found.strength;
  for (const noted_origin* each : found.origins) attributions.push_back({each, is_of_caller});
  if (found.is_failure) {
    has_new_failures = has_new_failures || !(found.is_steady || found.is_brief);
    return;
  }
  if (largest_slowdown == nullptr || lost_time(found) > lost_time(*largest_slowdown))
    largest_slowdown = &found;
  add_follower(found);
}

void service_evidence::add_follower(const change& found) {
  if (found.is_failure)
    followers.insert(followers.end(), found.origins.begin(), found.origins.end());
  for (std::size_t index = 0; index < found.added.size(); ++index) {
    auto& [weight, added] = delays[found.origins[index]->trace];
    weight = found.origins[index]->weight;
    added += found.added[index];
  }
}

duration service_evidence::since() const {
  duration first = attributions.empty() ? loss_time : duration::max();
  for (const attribution& each : attributions) first = std::min(first, each.origin->start);
  return first;
}

std::ptrdiff_t service_evidence::slow_traces() const {
  return std::ranges::count_if(
      delays, [](const auto& entry) { return entry.second.second >= slow_request_ratio; });
}

suspect_rank service_evidence::weigh() const {
  if (!is_cause) return suspect_rank::no_cause;
  const bool has_failed = requests_with(consequence::failed_request, *this) > 0;
  if (has_failed && (has_new_failures || !loss.empty())) return suspect_rank::new_failures;
  if (was_in_use) return suspect_rank::lost_member;
  if (slow_requests_of(*this, slow_request_ratio) > 0 || (has_failed && strength > 0))
    return suspect_rank::slow_requests;
  if (has_failed) return suspect_rank::steady_failures;
  return std::ranges::any_of(attributions, is_failure) ? suspect_rank::hidden_failures
                                                       : suspect_rank::harmless_slowness;
}

// A busy service that drifts a little delays more requests than a rare one that is broken. So between slow services the
// size of the change counts most.
double service_evidence::score() const {
  double harm = requests_with(consequence::failed_request, *this) +
                requests_with(consequence::slow_request, *this) / doublings_of_failure;
  const suspect_rank grade = weigh();
  if (grade == suspect_rank::no_cause) return harm;
  for (const auto& [trace, delay] : delays) {
    const double rest = std::max(1 - delay.second, std::exp2(-doublings_of_failure));
    harm -= delay.first * std::log2(rest) / doublings_of_failure;
  }
  const bool is_slow =
      grade == suspect_rank::slow_requests || grade == suspect_rank::harmless_slowness;
  return is_slow && strength > 0 ? strength * std::log2(2 + harm) : harm;
}

suspect service_evidence::describe(std::string_view service, bool is_first) const {
  suspect out{.service = std::string(service),
              .node = lost_node,
              .is_cause = is_cause,
              .path = {std::string(service)},
              .failed_requests = requests_with(consequence::failed_request, *this),
              .slow_requests = requests_with(consequence::slow_request, *this) +
                               slow_requests_of(*this, slow_request_ratio),
              .since = std::chrono::system_clock::time_point(since())};
  describe_period(*this, out);
  const attribution_list main = main_attributions(*this, out.failed_requests);
  if (!main.empty()) {
    auto path = most_common(main, [](const attribution& each) {
                  return std::pair(each.origin->place, each.is_of_caller);
                }).first.first->path;
    path.erase(path.begin(), std::ranges::find(path, service));
    if (!path.empty()) out.path.assign(path.begin(), path.end());
  }
  if (loss.empty()) {
    out.node = common_text(main, node_of);
    attribution_list own = main;
    std::erase_if(own, [](const attribution& each) { return each.is_of_caller; });
    if (!own.empty())
      out.version = common_text(
          own, [](const attribution& each) { return each.origin->place->where.version; });
  }
  const std::string place =
      out.node.empty() || out.node == service ? "" : concat({" on ", out.node});
  out.evidence = concat({service, place, out.version.empty() ? " " : ", version ", out.version,
                         out.version.empty() ? "" : ", ",
                         loss.empty() ? verb_of(main, largest_slowdown, is_first) : loss, "; ",
                         effects_of(out, main), remarks.empty() ? "" : "; ", join(remarks, "; ")});
  return out;
}

}  // namespace troupe::tracing
