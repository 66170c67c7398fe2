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
/// readings count from `start`. Each group is one more chance of a match, which `p_value` includes. A binary
/// number in a CAN message always has `location::bits`.
[[nodiscard]] std::vector<group_location> locate_in_groups(const std::vector<parsed_group>& groups,
                                                           const readings& measured, duration start,
                                                           double max_shift);

}  // namespace troupe::questions
