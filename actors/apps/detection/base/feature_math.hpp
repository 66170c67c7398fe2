#pragma once

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

/// Returns `missing` unless the denominator is positive.
[[nodiscard]] inline float quotient(float numerator, float denominator) {
  return denominator > 0 ? numerator / denominator : missing;
}

[[nodiscard]] inline float one_if(bool condition) { return condition ? 1.0F : 0.0F; }

}  // namespace troupe::detection
