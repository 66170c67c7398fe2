#include "actors/modules/tracing/link_ends.hpp"

#include <algorithm>
#include <array>
#include <optional>

namespace troupe::tracing {
namespace {

// Each changed link has a vote of its own, so the time would grow with the square of a service's links.
constexpr std::size_t max_voting_sites = 1024;
// As a step through the sites, it meets none twice, and not always the same few instances of the other end.
constexpr std::size_t large_prime = 2'654'435'761;

/// How much worse the visits of some sites were during a change than at other times.
class contrast {
 public:
  void add(const site& where, const visit_list& visits, const change& during,
           const visit_log& log) {
    add_visits(visits, during, log);
    if (const visit_list* healthy = log.healthy_visits(where)) add_visits(*healthy, during, log);
  }

  [[nodiscard]] std::optional<double> value() const {
    if (weights_[1] == 0) return std::nullopt;
    return sums_[1] / weights_[1] - (weights_[0] > 0 ? sums_[0] / weights_[0] : 0);
  }

 private:
  void add_visits(const visit_list& visits, const change& during, const visit_log& log) {
    for (const visit& each : visits) {
      if (!during.is_failure && each.slowdown == not_timed) continue;
      const bool is_inside = each.trace >= during.first_trace && each.trace <= during.last_trace;
      const double weight = log.requests()[each.trace].weight;
      const double failed = each.failure != nullptr ? 1 : 0;
      sums_.at(is_inside ? 1 : 0) += weight * (during.is_failure ? failed : each.slowdown);
      weights_.at(is_inside ? 1 : 0) += weight;
    }
  }

  std::array<double, 2> sums_ = {};
  std::array<double, 2> weights_ = {};
};

bool includes(const instance& wanted, const instance& candidate) {
  return (wanted.service.empty() || wanted.service == candidate.service) &&
         (wanted.node.empty() || wanted.node == candidate.node);
}

enum class side : std::uint8_t { inside, inbound, outbound };

/// By the side, the instance at the other end, and the service at this one.
using contrast_map = std::map<std::tuple<side, instance, std::string_view>, contrast>;

contrast_map contrasts_around(const instance& end, const change& link, const visit_log& log) {
  contrast_map groups;
  const site_entries& entries = log.sites_around(end);
  const std::size_t count = std::min(entries.size(), max_voting_sites);
  for (std::size_t index = 0; index < count; ++index) {
    const auto& [where, visits] = *entries[index * large_prime % entries.size()];
    const bool is_at = includes(end, where.at);
    const bool is_from = where.is_link() && includes(end, where.caller);
    if (is_at && !where.is_link())
      groups[{side::inside, {}, where.at.service}].add(where, visits, link, log);
    if (!where.is_link() || (is_at && is_from)) continue;
    if (is_at)
      groups[{side::inbound, where.caller, where.at.service}].add(where, visits, link, log);
    if (is_from)
      groups[{side::outbound, where.at, where.caller.service}].add(where, visits, link, log);
  }
  return groups;
}

/// The links of `end` that have changed by half as much as `size` or more, minus those that have not. Calls may wait in
/// front of a callee whose own calls are fast, so those do not speak against it. Nor does unchanged work. The
/// instances of a service at the other end share one vote.
double support_of(const instance& end, bool is_callee, const change& link, double size,
                  const visit_log& log) {
  std::map<std::tuple<side, std::string_view, std::string_view>, std::pair<double, double>> votes;
  for (const auto& [key, group] : contrasts_around(end, link, log)) {
    const std::optional<double> value = group.value();
    if (!value) continue;
    const double agreement = std::clamp(2 * *value / size, 0.0, 1.0);
    const auto& [direction, other, service] = key;
    const bool may_stay = direction == side::inside || (direction == side::outbound && is_callee);
    auto& [sum, count] = votes[{direction, other.service, service}];
    sum += may_stay ? agreement : 2 * agreement - 1;
    ++count;
  }
  double support = 0;
  for (const auto& [key, vote] : votes) support += vote.first / vote.second;
  return support;
}

/// The service, its instance that most of the origins have, and all services of that node.
double best_support(instance site::* end, const change& link, double size, const visit_log& log) {
  std::map<std::string_view, std::size_t> nodes;
  for (const noted_origin* each : link.origins) ++nodes[(each->place->where.*end).node];
  const auto& [node, count] =
      *std::ranges::max_element(nodes, {}, [](const auto& entry) { return entry.second; });
  const std::string_view service = (link.where.*end).service;
  const bool is_callee = end == &site::at;
  const double of_service = support_of({service, {}}, is_callee, link, size, log);
  if (node.empty() || count * 5 < link.origins.size() * 4) return of_service;
  return std::max({of_service, support_of({service, node}, is_callee, link, size, log),
                   support_of({{}, node}, is_callee, link, size, log)});
}

}  // namespace

bool belongs_to_caller(const change& link, const visit_log& log) {
  if (!link.where.is_link() || link.is_passive) return false;
  contrast own;
  const site_entries& of_callee = log.sites_around(link.where.at);
  const site_entries& of_caller = log.sites_around(link.where.caller);
  for (const auto* entry : of_callee.size() < of_caller.size() ? of_callee : of_caller) {
    const auto& [where, visits] = *entry;
    if (where.kind == link.where.kind && includes(link.where.at, where.at) &&
        includes(link.where.caller, where.caller))
      own.add(where, visits, link, log);
  }
  const double size = own.value().value_or(0);
  const bool is_mixed = link.where.kind == site_kind::work_or_link;
  if (size <= 0) return is_mixed;
  const double lead =
      best_support(&site::caller, link, size, log) - best_support(&site::at, link, size, log);
  // The link itself counts for the end that is more often at fault, and a tie stays there.
  return lead > (is_mixed ? -1.5 : 0.5);
}

}  // namespace troupe::tracing
