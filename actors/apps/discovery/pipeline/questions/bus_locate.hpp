#pragma once

#include <vector>

#include "actors/apps/discovery/pipeline/questions/locate.hpp"

namespace troupe::questions {

/// Fewer readings are not tested against chance.
inline constexpr std::size_t min_tested_readings = 3;

struct parsed_group {
  traffic_group_ptr group;
  parsed_traffic traffic;
};

struct group_location {
  traffic_group_ptr group;
  location found;
  std::size_t clock = 0;         // the index of the readings that it follows
  bool has_rival_clock = false;  // With another clock, some bytes fit at least a tenth as well.
};

/// Like `locate`, in several groups of one capture, such as all identifiers of a CAN bus. The times of the
/// readings count from `start`. A binary number in a CAN message always has `location::bits`.
/// `clocks` are the readings of one quantity, once for each way to understand their times. All locations
/// belong to the one that fits best; the first one is taken unless another is ten times as likely. A clock
/// with too few readings for a test does not compete with one that has enough.
///
/// With three readings or more, all groups and clocks are then searched for unrelated readings of the same shape, which gives
/// `chance_matches`, raises `p_value` and lowers `confidence`. Behind the first location, the list ends where the chance with one clock is above 5 %.
[[nodiscard]] std::vector<group_location> locate_in_groups(const std::vector<parsed_group>& groups,
                                                           const std::vector<readings>& clocks,
                                                           duration start, double max_shift);

}  // namespace troupe::questions
