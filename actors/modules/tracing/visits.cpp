#include "actors/modules/tracing/visits.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::tracing {
namespace {

// It is added to both sides of each comparison of times. A busy host lets any thread wait for a few time slices.
constexpr double noise_ms = 10;

/// The spans of one trace at one site.
struct site_sums {
  duration own{0};
  duration critical{0};
  duration critical_with_failed{0};
  duration fast{0};
  std::ptrdiff_t baseline_lead = 0;
  std::size_t longest = tree_span::none;  // of those that have succeeded
  const noted_origin* failure = nullptr;

  void add(const trace_tree& tree, std::size_t index, duration fast_time) {
    const tree_span& each = tree.spans[index];
    critical_with_failed += each.critical;
    if (each.data.code != errc::none) return;
    own = std::min(max_span_time, own + each.own);
    critical += each.critical;
    fast = std::min(max_span_time, fast + std::min(max_span_time, fast_time));
    if (longest == tree_span::none || each.own > tree.spans[longest].own) longest = index;
  }

  [[nodiscard]] visit result(const trace_tree& tree, std::size_t trace, const site& where,
                             origin_notes& notes) const {
    visit out{
        .trace = static_cast<std::uint32_t>(trace), .slowdown = not_timed, .failure = failure};
    if (longest == tree_span::none) return out;
    const double own_ms = in_milliseconds(own);
    out.spent_ms = static_cast<float>(own_ms);
    out.slowdown =
        static_cast<float>(std::log2((own_ms + noise_ms) / (in_milliseconds(fast) + noise_ms)));
    out.waited = static_cast<float>(in_milliseconds(critical) /
                                    std::max(in_milliseconds(tree.root().elapsed()), 1e-6));
    if (out.slowdown < min_slowdown) return out;
    const symptom kind = where.kind == site_kind::queue ? symptom::queue : symptom::slow;
    out.delay = &notes.add(tree, trace, {longest, kind, consequence::none, own - fast}, where);
    return out;
  }
};

}  // namespace

visit_log::visit_log(const trace_sequence& traces, const trace_sequence& healthy,
                     const usual_calls& usual) {
  healthy.for_each([&](const trace_tree& tree) { add(tree, usual.of(tree)); });
  healthy_requests_ = requests_.size();
  healthy_.swap(sites_);
  failures_.clear();
  critical_ms_.clear();
  baseline_leads_.clear();
  for (const auto& entry : healthy_)
    healthy_by_services_[entry.first.of_services()].push_back(&entry);
  traces.for_each([&](const trace_tree& tree) { add(tree, usual.of(tree)); });
  for (const auto& entry : sites_) {
    const auto& [kind, at, caller, version] = entry.first;
    std::set<instance> ends{at,     {at.service},     {{}, at.node},
                            caller, {caller.service}, {{}, caller.node}};
    ends.erase(instance{});
    for (const instance& end : ends) sites_around_[end].push_back(&entry);
  }
}

const site_entries& visit_log::sites_around(const instance& end) const {
  static const site_entries none;
  const auto found = sites_around_.find(end);
  return found == sites_around_.end() ? none : found->second;
}

site_entries visit_log::healthy_sites(const site& where) const {
  const auto all = healthy_by_services_.find(where.of_services());
  if (all == healthy_by_services_.end()) return {};
  site_entries own = all->second;
  std::erase_if(own, [&](const auto* entry) {
    return (!where.at.node.empty() && where.at != entry->first.at) ||
           (!where.caller.node.empty() && where.caller != entry->first.caller);
  });
  return own.empty() ? all->second : own;
}

const visit_list* visit_log::healthy_visits(const site& where) const {
  const auto found = healthy_.find(where);
  return found == healthy_.end() ? nullptr : &found->second;
}

void visit_log::add(const trace_tree& tree, const expectations& expected) {
  const std::size_t trace = requests_.size();
  requests_.push_back({tree.root().start, tree.weight});
  std::map<site, site_sums> sums;
  for (std::size_t index = 0; index < tree.spans.size(); ++index) {
    const usual_calls::expectation& each = expected[index];
    site_sums& sum = sums[each.where];
    sum.add(tree, index, each.fast);
    sum.baseline_lead += each.has_baseline ? 1 : -1;
    if (each.failing_at.kind != each.where.kind) sums.try_emplace(each.failing_at);
  }
  for (const origin& found : failures_of(tree, expected)) {
    const site& where = expected[found.index].failing_at;
    failures_.push_back(&notes_.add(tree, trace, found, where));
    // The failure of the root comes first.
    if (site_sums& sum = sums[where]; sum.failure == nullptr) sum.failure = failures_.back();
  }
  for (const auto& [where, sum] : sums) {
    sites_[where].push_back(sum.result(tree, trace, where, notes_));
    baseline_leads_[where.at.service] += sum.baseline_lead;
    critical_ms_[where.of_services()] += tree.weight * in_milliseconds(sum.critical_with_failed);
  }
}

}  // namespace troupe::tracing
