#pragma once

#include <troupe/discovery/findings.hpp>

#include "actors/apps/assessment/checks.hpp"

namespace troupe::assessment {

/// Reports what a group's traffic shows about its security, gravest point first. `found` may lack any stage:
/// the checks that need it are then not assessed. Each check gets a point or a reason.
[[nodiscard]] group_assessment assess(const traffic_group& group, const findings& found);

}  // namespace troupe::assessment
