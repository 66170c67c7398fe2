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
      if (found.p_value <= 0.05 || measured.values.size() < 3)
        all.push_back({group, std::move(found)});
    }
  }
  if (groups.size() > 1)
    std::ranges::stable_sort(all, std::greater{},
                             [](const group_location& entry) { return entry.found.log_evidence; });
  all.resize(std::min(all.size(), max_locations));
  return all;
}

}  // namespace

std::vector<group_location> locate_in_groups(const std::vector<parsed_group>& groups,
                                             const std::vector<readings>& clocks, duration start,
                                             double max_shift) {
  std::vector<group_location> best;
  for (std::size_t clock = 0; clock < clocks.size(); ++clock) {
    auto all =
        best_locations(groups, clocks[clock], start, max_shift, groups.size() * clocks.size());
    for (group_location& entry : all) entry.clock = clock;
    if (best.empty() ||
        (!all.empty() && all[0].found.log_evidence > best[0].found.log_evidence + std::log(10)))
      best = std::move(all);
  }
  if (best.empty() || clocks[best[0].clock].values.size() < 3) return best;
  for (const readings& measured : clocks) {
    if (measured.values.size() < 3) continue;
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
