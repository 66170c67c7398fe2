#pragma once

#include "actors/apps/detection/base/feature.hpp"
#include "actors/apps/detection/base/feature_math.hpp"

namespace troupe::detection {

/// Sets the features that need no other flow.
void measure_flow(const flow_record& record, feature_row& row);

}  // namespace troupe::detection
