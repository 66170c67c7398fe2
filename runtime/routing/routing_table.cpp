#include "runtime/routing/routing_table.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe::routing {

routing_table::routing_table(routing_options settings)
    : settings_(settings),
      workers_({.pool = settings.pool_depth, .detached = settings.detached_depth}),
      retry_budget_(settings.retries),
      quarantine_(settings.quarantine_limit, settings.quarantine_time),
      dead_letters_(settings.dead_letters_limit) {
  settings_.backoff.attempts = std::max(settings.kills_limit, settings.item_kills_limit);
}

routing_table::admission_result routing_table::admit(const job_spec& spec, time_point now,
                                                     const job_caller& caller) {
  if (settings_.reclaims_slots && jobs_.waiting() >= settings_.waiting_limit)
    workers_.reclaim_overdue(now);
  const auto verdict = check_admission(spec, caller, now);
  if (verdict != admission::accepted) {
    ++(verdict == admission::quarantined ? counters_.quarantined : counters_.refused);
    return {verdict, {}};
  }
  const auto lane = lane_of(spec);
  auto& job = jobs_.add(spec, lane);
  job.arrival = now;
  // Jobs on the pool end before the router could check whether they are slow.
  if (lane == placement::pool || settings_.retries.hedge_ratio <= 0) job.spec.hedge = false;
  job.is_admitted = caller.is_admitted;
  job.may_be_cancelled = caller.may_cancel;
  job.is_admitted ? requeue(job) : queue_.add(lane, job.key, caller.id);
  retry_budget_.first_attempt(now);
  ++counters_.accepted;
  return {verdict, job.key};
}

[[gnu::hot, gnu::flatten]] dispatch routing_table::start(const job_spec& spec, time_point now,
                                                         bool is_admitted) {
  if (waiting() > 0 || stopping_ || spec.hedge || spec.deadline <= now ||
      quarantine_.holds(spec.content, now) || !shedder_.may_start(open(), jobs_.recent(), now)) {
    return {};
  }
  const placement lane = lane_of(spec);
  const auto worker = workers_at(now).least_loaded(lane, now);
  if (!worker || shedder_.rejects(spec.deadline - now, 0, open(), now)) return {};
  job_record& job = jobs_.add(spec, lane);
  job.arrival = now;
  job.is_admitted = is_admitted;
  const attempt first = workers_.assign(*worker);
  jobs_.start(job, first, now);
  workers_.record_start(first, now);
  retry_budget_.first_attempt(now);
  ++counters_.accepted;
  return {job.key, first};
}

dispatch routing_table::adopt(const job_spec& spec, const std::string& path, time_point arrival,
                              time_point start, bool is_admitted) {
  const worker_index worker = workers_.index_or_first(path);
  if (worker == no_worker || stopping_) return {};
  job_record& job = jobs_.add(spec, lane_of(spec));
  job.arrival = arrival;
  job.is_admitted = is_admitted;
  const attempt first = workers_.assign(worker);
  jobs_.start(job, first, start);
  retry_budget_.first_attempt(start);
  ++counters_.accepted;
  return {job.key, first};
}

void routing_table::count_successes(const std::string& path, std::uint64_t count, duration run_time,
                                    time_point now) {
  constexpr std::uint64_t max_evidence = 32;  // The shedder remembers no more.
  counters_.accepted += count;
  counters_.answered += count;
  retry_budget_.first_attempts(count, now);
  const worker_index worker = workers_.index_or_first(path);
  for (std::uint64_t index = 0; index < std::min(count, max_evidence); ++index) {
    shedder_.record_success(run_time, now);
    if (worker == no_worker) continue;
    // This sequence is that of no probe.
    workers_.record_end({.worker = worker, .sequence = UINT64_MAX},
                        outlier_detector::outcome::success, run_time, now);
  }
}

bool routing_table::is_under_pressure() const {
  constexpr duration max_queue_time = std::chrono::milliseconds(2);
  return stopping_ || workers_up() == 0 || has_outliers() || shedder_.is_shedding() ||
         (waiting() > 0 && queue_time() > max_queue_time);
}

placement routing_table::lane_of(const job_spec& spec) const {
  return spec.cost < settings_.pool_cost ? placement::pool : placement::detached;
}

// Whether a new job would not have to wait.
bool routing_table::can_start(const job_spec& spec, time_point now) const {
  const auto lane = lane_of(spec);
  return !queue_.front(lane) && workers_.least_loaded(lane, now).has_value();
}

routing_table::admission routing_table::check_admission(const job_spec& spec,
                                                        const job_caller& caller, time_point now) {
  if (stopping_) return admission::stopping;
  if (spec.deadline <= now) return admission::expired;
  if (workers_.all_gone()) return admission::unavailable;
  if (quarantine_.holds(spec.content, now)) return admission::quarantined;
  if (caller.is_admitted) return admission::accepted;  // Its client has a bound for these.
  // The jobs for the free slots of busy workers wait here too.
  const bool may_wait =
      waiting() < settings_.waiting_limit ||
      (monitor_ != nullptr && waiting() - settings_.waiting_limit < workers_.free_slots());
  if (!may_wait && !can_start(spec, now)) return admission::overloaded;
  if (monitor_ == nullptr) return admission::accepted;

  const duration budget =
      caller.may_cancel ? shedder_.patience(spec.deadline - now) : spec.deadline - now;
  plan_turns(budget, now);
  std::size_t ahead = waiting();
  if (queue_.takes_turns())
    ahead = std::min(ahead, std::max<std::size_t>(queue_.ahead_of(lane_of(spec), caller.id), 1));
  if (queue_.is_shared() && ahead >= crowded_size() && crowded_size() < settings_.waiting_limit)
    return admission::overloaded;
  return shedder_.rejects(budget, ahead, running(), now) ? admission::shed : admission::accepted;
}

// Callers take turns from when a standing queue puts a new job at risk, until that queue is gone.
void routing_table::plan_turns(duration budget, time_point now) {
  if (waiting() == 0 && !shedder_.is_shedding()) {
    if (queue_.takes_turns()) queue_.end_turns();
    min_budget_ = budget;
    return;
  }
  min_budget_ = std::min(min_budget_, budget);
  const duration stood = shedder_.standing_time(now);
  const duration max_wait = min_budget_ / 8;  // A request may pass several queues.
  const auto is_at_risk = [&] {
    return shedder_.is_shedding() || (stood > max_wait && queue_time() > max_wait) ||
           (stood >= load_shedder::min_standing_time && waiting() >= crowded_size());
  };
  const bool is_due = queue_.takes_turns() ? now >= next_turns_ : is_at_risk();
  if (!is_due) return;
  next_turns_ = now + load_shedder::min_standing_time;
  queue_.remove_if([this](job_key key) { return !is_open(key); });
  queue_.take_turns();
}

std::optional<dispatch> routing_table::next(time_point now) {
  end_pauses(now);
  if (jobs_.waiting() == 0 || now < held_until_) return std::nullopt;
  if (settings_.reclaims_slots) workers_.reclaim_overdue(now);
  auto sent = next_of(placement::pool, now);
  if (!sent) sent = next_of(placement::detached, now);
  return sent;
}

job_record* routing_table::front_of(placement lane) {
  for (auto key = queue_.front(lane); key; key = queue_.front(lane)) {
    if (job_record* const job = jobs_.find(*key)) return job;
    queue_.pop(lane);
  }
  return nullptr;
}

std::optional<worker_index> routing_table::worker_for(const job_record& job, time_point now) const {
  constexpr duration max_stall = std::chrono::milliseconds(50);
  const bool is_urgent = now - job.arrival > job.spec.deadline - now;
  if (job.is_admitted) return workers_.least_loaded(job.lane, now, is_urgent, slot_claim::admitted);
  if (!shedder_.may_start(running(), jobs_.recent(), now)) return std::nullopt;
  slot_claim claim = is_urgent ? slot_claim::urgent : slot_claim::none;
  if (now - std::max(job.arrival, shedder_.last_success()) > max_stall) claim = slot_claim::stalled;
  return workers_.least_loaded(job.lane, now, is_urgent, claim);
}

bool routing_table::sheds_front(job_record& job, time_point now) {
  if (jobs_.waiting() <= 1 || !shedder_.drops(job, now)) return false;
  queue_.pop(job.lane);
  job.end = job_end::shed;
  end(job, now);
  ++counters_.abandoned;
  return true;
}

std::optional<dispatch> routing_table::next_of(placement lane, time_point now) {
  job_record* const first = front_of(lane);
  if (first == nullptr) return std::nullopt;
  job_record& job = *first;
  const job_key key = job.key;
  if (job.spec.deadline <= now) {
    queue_.pop(lane);
    record_miss(job, now);
    end(job, now);
    ++counters_.expired;
    return dispatch{.job = key, .attempt = {}};
  }
  const auto worker = worker_for(job, now);
  if (!worker) return std::nullopt;
  if (sheds_front(job, now)) return dispatch{.job = key, .attempt = {}};
  queue_.pop(lane);
  const dispatch sent{.job = key, .attempt = workers_.assign(*worker)};
  workers_.record_start(sent.attempt, now);
  jobs_.start(job, sent.attempt, now);
  if (job.spec.hedge) hedges_.add(sent, job.spec.cost, now);
  return sent;
}

std::optional<dispatch> routing_table::next_hedge(time_point now) {
  while (const auto slow = hedges_.pop(now)) {
    auto* job = jobs_.find(slow->job);
    if (job == nullptr || job->primary != slow->attempt) continue;
    const auto worker = workers_.idle_besides(slow->attempt.worker, now);
    if (!worker || !retry_budget_.try_take(resilience::retry_budget::extra::hedge, now)) continue;
    job->hedge = workers_.assign(*worker);
    ++counters_.hedged;
    return dispatch{.job = slow->job, .attempt = job->hedge};
  }
  return std::nullopt;
}

std::vector<job_key> routing_table::recall(const attempt& last_kept) {
  std::vector<job_key> recalled = jobs_.sent_after(last_kept);
  for (const job_key key : recalled) {
    job_record& job = *jobs_.find(key);
    const attempt sent = job.primary;
    workers_.release(sent);
    const bool had_ended_attempt = job.has_ended_attempt;
    jobs_.drop_attempt(job, sent);
    job.has_ended_attempt = had_ended_attempt;
    --job.attempts;
    requeue(job);
  }
  workers_.release_overdue_after(last_kept);
  return recalled;
}

// To search the queue for each cancelled job would take quadratic time.
void routing_table::cancel(job_key job, time_point now) {
  const bool was_waiting = jobs_.find(job)->is_waiting();
  if (monitor_ != nullptr) {
    record_late_run(*jobs_.find(job), now);
    shedder_.record_cancellation(*jobs_.find(job), now);
  }
  end(*jobs_.find(job), now);
  ++counters_.abandoned;
  if (was_waiting && ++ended_in_queue_ > jobs_.waiting()) purge_queue();
}

void routing_table::purge_queue() {
  ended_in_queue_ = 0;
  queue_.remove_if([this](job_key key) { return !is_open(key); });
}

std::vector<job_key> routing_table::sweep(time_point now) {
  auto expired = jobs_.expired(now);
  if (expired.empty()) return expired;
  for (const auto key : expired) {
    record_miss(*jobs_.find(key), now);
    end(*jobs_.find(key), now);
  }
  counters_.expired += expired.size();
  constexpr std::size_t max_steps_per_job = 256;
  ended_in_queue_ += expired.size();
  if (ended_in_queue_ * max_steps_per_job > jobs_.waiting()) purge_queue();
  return expired;
}

time_point routing_table::next_check(time_point now) const {
  if (jobs_.open() == 0) return time_point::max();
  // Waiting jobs are checked every `min_check_delay`, because their worker may be pausing after a loss.
  time_point due = now;
  if (jobs_.waiting() == 0) due = std::min(jobs_.next_deadline(), hedges_.next_due());
  return std::min(std::max(due, now + min_check_delay), pauses_.next_due());
}

[[gnu::hot, gnu::flatten]] void routing_table::succeeded(const dispatch& sent, time_point now) {
  job_record& job = *jobs_.find(sent.job);
  workers_.release(sent.attempt);
  workers_.record_answer(sent.attempt);
  if (monitor_ != nullptr) record_answer(job, sent.attempt, answer::result, now);
  ++counters_.answered;
  jobs_.remove(sent.job);
}

bool routing_table::answered(const dispatch& sent, answer kind, time_point now) {
  auto* job = release_slot(sent);
  workers_.record_answer(sent.attempt);
  if (job == nullptr) return false;
  if (kind == answer::result && job->spec.hedge)
    hedges_.record_elapsed(job->spec.cost, now - job->start_time, now);
  if (monitor_ != nullptr) record_answer(*job, sent.attempt, kind, now);
  if (sent.attempt == job->hedge) ++counters_.hedges_won;
  ++(kind == answer::result ? counters_.answered : counters_.failed);
  jobs_.drop_attempt(*job, sent.attempt);
  end(*job, now);
  return true;
}

void routing_table::record_answer(job_record& job, const attempt& ended, answer kind,
                                  time_point now) {
  using enum outlier_detector::outcome;
  if (kind != answer::result && now >= job.spec.deadline) return record_miss(job, now);
  const duration run_time = now - job.start_time;
  if (kind == answer::result) shedder_.record_success(job, waiting() > 0, now);
  if (ended == job.hedge) return;  // Its own time is unknown.
  if (!has_slot(ended)) return;    // A batch counts once.
  const auto of_error = kind == answer::error ? failure : neutral;
  workers_.record_end(ended, kind == answer::result ? success : of_error, run_time, now);
}

void routing_table::record_late_run(const job_record& job, time_point now) {
  if (job.is_waiting() || job.is_admitted || workers_.slots_in_use() <= workers_.running()) return;
  const time_point halfway = job.start_time + (now - job.start_time) / 2;
  if (shedder_.record_late_run(job, workers_.running(), monitor_->were_computing_at(halfway), now))
    jobs_.count_starts_after(now);
}

void routing_table::record_miss(job_record& job, time_point now) {
  using enum outlier_detector::outcome;
  if (monitor_ == nullptr) return;
  record_late_run(job, now);
  const bool is_excused = shedder_.record_miss(job, now);
  if (is_excused) job.end = job_end::too_little_time;
  if (has_slot(job.primary))
    workers_.record_end(job.primary, is_excused ? neutral : failure, {}, now);
}

routing_table::fate routing_table::lost(const dispatch& sent, loss cause, std::string_view reason,
                                        time_point now, double jitter) {
  auto* job = release_slot(sent);
  const bool was_dead = workers_.record_loss(sent.attempt, now);
  if (cause == loss::crashed) ++counters_.crashes;
  if (job == nullptr) return fate::superseded;
  // The worker had already ended when the job was sent, but this was not announced yet. The attempt
  // does not count, because the job cannot have caused that. An attempt and its hedge count once,
  // and the one that is lost last decides.
  if (cause == loss::dropped && was_dead && !job->hedge) --job->attempts;
  jobs_.drop_attempt(*job, sent.attempt);
  if (cause == loss::crashed && ++job->kills >= settings_.kills_limit_of(job->spec.is_item)) {
    dead_letters_.add({.path = workers_.path(sent.attempt.worker),
                       .id = job->spec.id,
                       .reason = std::string(reason),
                       .kills = job->kills});
    quarantine_.add(job->spec.content, now);
    ++counters_.poisoned;
    end(*job, now);
    return fate::poisoned;
  }
  if (!job->is_waiting()) return fate::superseded;
  const auto result = send_again(*job, cause, now, jitter);
  if (result != fate::parked) {
    ++counters_.abandoned;
    end(*job, now);
  }
  return result;
}

routing_table::fate routing_table::send_again(const job_record& job, loss cause, time_point now,
                                              double jitter) {
  if (workers_.all_gone() || job.attempts >= settings_.attempts_limit) return fate::abandoned;
  if (cause == loss::dropped) {
    requeue(job);
  } else {
    const auto pause = settings_.backoff.pause(job.kills, jitter, job.spec.deadline - now);
    if (!pause) return fate::no_time;
    // The budget is charged before the pause. Otherwise jobs that pause at the same time would
    // overdraw it.
    if (!retry_budget_.try_take(resilience::retry_budget::extra::retry, now)) {
      ++counters_.not_retried;
      return fate::not_retried;
    }
    // All jobs of a sole worker wait for the retry, so its first one does not pause.
    const bool holds_others = monitor_ != nullptr && workers_.has_only_one();
    const time_point due = holds_others && job.kills == 1 ? now : now + *pause;
    pauses_.add(due, job.key);
    if (holds_others) held_until_ = std::max(held_until_, due);
    ++counters_.retried;
  }
  ++counters_.reissued;
  return fate::parked;
}

// Called when an attempt has ended. Returns its job, or null if the job had ended before.
job_record* routing_table::release_slot(const dispatch& sent) {
  auto* job = jobs_.find(sent.job);
  if (job != nullptr) {
    workers_.release(sent.attempt);
  } else {
    workers_.release_overdue(sent.attempt);
    ++counters_.late;
  }
  return job;
}

// Workers that have not answered the job yet may still be running it.
void routing_table::end(const job_record& job, time_point now) {
  if (job.primary) workers_.mark_overdue(job.primary, now);
  if (job.hedge) workers_.mark_overdue(job.hedge, now);
  jobs_.remove(job.key);
}

worker_index routing_table::up(const std::string& path, incarnation_id incarnation,
                               placement runs_on) {
  return workers_.up(path, incarnation, runs_on);
}

std::vector<job_key> routing_table::down(const std::string& path, incarnation_id incarnation,
                                         bool will_restart) {
  workers_.down(path, incarnation, will_restart);
  return abandon_stranded();
}

std::vector<job_key> routing_table::supervisor_gone(std::string_view supervisor_path) {
  workers_.supervisor_gone(supervisor_path);
  return abandon_stranded();
}

std::vector<job_key> routing_table::stop() {
  stopping_ = true;
  return abandon_all(jobs_.open_jobs());
}

std::vector<job_key> routing_table::abandon_stranded() {
  if (!workers_.all_gone()) return {};
  return abandon_all(jobs_.waiting_jobs());
}

std::vector<job_key> routing_table::abandon_all(std::vector<job_key> jobs) {
  for (const auto key : jobs) jobs_.remove(key);
  queue_.remove_if([this](job_key key) { return !is_open(key); });
  counters_.abandoned += jobs.size();
  return jobs;
}

}  // namespace troupe::routing
