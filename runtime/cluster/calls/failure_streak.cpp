#include "runtime/cluster/calls/failure_streak.hpp"

#include <algorithm>

namespace troupe::cluster {

bool failure_streak::is_resting(time_point now) const {
  const std::lock_guard hold(lock_);
  return is_failing() && now < rest_end_;
}

bool failure_streak::has_lately_rested(time_point now) const {
  const std::lock_guard hold(lock_);
  return is_failing() && now < rest_end_ + rest_;
}

void failure_streak::record_start(time_point now, bool is_repeatable) {
  const std::lock_guard hold(lock_);
  if (!is_failing() || now < rest_end_) return;
  rest_ = std::min((is_repeatable ? 2 : 8) * rest_, max_rest);
  rest_end_ = now + rest_;
}

void failure_streak::record_failure(time_point now) {
  const std::lock_guard hold(lock_);
  if (is_failing() || ++failures_ < min_failures) return;
  rest_ = first_rest;
  rest_end_ = now + rest_;
}

}  // namespace troupe::cluster
