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

duration load_shedder::patience(duration budget) const {
  const auto [first, second, third] = waits_;
  const duration median = std::clamp(third, std::min(first, second), std::max(first, second));
  return median == duration{0} ? budget : std::min(budget, median);
}

[[gnu::noinline]] void load_shedder::record_loaded_success(const job_record& job, bool others_wait,
                                                           time_point now) {
  if (job.may_be_cancelled && now - job.arrival > patience(duration::max()))
    record_patience(now - job.arrival);
  if (limit_.is_on(now)) {
    if (!limit_.covers(job.start_time) || job.is_admitted) return;
    limit_.record_success(now - job.start_time, others_wait, now);
  }
  record_success(now - job.start_time, now);
}

void load_shedder::record_cancellation(job_record job, time_point now) {
  job.spec.deadline = now;
  if (record_miss(job, now) && now - job.arrival >= usual().high)
    record_patience(now - job.arrival);
}

// A queue makes jobs slower and slower before they are late. An outage makes them late at once.
bool load_shedder::have_runs_grown_to(duration run_time, time_point now) const {
  if (successes_ < min_misses || fastest_ > run_time / 3 || now - last_success_ > run_time / 2)
    return false;
  for (std::uint64_t age = 1; age <= min_misses; ++age) {
    if (run_times_[(successes_ - age) % run_times_.size()] <= run_time / 2) return false;
  }
  return true;
}

double load_shedder::successes_in(duration period, time_point now) const {
  const std::uint64_t count = std::min<std::uint64_t>(
      successes_, (successes_ - 1) % run_times_.size() + 1 + run_times_.size());
  const std::chrono::duration<double> elapsed =
      std::max(now - laps_[0], period / 100 + duration{1});
  return static_cast<double>(count) * (period / elapsed);
}

bool load_shedder::record_late_run(const job_record& job, std::size_t workers, bool were_computing,
                                   time_point now) {
  if (limit_.is_on(now)) {
    if (limit_.covers(job.start_time)) limit_.record_miss();
    return false;
  }
  const duration run_time = now - job.start_time;
  const duration budget = now - job.arrival;
  if (run_time < budget / 4 || ++late_runs_ < min_late_runs) return false;
  if (!(were_computing || have_runs_grown_to(run_time, now)) ||
      !limit_.begin(workers, budget, successes_in(budget, now), now))
    return false;
  run_times_ = {};  // They include the wait behind other jobs.
  successes_ = 0;
  reserve_ = budget / 2;
  is_shedding_ = true;
  last_shed_ = now;
  return true;
}

bool load_shedder::record_miss(const job_record& job, time_point now) {
  if (limit_.is_on(now)) return true;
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
    is_shedding_ = is_shedding_ &&
                   (limit_.is_on(now) || (now - last_shed_ < calm_time &&
                                          (running > 0 || now - last_success_ < 4 * usual().high)));
    if (!is_shedding_) {
      reserve_ = {};
      waits_ = {};
    }
  }
  most_running_ = is_shedding_ && !limit_.is_on(now) ? std::max(most_running_, running) : 0;
  if (!is_shedding_ || waiting == 0 || running == 0) return false;
  // With the margin, few jobs are accepted only to be dropped later.
  const duration wait = queue_time(waiting + 1, running);
  if (wait + wait / 16 + time_to_run(budget) <= budget) return false;
  last_shed_ = now;
  return true;
}

bool load_shedder::drops(const job_record& job, time_point now) {
  // A job that a worker has had may have taken effect, which `overloaded` would deny.
  if (!is_shedding_ || job.start_time != time_point{} || job.is_admitted) return false;
  const duration waited = now - job.arrival;
  duration budget = job.spec.deadline - job.arrival;
  if (job.may_be_cancelled && waited < patience(budget)) budget = patience(budget);
  if (budget - waited >= time_to_run(budget)) return false;
  last_shed_ = now;
  return true;
}

}  // namespace troupe::routing
