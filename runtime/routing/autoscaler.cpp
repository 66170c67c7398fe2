#include "runtime/routing/autoscaler.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace troupe::routing {

autoscaler::autoscaler(std::uint32_t min_workers, std::uint32_t max_workers, std::uint32_t workers)
    : min_workers_(min_workers),
      max_workers_(max_workers),
      target_(std::clamp(workers, min_workers, max_workers)) {}

void autoscaler::record(const sample& load, time_point now) {
  if (now < window_start_) window_start_ = calm_since_ = now;
  if (load.running == 0) calm_since_ = now;  // An outage says nothing about the need.
  // A queue of any length at most doubles the workers that run. So those that start slowly, or cannot, bring no others.
  demand_sum_ += std::min(load.occupied + static_cast<double>(load.waiting),
                          2 * target_utilization * static_cast<double>(load.running));
  ++samples_;
  if (now - window_start_ < window) return;
  const double demand = std::exchange(demand_sum_, 0) / std::exchange(samples_, 0);
  const auto needed = static_cast<std::uint32_t>(std::ceil(demand / target_utilization));
  end_window(std::clamp(needed, min_workers_, max_workers_), now);
}

void autoscaler::end_window(std::uint32_t needed, time_point now) {
  window_start_ = now;
  max_needed_ = std::max(max_needed_, needed);
  if (needed < target_ && now - calm_since_ < calm_time) return;
  target_ = std::exchange(max_needed_, 0);
  calm_since_ = now;
}

}  // namespace troupe::routing
