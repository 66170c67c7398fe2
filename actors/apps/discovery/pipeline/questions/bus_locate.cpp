#include "actors/apps/discovery/pipeline/questions/bus_locate.hpp"

#include <algorithm>
#include <cmath>

#include "actors/apps/discovery/pipeline/questions/unrelated_readings.hpp"
#include "actors/apps/discovery/pipeline/signals/stated_signals.hpp"

namespace troupe::questions {
namespace {

readings on_clock_of(const traffic_group& group, readings measured, duration start) {
  for (double& seconds : measured.seconds)
    seconds -= std::chrono::duration<double>(group.start_time - start).count();
  return measured;
}

std::vector<std::size_t> chance_matches(const std::vector<group_location>& locations,
                                        const std::vector<parsed_group>& groups,
                                        const readings& measured, duration start,
                                        double max_shift) {
  // The same question always gets the same answer.
  std::seed_seq seed{measured.values.size()};
  std::mt19937_64 random(seed);
  std::vector<double> scores;
  scores.reserve(locations.size());
  for (const group_location& entry : locations) scores.push_back(entry.found.score);
  chance_meter meter(unrelated_readings(thinned(measured), chance_meter::trials, random),
                     std::move(scores));
  for (const auto& [group, traffic] : groups)
    search_by_chance(*group, traffic, on_clock_of(*group, measured, start), max_shift, meter);
  return meter.matches();
}

/// Returns the best locations for one clock. `searches` counts the groups and clocks that might have matched.
std::vector<group_location> best_locations(const std::vector<parsed_group>& groups,
                                           const readings& measured, duration start,
                                           double max_shift, std::size_t searches) {
  constexpr std::size_t max_locations = 20;
  std::vector<group_location> all;
  for (const auto& [group, traffic] : groups) {
    const readings shifted = on_clock_of(*group, measured, start);
    for (location& found : locate(*group, traffic, shifted, max_shift)) {
      found.p_value = std::min(1.0, found.p_value * static_cast<double>(searches));
      const bool has_all_types = traffic.types().size() == 1 || found.field.type.empty();
      if (group->l4 == transport::can && has_all_types && !found.bits && found.condition.empty() &&
          found.can_be_hinted)
        found.bits = signals::signal_of(found.field);
      if (found.p_value <= 0.05 || measured.values.size() < min_tested_readings)
        all.push_back({group, std::move(found)});
    }
  }
  if (groups.size() > 1)
    std::ranges::stable_sort(all, std::greater{},
                             [](const group_location& entry) { return entry.found.log_evidence; });
  all.resize(std::min(all.size(), max_locations));
  return all;
}

bool can_be_tested(const readings& measured) {
  return measured.values.size() >= min_tested_readings;
}

/// Takes the locations of each clock, and returns those of the one that fits best.
std::vector<group_location> choose_clock(std::vector<std::vector<group_location>> by_clock) {
  std::erase_if(by_clock, [](const auto& locations) { return locations.empty(); });
  if (by_clock.empty()) return {};
  const auto is_far_better = [](const auto& left, const auto& right) {
    return left[0].found.log_evidence > right[0].found.log_evidence + std::log(10);
  };
  std::vector<group_location> best = by_clock[0];
  for (const auto& other : by_clock)
    if (is_far_better(other, best)) best = other;
  for (const auto& other : by_clock) {
    if (other[0].clock == best[0].clock || is_far_better(best, other)) continue;
    const location& rival = other[0].found;
    for (group_location& entry : best) {
      entry.has_rival_clock = true;
      if (entry.group != other[0].group ||
          !share_bytes(entry.found.field, entry.found.path, rival.field, rival.path))
        entry.found.confidence /= 2;
    }
  }
  return best;
}

}  // namespace

std::vector<group_location> locate_in_groups(const std::vector<parsed_group>& groups,
                                             const std::vector<readings>& clocks, duration start,
                                             double max_shift) {
  const bool is_tested = std::ranges::any_of(clocks, can_be_tested);
  std::vector<std::vector<group_location>> by_clock(clocks.size());
  for (std::size_t clock = 0; clock < clocks.size(); ++clock) {
    if (is_tested && !can_be_tested(clocks[clock])) continue;
    by_clock[clock] =
        best_locations(groups, clocks[clock], start, max_shift, groups.size() * clocks.size());
    for (group_location& entry : by_clock[clock]) entry.clock = clock;
  }
  std::vector<group_location> best = choose_clock(std::move(by_clock));
  if (best.empty() || !is_tested) return best;
  for (const readings& measured : clocks) {
    if (!can_be_tested(measured)) continue;
    const auto matches = chance_matches(best, groups, measured, start, max_shift);
    best.resize(matches.size());
    for (std::size_t i = 0; i < matches.size(); ++i)
      best[i].found.chance_matches =
          std::min(best[i].found.chance_matches.value_or(0) + matches[i], chance_meter::trials);
  }
  for (group_location& entry : best) {
    location& found = entry.found;
    // The real readings are one more trial, and one of so many that match equally well.
    const auto equals = static_cast<double>(found.chance_matches.value_or(0) + 1);
    found.p_value = std::max(found.p_value, equals / (chance_meter::trials + 1));
    found.confidence /= equals;
  }
  return best;
}

}  // namespace troupe::questions
