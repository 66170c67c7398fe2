#pragma once

#include <troupe/ids.hpp>
#include <troupe/module/dead_letter.hpp>
#include <troupe/module/dispatch.hpp>
#include <troupe/module/placement.hpp>
#include <troupe/module/router_counters.hpp>
#include <troupe/module/routing_options.hpp>
#include <troupe/resilience/retry_budget.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/routing/batch_planner.hpp"
#include "runtime/routing/dead_letter_log.hpp"
#include "runtime/routing/due_queue.hpp"
#include "runtime/routing/hedge_schedule.hpp"
#include "runtime/routing/job_queue.hpp"
#include "runtime/routing/job_table.hpp"
#include "runtime/routing/load_shedder.hpp"
#include "runtime/routing/quarantine.hpp"
#include "runtime/routing/worker_set.hpp"

namespace troupe::routing {

/// An attempt without a slot is of no incarnation.
[[nodiscard]] inline bool has_slot(const attempt& sent) {
  return sent.incarnation != incarnation_id{};
}

/// Makes all decisions of one router: which worker gets which job, and what happens to a job whose
/// worker died. It knows jobs and workers by key only. The caller keeps the messages and the actor
/// handles, and sends.
///
///   admit -> waiting -> in flight -> answered | failed
///              ^            |
///              +-- parked --+  when the worker died, either of this job (poisoned after
///                              `kills_limit` times) or before it reached this job
///
/// There are two lanes, one for pool workers and one for detached workers, each with one queue
/// (see `job_queue`). The workers of one lane also serve the other if that has no workers.
///
/// A worker has a limited number of slots for jobs in flight (see `worker_slots`). This also limits
/// how fast jobs are sent again after a restart: the next one leaves when an answer frees a slot.
///
/// A job that killed its worker is sent again only if its deadline leaves time for the pause of
/// `retry_backoff` and the retry budget allows it.
///
/// A slow job (see `hedge_schedule`) whose `job_spec::hedge` is set is hedged: it is also sent to
/// an idle worker, from the same budget. The first answer counts (Dean and Barroso, "The Tail at
/// Scale", CACM 56(2), 2013).
///
/// The table assumes that every job may run twice, one attempt after another. Only hedged jobs run
/// twice at the same time.
class routing_table {
 public:
  static constexpr duration min_check_delay = std::chrono::milliseconds(1);

  enum class admission : std::uint8_t {
    accepted,
    overloaded,   // as many jobs wait as may
    unavailable,  // no worker is left, and none will come
    expired,      // the deadline has passed
    stopping,
    quarantined,  // a job with the same content was poisoned recently
    shed          // see `load_shedder`
  };

  struct admission_result {
    admission verdict = admission::accepted;
    job_key job;
  };

  /// A `rejection` is an error that says nothing about the worker.
  enum class answer : std::uint8_t { result, error, rejection };

  enum class loss : std::uint8_t {
    crashed,  // the worker died while it handled this job
    dropped   // the worker ended before it reached this job
  };

  /// What happens to a job whose worker died.
  /// Except for `parked` and `superseded`, the job has ended and the caller answers it with an
  /// error.
  enum class fate : std::uint8_t {
    parked,       // it waits for a worker again
    poisoned,     // it has killed `kills_limit` workers; see `dead_letters`
    abandoned,    // no worker is left, or it was sent too often
    not_retried,  // the retry budget is spent
    no_time,      // the pause before another attempt would not end before the deadline
    superseded    // the job has already ended, or another worker is still running it
  };

  explicit routing_table(routing_options settings);

  /// From now on it sheds load, ejects outliers and keeps jobs from busy workers. To be called first.
  /// No job then passes one that pauses before its retry at a sole worker.
  void protect(worker_monitor& monitor, std::uint64_t seed) {
    monitor_ = &monitor;
    workers_.watch_by(monitor, seed);
  }
  /// Why a job has ended. It is known until the next job is admitted.
  [[nodiscard]] job_end end_of(job_key job) const { return jobs_.end_of(job); }
  [[nodiscard]] bool was_sent(job_key job) const { return jobs_.was_sent(job); }
  /// How long an open job has waited for its only attempt, if several callers take turns. Otherwise 0.
  [[nodiscard]] duration wait_for_turn(job_key job) const {
    const job_record* const found = queue_.is_shared() ? jobs_.find(job) : nullptr;
    return found == nullptr || found->attempts != 1 ? duration{0} : found->start_time - found->arrival;
  }
  [[nodiscard]] duration queue_time() const {
    return shedder_.queue_time(waiting(), open() - waiting());
  }

  [[nodiscard]] admission_result admit(const job_spec& spec, time_point now,
                                       const job_caller& caller = {});

  /// `admit` and `next` in one step. Does nothing, and returns no attempt, unless the job can leave at once.
  [[nodiscard]] dispatch start(const job_spec& spec, time_point now, bool is_admitted = false);

  /// Adds a job that the worker at `path` has begun by itself. `answered` or `lost` must follow. Returns no attempt if no
  /// worker is known.
  [[nodiscard]] dispatch adopt(const job_spec& spec, const std::string& path, time_point arrival,
                               time_point start, bool is_admitted);
  /// Counts jobs that this worker has begun by itself, and has answered in time.
  void count_successes(const std::string& path, std::uint64_t count, duration run_time,
                       time_point now);
  /// Whether it must see each job before a worker begins it: to keep it from an outlier, to shed it, or to give it its turn.
  [[nodiscard]] bool is_under_pressure() const;

  /// Returns the next job that can leave the queue. Call it until it returns `nullopt`.
  [[nodiscard]] std::optional<dispatch> next(time_point now);
  /// Returns the next job to send to a second worker. Call it until it returns `nullopt`.
  [[nodiscard]] std::optional<dispatch> next_hedge(time_point now);
  /// The jobs whose attempts were sent to the same worker after this one wait again, as if they had not left. The worker
  /// must neither begin nor answer them. Not for hedges and batches.
  [[nodiscard]] std::vector<job_key> recall(const attempt& last_kept);

  /// Ends an open job that nobody waits for. It counts as abandoned.
  void cancel(job_key job, time_point now);
  /// Ends all jobs whose deadline has passed, and returns their keys.
  [[nodiscard]] std::vector<job_key> sweep(time_point now);
  /// When the caller must call `sweep`, `next` and `next_hedge` again if nothing happens before:
  /// `time_point::max()` if no job is open.
  [[nodiscard]] time_point next_check(time_point now) const;

  /// Records the answer of a worker. Returns true if the job was still open, so that the answer
  /// must be delivered.
  [[nodiscard]] bool answered(const dispatch& sent, answer kind, time_point now);
  /// Like `answered`, for the result of an open job that `start` has sent.
  void succeeded(const dispatch& sent, time_point now);

  /// Records that a worker died before it answered a job. `jitter` is a random number from U(0, 1)
  /// for the pause before a job that killed its worker is sent again.
  [[nodiscard]] fate lost(const dispatch& sent, loss cause, std::string_view reason, time_point now,
                          double jitter = 0);

  // Announcements of supervisors. If no worker is left, `down` and `supervisor_gone` end all
  // waiting jobs and return their keys.
  worker_index up(const std::string& path, incarnation_id incarnation, placement runs_on);
  [[nodiscard]] std::vector<job_key> down(const std::string& path, incarnation_id incarnation,
                                          bool will_restart);
  [[nodiscard]] std::vector<job_key> supervisor_gone(std::string_view supervisor_path);

  // These take the place of `next` if all jobs are of one lane and leave in batches. A batch takes one slot, that
  // of the job with the latest deadline. Each of its jobs is then `answered` or `lost`, or all are `split`.

  /// Returns a worker with a free slot if jobs wait.
  [[nodiscard]] std::optional<worker_index> worker_for_batch(time_point now);
  /// Ends the first job if it is shed. Call it before `next_batch`, until it returns `nullopt`.
  [[nodiscard]] std::optional<job_key> shed_before_batch(time_point now);
  /// Empty if the worker waits. `sweep` must have ended the jobs whose deadline has passed.
  [[nodiscard]] std::vector<dispatch> next_batch(batch_planner& planner, worker_index worker,
                                                 time_point now);
  /// Records that the batch has killed its worker. Its jobs are sent again as two batches, without blame and
  /// outside of the retry budget. If they must not run twice or no worker is left, they end and are returned.
  [[nodiscard]] std::vector<job_key> split(std::span<const dispatch> batch, time_point now);

  // See `worker_set`.
  void prefer(worker_index worker) noexcept { workers_.prefer(worker); }
  void end_pause(const attempt& lost) {
    workers_.end_pause(lost);
    held_until_ = {};  // It has keys, which keep their own order.
  }
  /// For whoever changes the number of workers. Lost jobs have given back the slots that are due.
  [[nodiscard]] worker_set& workers_at(time_point now) {
    if (settings_.reclaims_slots) workers_.reclaim_overdue(now);
    return workers_;
  }

  /// Rejects all jobs from now on. Ends all open jobs and returns their keys.
  [[nodiscard]] std::vector<job_key> stop();

  [[nodiscard]] bool is_open(job_key job) const { return jobs_.find(job) != nullptr; }
  [[nodiscard]] std::size_t waiting() const noexcept { return jobs_.waiting(); }
  [[nodiscard]] std::size_t open() const noexcept { return jobs_.open(); }
  [[nodiscard]] bool has_outliers() const noexcept { return !workers_.are_all_healthy(); }
  [[nodiscard]] std::size_t workers_up() const { return workers_.running(); }
  [[nodiscard]] std::uint32_t slots_in_use() const { return workers_.slots_in_use(); }
  [[nodiscard]] const router_counters& counters() const noexcept { return counters_; }
  [[nodiscard]] const std::deque<dead_letter>& dead_letters() const noexcept {
    return dead_letters_.letters();
  }

 private:
  /// The jobs at the front of the queue that may share a batch.
  struct batch_candidates {
    std::vector<job_record*> jobs;
    std::vector<duration> time_left;
  };

  [[nodiscard]] placement lane_of_batches() const;
  [[nodiscard]] batch_candidates candidates_for(const batch_planner& planner, time_point now);
  void end_pauses(time_point now) {
    while (const auto key = pauses_.pop(now)) {  // also those of jobs that have ended meanwhile
      if (const auto* job = jobs_.find(*key)) requeue(*job);
    }
  }
  [[nodiscard]] placement lane_of(const job_spec& spec) const;
  [[nodiscard]] bool can_start(const job_spec& spec, time_point now) const;
  [[nodiscard]] admission check_admission(const job_spec& spec, const job_caller& caller,
                                          time_point now);
  void plan_turns(duration budget, time_point now);
  [[nodiscard]] std::size_t running() const noexcept { return open() - waiting(); }
  /// The last eighth of the queue is for callers below their share.
  [[nodiscard]] std::size_t crowded_size() const noexcept {
    return settings_.waiting_limit - settings_.waiting_limit / 8;
  }
  [[nodiscard]] job_record* front_of(placement lane);
  [[nodiscard]] std::optional<worker_index> worker_for(const job_record& job, time_point now) const;
  [[nodiscard]] bool sheds_front(job_record& job, time_point now);
  void purge_queue();
  void record_late_run(const job_record& job, time_point now);
  void requeue(const job_record& job) { queue_.add_ahead(job.lane, job.key, job.is_admitted); }
  [[nodiscard]] std::optional<dispatch> next_of(placement lane, time_point now);
  [[nodiscard]] job_record* release_slot(const dispatch& sent);
  void end(const job_record& job, time_point now);
  void record_miss(job_record& job, time_point now);
  void record_answer(job_record& job, const attempt& ended, answer kind, time_point now);
  [[nodiscard]] fate send_again(const job_record& job, loss cause, time_point now, double jitter);
  [[nodiscard]] std::vector<job_key> abandon_stranded();
  [[nodiscard]] std::vector<job_key> abandon_all(std::vector<job_key> jobs);

  routing_options settings_;
  job_table jobs_;
  job_queue queue_;            // waiting jobs that do not pause, and some that have ended
  due_queue<job_key> pauses_;  // before retries; may hold jobs that have ended
  worker_set workers_;
  hedge_schedule hedges_;
  load_shedder shedder_;
  worker_monitor* monitor_ = nullptr;      // null unless it is protected
  time_point held_until_;                  // No job leaves before the retry of an earlier one.
  duration min_budget_ = duration::max();  // of the jobs since the queue was empty
  time_point next_turns_;                  // see `job_queue::take_turns`
  resilience::retry_budget retry_budget_;
  quarantine quarantine_;
  dead_letter_log dead_letters_;
  router_counters counters_;
  std::size_t ended_in_queue_ = 0;  // at most
  std::uint32_t last_half_ = 0;
  bool stopping_ = false;
};

}  // namespace troupe::routing
