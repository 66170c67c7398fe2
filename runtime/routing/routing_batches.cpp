// The part of `routing_table` that sends jobs in batches, and splits a batch that has crashed.

#include <algorithm>

#include "runtime/routing/routing_table.hpp"

namespace troupe::routing {

namespace {

/// A job that has killed a worker stays alone.
bool may_share_batch(const job_record& first, const job_record& other) {
  return first.half == other.half && first.kills == 0 && other.kills == 0 &&
         first.is_admitted == other.is_admitted;
}

}  // namespace

placement routing_table::lane_of_batches() const {
  return queue_.front(placement::pool) ? placement::pool : placement::detached;
}

std::optional<worker_index> routing_table::worker_for_batch(time_point now) {
  end_pauses(now);
  if (jobs_.waiting() == 0 || now < held_until_) return std::nullopt;
  if (settings_.reclaims_slots) workers_.reclaim_overdue(now);
  const job_record* const first = front_of(lane_of_batches());
  return first == nullptr ? std::nullopt : worker_for(*first, now);
}

std::optional<job_key> routing_table::shed_before_batch(time_point now) {
  job_record* const first = front_of(lane_of_batches());
  if (first == nullptr) return std::nullopt;
  const job_key key = first->key;
  return sheds_front(*first, now) ? std::optional(key) : std::nullopt;
}

// It looks beyond the first `max_size` jobs only for as many as have no time for a full batch.
routing_table::batch_candidates routing_table::candidates_for(const batch_planner& planner,
                                                              time_point now) {
  batch_candidates found;
  const duration full_time = planner.time_for(planner.max_size());
  std::size_t relaxed = 0;
  for (const job_queue::entry& queued : queue_.jobs(lane_of_batches())) {
    job_record* const job = jobs_.find(queued.job);
    if (job == nullptr) continue;
    if (!found.jobs.empty() && !may_share_batch(*found.jobs.front(), *job)) break;
    found.jobs.push_back(job);
    found.time_left.push_back(job->spec.deadline - now);
    if (found.time_left.back() >= full_time && ++relaxed == planner.max_size()) break;
  }
  return found;
}

std::vector<dispatch> routing_table::next_batch(batch_planner& planner, worker_index worker,
                                                time_point now) {
  const auto [jobs, time_left] = candidates_for(planner, now);
  if (jobs.empty()) return {};
  const bool may_grow =
      jobs.size() == jobs_.waiting() && jobs.front()->half == 0 && jobs.front()->kills == 0;
  if (may_grow && planner.waits(time_left, now)) return {};

  const std::vector<std::size_t> chosen = planner.choose(time_left);
  const std::size_t leader = *std::ranges::max_element(
      chosen, {}, [&](std::size_t index) { return jobs[index]->spec.deadline; });
  const attempt with_slot = workers_.assign(worker);
  workers_.record_start(with_slot, now);
  const attempt without_slot{.worker = worker, .sequence = with_slot.sequence};
  std::vector<dispatch> batch;
  batch.reserve(chosen.size());
  for (const std::size_t index : chosen) {
    batch.push_back({jobs[index]->key, index == leader ? with_slot : without_slot});
    jobs_.start(*jobs[index], batch.back().attempt, now);
  }
  queue_.remove_until(lane_of_batches(), batch.back().job, [this](job_key key) {
    const job_record* const job = jobs_.find(key);
    return job == nullptr || !job->is_waiting();
  });
  return batch;
}

std::vector<job_key> routing_table::split(std::span<const dispatch> batch, time_point now) {
  ++counters_.crashes;
  std::vector<job_record*> suspects;
  for (const dispatch& sent : batch) {
    job_record* const job = release_slot(sent);
    workers_.record_loss(sent.attempt, now);
    if (job == nullptr) continue;
    jobs_.drop_attempt(*job, sent.attempt);
    suspects.push_back(job);
  }
  std::vector<job_key> ended;
  for (std::size_t index = 0; index < suspects.size(); ++index) {
    job_record& job = *suspects[index];
    if (settings_.kills_limit_of(job.spec.is_item) == 1 || workers_.all_gone()) {
      ended.push_back(job.key);
      continue;
    }
    if (index == 0 || index == suspects.size() / 2) last_half_ = last_half_ % UINT32_MAX + 1;
    job.half = last_half_;
    --job.attempts;  // Each split halves the batch, so they need no limit.
    requeue(job);
    ++counters_.reissued;
  }
  return ended.empty() ? ended : abandon_all(std::move(ended));
}

}  // namespace troupe::routing
