#include "runtime/routing/load_shedder.hpp"

#include <algorithm>
#include <span>

namespace troupe::routing {

load_shedder::usual_times load_shedder::usual() const {
  duration sum{0};
  duration longest{0};
  duration second{0};
  for (const duration time : run_times_) {
    sum += time;
    second = std::max(second, std::min(longest, time));
    longest = std::max(longest, time);
  }
  const auto count =
      static_cast<duration::rep>(std::min<std::uint64_t>(successes_, run_times_.size()));
  if (count < 2) return {longest, longest};
  return {(sum - longest) / (count - 1), second};
}

duration load_shedder::shortest() const {
  const auto count = std::clamp<std::uint64_t>(successes_, 1, run_times_.size());
  return std::ranges::min(std::span(run_times_).first(count));
}

// The cost of a job is unknown. One that still has half of its time may be a cheap one.
duration load_shedder::time_to_run(duration budget) const {
  return std::min(budget / 2, std::max(reserve_, usual().high * 3 / 2));
}

// Little's law, which also holds for workers that run many jobs at once.
duration load_shedder::queue_time(std::size_t waiting, std::size_t running) const {
  return usual().mean /
         static_cast<duration::rep>(std::max<std::size_t>({running, most_running_, 1})) *
         static_cast<duration::rep>(waiting);
}

bool load_shedder::record_miss(const job_record& job, time_point now) {
  const duration budget = job.spec.deadline - job.arrival;
  const duration at_worker = job.attempts == 0 ? duration{0} : job.spec.deadline - job.start_time;
  const duration high = usual().high;
  // Workers that finish nothing have a queue too, but are not overloaded.
  const bool does_work = high > duration{0} && now - last_success_ <= std::max(calm_time, 8 * high);
  if (budget < (does_work ? high : shortest())) return true;
  if (at_worker > budget / 2) return false;
  if (is_shedding_) reserve_ = std::max(reserve_, 2 * at_worker);
  if (!does_work) return false;
  if (++misses_ >= min_misses && now - standing_since_ >= min_standing_time) {
    is_shedding_ = true;
    last_shed_ = now;
  }
  return true;
}

bool load_shedder::rejects(duration budget, std::size_t waiting, std::size_t running,
                           time_point now) {
  if (waiting == 0) {
    standing_since_ = now;
    misses_ = 0;
    is_shedding_ = is_shedding_ && now - last_shed_ < calm_time &&
                   (running > 0 || now - last_success_ < 4 * usual().high);
    if (!is_shedding_) reserve_ = {};
  }
  most_running_ = is_shedding_ ? std::max(most_running_, running) : 0;
  if (!is_shedding_ || waiting == 0 || running == 0) return false;
  // With the margin, few jobs are accepted only to be dropped later.
  const duration wait = queue_time(waiting + 1, running);
  if (wait + wait / 16 + time_to_run(budget) <= budget) return false;
  last_shed_ = now;
  return true;
}

bool load_shedder::drops(const job_record& job, time_point now) {
  // A job that a worker has had may have taken effect, which `overloaded` would deny.
  if (!is_shedding_ || job.start_time != time_point{} ||
      job.spec.deadline - now >= time_to_run(job.spec.deadline - job.arrival)) {
    return false;
  }
  last_shed_ = now;
  return true;
}

}  // namespace troupe::routing
