#pragma once

#include <vector>

#include "actors/apps/discovery/pipeline/questions/locate.hpp"

namespace troupe::questions {

struct parsed_group {
  traffic_group_ptr group;
  parsed_traffic traffic;
};

struct group_location {
  traffic_group_ptr group;
  location found;
};

/// Like `locate`, in several groups of one capture, such as all identifiers of a CAN bus. The times of the
/// readings count from `start`. A binary number in a CAN message always has `location::bits`.
///
/// With three readings or more, all groups are then searched for unrelated readings of the same shape, which gives
/// `chance_matches`, raises `p_value` and lowers `confidence`. Only the first location may then have a chance above 5 %.
[[nodiscard]] std::vector<group_location> locate_in_groups(const std::vector<parsed_group>& groups,
                                                           const readings& measured, duration start,
                                                           double max_shift);

}  // namespace troupe::questions
