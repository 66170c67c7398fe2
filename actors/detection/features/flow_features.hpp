#pragma once

#include "actors/detection/base/feature.hpp"

namespace troupe::detection {

/// Returns `missing` unless the denominator is positive.
[[nodiscard]] inline float quotient(float numerator, float denominator) {
  return denominator > 0 ? numerator / denominator : missing;
}

[[nodiscard]] inline float indicator(bool condition) { return condition ? 1.0F : 0.0F; }

/// Sets the features that need no other flow.
void measure_flow(const flow_record& record, feature_row& row);

}  // namespace troupe::detection
