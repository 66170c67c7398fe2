#include "runtime/modules/jobs/open_attempt.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

#include <prometheus/counter.h>
#include <prometheus/gauge.h>

namespace troupe::jobs {
namespace {

error call_task(const job_task& task, job_run& run) try {
  return task.execute(run);
} catch (const std::exception& failure) {
  return {errc::crashed, as_private(failure.what())};
} catch (...) {
  return {errc::crashed, "the task threw something that is no std::exception"};
}

void report_step(const job_surroundings& node, const std::string& name, const job_step& step) {
  const auto set = [&](const char* metric, const char* help, std::int64_t value, double unit) {
    node.metrics->gauge(metric, help, {{"name", name}}).Set(static_cast<double>(value) * unit);
  };
  const auto attempts = [&](const std::string& outcome) -> prometheus::Counter& {
    return node.metrics->counter("troupe_job_attempts_total",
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
      node.log.info("job_succeeded", {{"job", name}, {"note", row.detail}});
    } else {
      node.log.warn(
          concat({"job_", row.outcome}),
          {{"job", name}, {"attempt", std::to_string(row.attempt)}, {"reason", row.detail}});
    }
  }
}

}  // namespace

result<job_step> apply_step(const job_surroundings& node, const job_definition& job,
                            const std::function<void(job_record&)>& change) {
  job_step step;
  error problem = node.store.transaction([&](store::sql_connection& connection) {
    job_record record(connection, job, node.name, node.settings.history,
                      {node.store, job.lease_name(), node.name, node.settings.lease_time});
    change(record);
    step = record.save();
  });
  // The store logs its own outages.
  if (problem && problem.code != errc::unavailable)
    node.log.error("job_not_recorded", {{"job", job.name}, {"reason", problem.text}});
  if (problem) return problem;
  report_step(node, job.name, step);
  return step;
}

class open_attempt::task_context final : public job_run {
 public:
  task_context(const open_attempt& attempt, std::string& note) : attempt_(attempt), note_(note) {}

  [[nodiscard]] std::int64_t scheduled_ms() const override { return claim_.attempt.scheduled_ms; }
  [[nodiscard]] std::int64_t started_ms() const override { return claim_.attempt.started_ms; }
  [[nodiscard]] std::uint32_t attempt() const override { return claim_.attempt.attempt; }
  [[nodiscard]] const troupe::lease& lease() const override { return *claim_.leader.lease(); }
  [[nodiscard]] bool should_stop() const override { return attempt_.should_stop(); }
  [[nodiscard]] error transaction(
      const std::function<void(store::sql_connection&)>& work) const override {
    bool is_held = false;
    error problem = attempt_.node_->store.transaction([&](store::sql_connection& connection) {
      is_held = claim_.leader.confirm(connection);
      if (is_held) work(connection);
    });
    if (problem || is_held) return problem;
    return {errc::fenced, "this attempt of the job has lost its lease"};
  }
  void note(const std::string& text) const override { note_ = text; }

 private:
  const open_attempt& attempt_;
  const job_claim& claim_ = attempt_.claim_;
  std::string& note_;
};

open_attempt::open_attempt(std::shared_ptr<const job_surroundings> node,
                           std::shared_ptr<const job_definition> job, job_claim claim,
                           time_point start)
    : node_(std::move(node)),
      job_(std::move(job)),
      claim_(std::move(claim)),
      deadline_(start + job_->rules.max_time),
      renewed_(start),
      row_(claim_.attempt) {}

bool open_attempt::begin() {
  phase expected = phase::waiting;
  return phase_.compare_exchange_strong(expected, phase::running);
}

bool open_attempt::should_stop() const {
  return node_->is_stopping || is_decided() ||
         node_->now() >= std::min(deadline_, renewed_.load() + node_->settings.lease_time);
}

// The thread of the task records the outcome itself, since the planner ends first when the node stops.
result<job_attempt> open_attempt::execute() {
  std::string note;
  task_context run(*this, note);
  const error failure = should_stop() ? error{errc::stopping, "it was stopped before it began"}
                                      : call_task(job_->task, run);
  decide(failure ? "failed" : "succeeded", failure ? failure.text : note);
  result<job_attempt> outcome = record();
  phase_ = phase::returned;
  return outcome;
}

// The first outcome counts.
void open_attempt::decide(const char* outcome, const std::string& detail) {
  row_.update([&](job_attempt& row) {
    if (row.outcome != "running") return;
    row.outcome = outcome;
    row.detail = clean_text(std::string_view(detail).substr(0, 500));
  });
}

// The task's thread and the planner may both get here. Only the first finds the lease, and writes.
result<job_attempt> open_attempt::record() {
  const time_point start = node_->now();
  job_attempt row = *row_.get();
  const result<job_step> step = apply_step(
      *node_, *job_, [&](job_record& record) { row = record.finish({row, claim_.leader}); });
  if (!step) return step.error();
  next_due_.set(step->due(start));
  return row;
}

void open_attempt::maintain() {
  const time_point now = node_->now();
  if (now >= deadline_) decide("failed", "it did not end within max_time");
  if (!is_decided() && now - renewed_.load() >= node_->settings.lease_time / 4) {
    const error problem = claim_.leader.lease()->renew(node_->settings.lease_time);
    if (problem.code == errc::fenced) decide("lost", problem.text);
    if (!problem) renewed_ = now;
  }
  // After a failure, which `apply_step` has logged, the next call tries again.
  if (is_decided() && !next_due()) static_cast<void>(record());
}

}  // namespace troupe::jobs
