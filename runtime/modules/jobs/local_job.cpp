#include "runtime/modules/jobs/local_job.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <prometheus/counter.h>
#include <prometheus/gauge.h>

namespace troupe::jobs {
namespace {

// So often a node looks at a job that is not due, since orders and other nodes may have changed it.
constexpr duration look_period = std::chrono::minutes(1);

error call_task(const job_task& task, job_run& run) try {
  return task.execute(run);
} catch (const std::exception& failure) {
  return {errc::crashed, failure.what()};
} catch (...) {
  return {errc::crashed, "the task threw something that is no std::exception"};
}

}  // namespace

class local_job::task_context final : public job_run {
 public:
  task_context(const local_job& job, const job_claim& claim, std::string& note)
      : job_(job),
        row_(claim.attempt),
        lease_(job.node_.store.implementation(), job.definition_.lease_name(), claim.fencing),
        note_(note) {}

  [[nodiscard]] std::int64_t scheduled_ms() const override { return row_.scheduled_ms; }
  [[nodiscard]] std::int64_t started_ms() const override { return row_.started_ms; }
  [[nodiscard]] std::uint32_t attempt() const override { return row_.attempt; }
  [[nodiscard]] const troupe::lease& lease() const override { return lease_; }
  [[nodiscard]] bool should_stop() const override {
    return *job_.node_.is_stopping || job_.node_.now() >= job_.valid_until_.load();
  }
  // The lease changes hands only in transactions, and those run one at a time.
  [[nodiscard]] error transaction(
      const std::function<void(store::sql_connection&)>& work) const override {
    bool is_held = false;
    error problem = job_.node_.store.transaction([&](store::sql_connection& connection) {
      is_held = holds_lease(connection, lease_.name(), lease_.fencing());
      if (is_held) work(connection);
    });
    if (problem || is_held) return problem;
    return {errc::fenced, "this attempt of the job has lost its lease"};
  }
  void note(const std::string& text) const override { note_ = text; }

 private:
  const local_job& job_;
  const job_attempt row_;
  const troupe::lease lease_;
  std::string& note_;
};

// A predicate that throws must not hold up the other jobs. The task will show what is wrong.
bool local_job::is_needed() const try {
  return !definition_.rules.is_needed || definition_.rules.is_needed();
} catch (const std::exception&) {
  return true;
}

result<job_step> local_job::apply(const std::function<void(job_record&)>& change) {
  const time_point start = node_.now();
  job_step step;
  error problem = node_.store.transaction([&](store::sql_connection& connection) {
    job_record record(connection, definition_, *node_.node, node_.settings);
    change(record);
    step = record.save();
  });
  if (problem) {
    // The store logs its own outages.
    if (problem.code != errc::unavailable)
      node_.log.error("job_not_recorded", {{"job", definition_.name}, {"reason", problem.text}});
    next_look_ = node_.now() + std::chrono::seconds(5);
    due_ = due_.value_or(start);
    return problem;
  }
  const bool runs_elsewhere = step.busy_until_ms != 0;
  const std::int64_t wake_ms =
      runs_elsewhere ? std::min(step.busy_until_ms, step.now_ms + 5000) : step.state.due_ms();
  due_ = start + time_limit(std::chrono::milliseconds(wake_ms - step.now_ms)).value;
  next_look_ = std::min(*due_, start + look_period);
  if (step.claim) {
    open_ = {
        .claim = *step.claim, .deadline = start + definition_.rules.max_time, .renewed = start};
    valid_until_ = std::min(open_->deadline, start + node_.settings.lease_time);
    due_ = open_->deadline;
  }
  report(step);
  return step;
}

void local_job::report(const job_step& step) const {
  const std::string& name = definition_.name;
  const auto set = [&](const char* metric, const char* help, std::int64_t value, double unit) {
    node_.metrics->gauge(metric, help, {{"name", name}}).Set(static_cast<double>(value) * unit);
  };
  const auto attempts = [&](const std::string& outcome) -> prometheus::Counter& {
    return node_.metrics->counter("troupe_job_attempts_total",
                                  "Attempts whose end this node has recorded",
                                  {{"name", name}, {"outcome", outcome}});
  };
  set("troupe_job_failed_runs", "Runs in a row that have failed with all their retries",
      step.state.failed_runs, 1);
  set("troupe_job_last_success_timestamp_seconds", "When it has last succeeded on any node",
      step.state.last_success_ms, 1e-3);
  for (const char* outcome : {"succeeded", "failed"}) attempts(outcome);
  for (const job_attempt& row : step.ended) {
    attempts(row.outcome).Increment();
    if (row.outcome == "succeeded") {
      set("troupe_job_duration_seconds", "Time of its last successful attempt on this node",
          row.ended_ms - row.started_ms, 1e-3);
      node_.log.info("job_succeeded", {{"job", name}, {"note", row.detail}});
    } else {
      node_.log.warn(
          concat({"job_", row.outcome}),
          {{"job", name}, {"attempt", std::to_string(row.attempt)}, {"reason", row.detail}});
    }
  }
}

result<bool> local_job::claim_if_due() {
  const std::unique_lock hold(lock_, std::try_to_lock);
  if (!hold || open_ || node_.now() < next_look_ || !is_needed()) return false;
  const result<job_step> step = apply([this](job_record& record) {
    if (!is_published_) record.publish_definition();
    record.begin_if_due();
  });
  if (!step) return step.error();
  is_published_ = true;
  return open_.has_value();
}

result<job_attempt> local_job::claim_by_order() {
  const std::lock_guard hold(lock_);
  if (!open_) {
    const result<job_step> step = apply(&job_record::begin_by_order);
    if (!step) return step.error();
    if (step->claim) return step->claim->attempt;
  }
  return error{errc::fenced,
               concat({"the job ", definition_.name, " is running; try again when it has ended"})};
}

result<job_attempt> local_job::execute() {
  std::string note;
  std::unique_lock hold(lock_);
  task_context run(*this, open_.value().claim, note);
  hold.unlock();
  const error failure = run.should_stop() ? error{errc::stopping, "it was stopped before it began"}
                                          : call_task(definition_.task, run);
  hold.lock();
  open_->has_returned = true;
  decide_outcome(failure ? "failed" : "succeeded", failure ? failure.text : note);
  return record_outcome();
}

// The first outcome counts.
void local_job::decide_outcome(const char* outcome, const std::string& detail) {
  job_attempt& row = open_->claim.attempt;
  if (row.outcome != "running") return;
  row.outcome = outcome;
  row.detail = clean_text(std::string_view(detail).substr(0, 500));
  valid_until_ = time_point::min();
}

result<job_attempt> local_job::record_outcome() {
  job_claim& claim = open_->claim;
  if (!open_->is_recorded) {
    const result<job_step> step = apply([&claim](job_record& record) { record.finish(claim); });
    if (!step) return step.error();
    open_->is_recorded = true;
    claim.attempt.ended_ms = step->now_ms;
    if (step->ended.empty()) claim.attempt.outcome = "lost";
  }
  job_attempt row = claim.attempt;
  if (open_->has_returned) open_.reset();
  return row;
}

void local_job::renew() {
  const time_point start = node_.now();
  if (start >= open_->deadline) return decide_outcome("failed", "it did not end within max_time");
  if (start - open_->renewed < node_.settings.lease_time / 4) return;
  const lease held(node_.store.implementation(), definition_.lease_name(), open_->claim.fencing);
  const error problem = held.renew(node_.settings.lease_time);
  if (problem.code == errc::fenced) decide_outcome("lost", problem.text);
  if (problem) return;
  open_->renewed = start;
  valid_until_ = std::min(open_->deadline, start + node_.settings.lease_time);
}

void local_job::maintain(bool is_active) {
  const std::unique_lock hold(lock_, std::try_to_lock);
  if (!hold || !due_) return;
  if (open_ && open_->claim.attempt.outcome == "running") renew();
  // After a failure, which `apply` has logged, the next call tries again.
  if (open_ && open_->claim.attempt.outcome != "running") static_cast<void>(record_outcome());
  const double overdue_ms = in_milliseconds(node_.now() - *due_);
  node_.metrics
      ->gauge("troupe_job_overdue_seconds", "For how long this node could not start a due attempt",
              {{"name", definition_.name}})
      .Set(overdue_ms > 0 && is_active && is_needed() ? overdue_ms / 1000 : 0);
}

}  // namespace troupe::jobs
