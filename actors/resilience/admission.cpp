#include <troupe/resilience/admission.hpp>

#include <algorithm>
#include <utility>

namespace troupe::resilience {

namespace {

std::size_t index_of(admission::priority rank) noexcept {
  return 2 * static_cast<std::size_t>(rank) + 1;
}

}  // namespace

admission::admission(options settings)
    : settings_(settings),
      limit_(settings.limit),
      // The limit is never below its minimum, even if its maximum is.
      jobs_(static_cast<std::uint32_t>(std::max({settings.limit.max, settings.limit.min, 1.0})) +
            settings.waiting) {}

admission::decision admission::offer(priority rank, time_point deadline, duration cost,
                                     time_point now) {
  return offer_at(index_of(rank), deadline, cost, now);
}

admission::decision admission::offer_above_share(priority rank, time_point deadline, duration cost,
                                                 time_point now) {
  return offer_at(index_of(rank) - 1, deadline, cost, now);
}

admission::decision admission::offer_at(std::size_t rank, time_point deadline, duration cost,
                                        time_point reading) {
  const auto now = time_.at(reading);
  const auto until = time_.ahead(deadline);
  decision out;
  roll_interval(now);
  update_overload(now);
  last_cost_ = cost;
  if (cost > until - now || until <= now) {
    reject({}, errc::deadline_exceeded, now, out.todo);
    return out;
  }
  drop_stale(now, out.todo);
  const auto ahead = jobs_before(rank);
  const bool free = running_ < limit_.limit();
  if (free && ahead == 0) {
    out.ticket = jobs_.insert(
        {.rank = rank, .running = false, .deadline = until, .cost = cost, .since = now});
    start(out.ticket, *jobs_.find(out.ticket), now, out.todo);
    return out;
  }
  const auto wait = wait_behind(ahead + 1, cost);
  const bool in_time = wait <= wait_limit() && wait <= until - now - cost;
  if (!in_time || !make_room(rank, now, out.todo)) {
    reject({}, errc::overloaded, now, out.todo);
    return out;
  }
  out.ticket =
      jobs_.insert({.rank = rank, .running = false, .deadline = until, .cost = cost, .since = now});
  queues_[rank].push_back(out.ticket);
  update_overload(now);
  start_queued(now, out.todo);
  return out;
}

admission::orders admission::finish(ticket_id ticket, time_point reading, bool measured) {
  const auto now = time_.at(reading);
  orders out;
  const auto* found = jobs_.find(ticket);
  if (found == nullptr) return out;
  const auto ended = *found;
  jobs_.erase(ticket);
  if (ended.running) {
    if (measured) limit_.record(now - ended.since, running_, now);
    --running_;
  } else {
    std::erase(queues_[ended.rank], ticket);
  }
  roll_interval(now);
  update_overload(now);
  start_queued(now, out);
  return out;
}

admission::orders admission::tick(time_point reading) {
  const auto now = time_.at(reading);
  orders out;
  roll_interval(now);
  update_overload(now);
  std::vector<ticket_id> lost;
  std::vector<ticket_id> expired;
  jobs_.for_each([&](ticket_id ticket, const job_record& job) {
    const auto end = job.running ? later(job.deadline, settings_.lost_after) : job.deadline;
    const bool hopeless = !job.running && job.cost > job.deadline - now;
    if (end <= now || hopeless) (job.running ? lost : expired).push_back(ticket);
  });
  for (const auto ticket : lost) {
    jobs_.erase(ticket);
    --running_;
  }
  for (const auto ticket : expired) {
    std::erase(queues_[jobs_.find(ticket)->rank], ticket);
    reject(ticket, errc::deadline_exceeded, now, out);
  }
  start_queued(now, out);
  return out;
}

bool admission::is_shedding_at(time_point now) const noexcept {
  return last_rejection_ && now - *last_rejection_ < settings_.interval;
}

duration admission::wait_limit() const noexcept {
  return overloaded_ ? settings_.target : settings_.interval;
}

duration admission::max_queue_wait(time_point now) noexcept {
  duration max_wait{0};
  for (const auto& queue : queues_) {
    if (!queue.empty()) max_wait = std::max(max_wait, now - jobs_.find(queue.front())->since);
  }
  return max_wait;
}

duration admission::wait_behind(std::size_t jobs, duration cost) const noexcept {
  const auto cost_per_job =
      limit_.typical_duration() > duration{0} ? limit_.typical_duration() : cost;
  const auto wait = static_cast<double>(jobs) * static_cast<double>(cost_per_job.count()) /
                    static_cast<double>(limit_.limit());
  const auto max_wait = static_cast<double>(std::chrono::hours(1) / duration{1});
  return duration{static_cast<duration::rep>(std::min(wait, max_wait))};
}

// The time until all requests that wait, or were rejected in the last interval, would have been
// served.
duration admission::retry_after() const noexcept {
  const auto backlog = waiting() + 1 + std::max(rejected_last_interval_, rejected_this_interval_);
  return std::clamp(wait_behind(backlog, last_cost_), settings_.target,
                    std::max(settings_.target, settings_.max_retry_after));
}

std::size_t admission::jobs_before(std::size_t rank) const noexcept {
  std::size_t sum = 0;
  for (auto index = rank; index < ranks; ++index) sum += queues_[index].size();
  return sum;
}

bool admission::make_room(std::size_t rank, time_point now, orders& out) {
  if (waiting() < settings_.waiting) return true;
  for (std::size_t lowest = 0; lowest < rank; ++lowest) {
    if (queues_[lowest].empty()) continue;
    const auto newest = queues_[lowest].back();
    queues_[lowest].pop_back();
    reject(newest, errc::overloaded, now, out);
    return true;
  }
  return false;
}

void admission::start(ticket_id ticket, job_record& job, time_point now, orders& out) {
  job.running = true;
  job.since = now;
  ++running_;
  out.start.push_back(ticket);
}

void admission::reject(ticket_id ticket, errc reason, time_point now, orders& out) {
  if (ticket || reason == errc::overloaded) last_rejection_ = now;
  if (ticket) jobs_.erase(ticket);
  if (reason == errc::overloaded) ++rejected_this_interval_;
  out.reject.push_back({ticket, reason, reason == errc::overloaded ? retry_after() : duration{0}});
}

void admission::start_queued(time_point now, orders& out) {
  drop_stale(now, out);
  for (auto queue = queues_.rbegin(); queue != queues_.rend(); ++queue) {
    while (running_ < limit_.limit() && !queue->empty()) {
      const bool newest_first = overloaded_;
      const auto next = newest_first ? queue->back() : queue->front();
      if (newest_first) {
        queue->pop_back();
      } else {
        queue->pop_front();
      }
      auto& job = *jobs_.find(next);
      if (job.cost > job.deadline - now || job.deadline <= now) {
        reject(next, errc::deadline_exceeded, now, out);
      } else {
        start(next, job, now, out);
      }
    }
  }
  update_overload(now);
}

void admission::drop_stale(time_point now, orders& out) {
  for (auto& queue : queues_) {
    while (!queue.empty() && now - jobs_.find(queue.front())->since > wait_limit()) {
      const auto oldest = queue.front();
      queue.pop_front();
      reject(oldest, errc::overloaded, now, out);
    }
  }
  update_overload(now);
}

void admission::update_overload(time_point now) {
  if (!is_shedding_at(now)) overloaded_ = false;
  const auto wait = max_queue_wait(now);
  if (wait <= settings_.target) {
    above_target_ = false;
    return;
  }
  if (above_target_ && now - above_target_since_ <= settings_.interval) {
    peak_wait_ = std::max(peak_wait_, wait);
    return;
  }
  if (above_target_ && 4 * wait >= 3 * peak_wait_ && !overloaded_) {
    overloaded_ = true;
    last_rejection_ = now;
  }
  above_target_ = true;
  above_target_since_ = now;
  peak_wait_ = wait;
}

void admission::roll_interval(time_point now) {
  const auto passed = now - interval_began_;
  if (passed < settings_.interval) return;
  rejected_last_interval_ = passed < 2 * settings_.interval ? rejected_this_interval_ : 0;
  rejected_this_interval_ = 0;
  interval_began_ = now;
}

}  // namespace troupe::resilience
