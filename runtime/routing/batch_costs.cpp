#include "runtime/routing/batch_costs.hpp"

#include <algorithm>
#include <bit>
#include <cmath>

namespace troupe::routing {

void batch_costs::record(std::size_t size, duration elapsed) {
  size_class& measured = classes_.at(static_cast<std::size_t>(std::bit_width(size - 1)));
  const double weight = batches_ < measured.known_until ? 0.25 : 1.0;
  point& mean = measured.mean;
  mean.size = std::lerp(mean.size, static_cast<double>(size), weight);
  mean.nanoseconds = std::lerp(mean.nanoseconds, static_cast<double>(elapsed.count()), weight);
  measured.known_until = ++batches_ + memory;

  points_ = 1;
  for (const size_class& known : classes_) {
    if (batches_ < known.known_until) curve_.at(points_++) = known.mean;
  }
  // A smaller batch that took longer was an accident, such as the first call of a model.
  for (std::size_t index = points_ - 1; index > 1; --index)
    curve_[index - 1].nanoseconds =
        std::min(curve_[index - 1].nanoseconds, curve_[index].nanoseconds);
}

duration batch_costs::estimate(std::size_t size) const {
  if (points_ == 1) return duration{0};
  const auto wanted = static_cast<double>(size);
  std::size_t above = 1;
  while (above + 1 < points_ && curve_[above].size < wanted) ++above;
  const point& low = curve_[above - 1];
  const point& high = curve_[above];
  double slope = (high.nanoseconds - low.nanoseconds) / (high.size - low.size);
  // Noise between two close sizes must not predict more than separate batches would cost.
  if (wanted > high.size) slope = std::min(slope, high.nanoseconds / high.size);
  return duration{std::llround(high.nanoseconds + slope * (wanted - high.size))};
}

}  // namespace troupe::routing
