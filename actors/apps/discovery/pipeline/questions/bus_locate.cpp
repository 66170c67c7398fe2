#include "actors/apps/discovery/pipeline/questions/bus_locate.hpp"

#include <algorithm>

#include "actors/apps/discovery/pipeline/questions/unrelated_readings.hpp"
#include "actors/apps/discovery/pipeline/signals/stated_signals.hpp"

namespace troupe::questions {
namespace {

readings on_clock_of(const traffic_group& group, readings measured, duration start) {
  for (double& seconds : measured.seconds)
    seconds -= std::chrono::duration<double>(group.start_time - start).count();
  return measured;
}

void measure_chance(std::vector<group_location>& locations, const std::vector<parsed_group>& groups,
                    const readings& measured, duration start, double max_shift) {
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
  const std::vector<std::size_t> matches = meter.matches();
  locations.resize(matches.size());
  for (std::size_t i = 0; i < matches.size(); ++i) {
    location& found = locations[i].found;
    // The real readings are one more trial, and one of so many that match equally well.
    const auto equals = static_cast<double>(matches[i] + 1);
    found.chance_matches = matches[i];
    found.p_value = std::max(found.p_value, equals / (chance_meter::trials + 1));
    found.confidence /= equals;
  }
}

}  // namespace

std::vector<group_location> locate_in_groups(const std::vector<parsed_group>& groups,
                                             const readings& measured, duration start,
                                             double max_shift) {
  constexpr std::size_t max_locations = 20;
  std::vector<group_location> all;
  for (const auto& [group, traffic] : groups) {
    const readings shifted = on_clock_of(*group, measured, start);
    const bool has_signals = group->l4 == transport::can && traffic.types().size() == 1;
    for (location& found : locate(*group, traffic, shifted, max_shift)) {
      found.p_value = std::min(1.0, found.p_value * static_cast<double>(groups.size()));
      if (has_signals && !found.bits && found.condition.empty() && found.can_be_hinted)
        found.bits = signals::signal_of(found.field);
      if (found.p_value <= 0.05 || measured.values.size() < 3)
        all.push_back({group, std::move(found)});
    }
  }
  if (groups.size() > 1)
    std::ranges::stable_sort(all, std::greater{},
                             [](const group_location& entry) { return entry.found.log_evidence; });
  all.resize(std::min(all.size(), max_locations));
  if (!all.empty() && measured.values.size() >= 3)
    measure_chance(all, groups, measured, start, max_shift);
  return all;
}

}  // namespace troupe::questions
