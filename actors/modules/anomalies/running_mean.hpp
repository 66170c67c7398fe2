#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>

namespace troupe::anomalies {

/// Takes the value with the number `count`, counted from 1, into a mean. That is the plain mean of the
/// first `span` values, and an exponential one afterwards.
inline void update_mean(double& mean, double value, std::uint64_t count, double span) noexcept {
  mean += (value - mean) / std::min(static_cast<double>(count), span);
  // A mean that fades to zero would reach the subnormal numbers, on which processors are slow.
  if (std::abs(mean) < 1e-60) mean = 0;
}

[[nodiscard]] constexpr double median_of(double a, double b, double c) noexcept {
  return std::max(std::min(a, b), std::min(std::max(a, b), c));
}

}  // namespace troupe::anomalies
