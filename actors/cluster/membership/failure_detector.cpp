#include "actors/cluster/membership/failure_detector.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::cluster {

failure_detector::failure_detector(time_point now, duration interval)
    : last_(now), mean_ns_(static_cast<double>(interval.count())) {}

void failure_detector::heartbeat(time_point now) {
  constexpr double weight = 1.0 / 32;  // of the latest heartbeat in the moving averages
  const double difference = static_cast<double>((now - last_).count()) - mean_ns_;
  mean_ns_ += weight * difference;
  variance_ = (1 - weight) * (variance_ + weight * difference * difference);
  last_ = now;
}

void failure_detector::excuse(duration stall, time_point now) {
  last_ = std::min(now, last_ + stall);
}

duration failure_detector::timeout(duration interval) const {
  const double deviation =
      std::max(std::sqrt(variance_), 0.4 * static_cast<double>(interval.count()));
  return std::min(duration(std::llround(mean_ns_ + 5.61 * deviation)) + 2 * interval, 7 * interval);
}

}  // namespace troupe::cluster
