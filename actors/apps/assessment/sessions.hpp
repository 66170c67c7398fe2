#pragma once

#include "actors/apps/assessment/byte_run.hpp"
#include "actors/apps/assessment/checks.hpp"

namespace troupe::assessment {

/// Reports session numbers that count up. In text they are known by their name. In binary messages they are
/// bytes that the server sends first, and that both sides then repeat for the rest of the flow.
void assess_sessions(const traffic_group& group, const std::vector<byte_run>& runs,
                     group_assessment& report);

}  // namespace troupe::assessment
