#include "actors/apps/discovery/pipeline/questions/bus_locate.hpp"

#include <algorithm>

#include "actors/apps/discovery/pipeline/signals/stated_signals.hpp"

namespace troupe::questions {

std::vector<group_location> locate_in_groups(const std::vector<parsed_group>& groups,
                                             const readings& measured, duration start,
                                             double max_shift) {
  constexpr std::size_t max_locations = 20;
  std::vector<group_location> all;
  for (const auto& [group, traffic] : groups) {
    readings shifted = measured;
    for (double& seconds : shifted.seconds)
      seconds -= std::chrono::duration<double>(group->start_time - start).count();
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
  return all;
}

}  // namespace troupe::questions
