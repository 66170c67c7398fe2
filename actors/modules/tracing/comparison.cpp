#include "actors/modules/tracing/comparison.hpp"

#include <algorithm>

namespace troupe::tracing {
namespace {

constexpr std::size_t max_versions = 16;  // Each is compared with all others.

visit_series merge_visits(const site_entries& entries,
                          const std::function<float(const visit&)>& badness) {
  visit_series out;
  for (const auto* entry : entries) {
    for (const visit& each : entry->second) {
      if (badness(each) > not_timed) out.push_back(&each);
    }
  }
  if (entries.size() == 1) return out;
  std::ranges::stable_sort(out, [&](const visit* a, const visit* b) {
    return a->trace != b->trace ? a->trace < b->trace : badness(*a) > badness(*b);
  });
  const auto repeated = std::ranges::unique(out, {}, &visit::trace);
  out.erase(repeated.begin(), repeated.end());
  return out;
}

/// The sites by the value of one of their members. It is empty if they all have the same.
template <class Project>
std::map<std::string_view, site_entries> split_sites(const site_entries& entries,
                                                     const Project& member) {
  std::map<std::string_view, site_entries> out;
  for (const auto* entry : entries) out[member(entry->first)].push_back(entry);
  out.erase("");
  if (out.size() == 1) out.clear();
  return out;
}

}  // namespace

std::vector<comparison> comparisons_of(const site& place, const site_entries& entries,
                                       const std::function<float(const visit&)>& badness) {
  std::vector<comparison> out;
  const auto add = [&](const site_entries& part) -> comparison& {
    return out.emplace_back(comparison{place, merge_visits(part, badness)});
  };
  add(entries);
  for (const auto& [node, part] :
       split_sites(entries, [](const site& each) { return each.at.node; }))
    add(part).where.at.node = node;
  for (const auto& [node, part] :
       split_sites(entries, [](const site& each) { return each.caller.node; }))
    add(part).where.caller.node = node;
  auto versions = split_sites(entries, [](const site& each) { return each.version; });
  if (versions.size() > max_versions) versions.clear();
  for (const auto& [version, part] : versions) {
    comparison& added = add(part);
    added.where.version = version;
    added.fixed_part = added.visits.size();
    site_entries others = entries;
    std::erase_if(others, [&](const auto* entry) {
      return entry->first.version.empty() || entry->first.version == added.where.version;
    });
    if (added.fixed_part > 0)
      std::ranges::copy(merge_visits(others, badness), std::back_inserter(added.visits));
  }
  std::erase_if(out, [](const comparison& each) { return each.visits.empty(); });
  return out;
}

void add_healthy_visits(comparison& compared, const visit_log& log) {
  if (compared.fixed_part > 0) return;
  const visit_series healthy = merge_visits(log.healthy_sites(compared.where), &visit::slowdown);
  if (healthy.size() < min_healthy_calls) return;
  compared.visits.insert(compared.visits.begin(), healthy.begin(), healthy.end());
  compared.healthy_part = healthy.size();
}

void trial_list::add(std::size_t position, trial outcome) {
  positions_.push_back(position);
  trials_.push_back(outcome);
}

std::vector<surge> trial_list::surges_in(const comparison& compared) const {
  const auto trials_before = [&](std::size_t position) {
    return static_cast<std::size_t>(std::ranges::lower_bound(positions_, position) -
                                    positions_.begin());
  };
  const std::size_t fixed = trials_before(compared.fixed_part);
  std::vector<surge> out = fixed == 0 ? find_surges(trials_, trials_before(compared.healthy_part))
                                      : std::vector<surge>();
  if (const auto found = fixed > 0 ? test_surge(trials_, 0, fixed - 1) : std::nullopt)
    out.push_back(*found);
  for (surge& each : out) {
    each.first = positions_[each.first];
    // With the visits that its last trial stands for.
    const auto next = std::ranges::upper_bound(positions_, positions_[each.last]);
    each.last = (next == positions_.end() ? compared.visits.size() : *next) - 1;
  }
  return out;
}

}  // namespace troupe::tracing
