#include "runtime/routing/running_limit.hpp"

#include <troupe/resilience/retry_backoff.hpp>

namespace troupe::routing {

bool running_limit::begin(std::size_t workers, duration budget, double goodput, time_point now) {
  const duration pause = useless_begins_ == 0 ? duration{0}
                                              : resilience::exponential_backoff(
                                                    8 * budget_, 64 * budget_, useless_begins_);
  if (now < end_ + pause) return false;
  ++useless_begins_;
  begin_ = now;
  end_ = now + 2 * budget;
  budget_ = budget;
  unloaded_time_ = {};
  goodput_ = goodput;
  missing_ = goodput / 2;  // The first deadline goes to the older jobs.
  min_limit_ = static_cast<double>(std::max<std::size_t>(workers, 1));
  limit_ = std::max(min_limit_, goodput / 5);  // Little's law, for a fifth of the budget
  has_shrunk_ = false;
  return true;
}

// As in TCP, the limit doubles with each round of jobs until the first slow one, and then takes small steps.
void running_limit::record_success(duration run_time, bool others_wait, time_point now) {
  constexpr double step = 0.25;
  if (run_time > budget_ / 2) return shrink(2 * step);
  if (others_wait && --missing_ <= 0) {
    missing_ = goodput_;
    end_ = now + 2 * budget_;
    if (now > begin_ + 2 * budget_) useless_begins_ = 0;
  }
  if (unloaded_time_ == duration{0}) unloaded_time_ = run_time;
  if (limit_ <= min_limit_) unloaded_time_ += (run_time - unloaded_time_) / 4;
  if (run_time > std::max(budget_ / 4, unloaded_time_ * 5 / 4)) return shrink(step);
  if (others_wait) limit_ += has_shrunk_ ? step : 1;
}

void running_limit::shrink(double jobs) {
  has_shrunk_ = has_shrunk_ || limit_ > min_limit_;
  limit_ = std::max(min_limit_, limit_ - jobs);
}

}  // namespace troupe::routing
