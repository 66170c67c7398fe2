#include "runtime/modules/jobs/planner.hpp"

#include <prometheus/gauge.h>

#include <algorithm>

namespace troupe::jobs {

// Orders and other nodes may change a job that is not due, so a node looks at it once a minute.
void planner::plan::expect(time_point next_due, time_point now) {
  due = next_due;
  next_look = std::min(next_due, now + std::chrono::minutes(1));
}

void planner::tick() {
  tend_attempts();
  claim_due_jobs();
  report_overdue();
}

void planner::tend_attempts() {
  const auto attempts = jobs_->attempts();
  for (const std::shared_ptr<open_attempt>& attempt : *attempts) {
    attempt->maintain();
    plan& planned = plans_[attempt->job().name];
    const std::optional<time_point> next_due = attempt->next_due();
    planned.expect(next_due.value_or(attempt->deadline()), jobs_->node().now());
    if (next_due && attempt->has_returned()) jobs_->forget(attempt);
    if (!attempt->is_waiting()) continue;
    if (attempt->runner == open_attempt::no_runner)
      attempt->runner = free_runner().value_or(open_attempt::no_runner);
    if (attempt->runner != open_attempt::no_runner) dispatch_(attempt->runner, attempt);
  }
}

std::optional<int> planner::free_runner() const {
  const auto attempts = jobs_->attempts();
  for (int runner = 0; runner < jobs_->node().settings.threads; ++runner) {
    const auto occupies = [runner](const std::shared_ptr<open_attempt>& attempt) {
      return attempt->runner == runner && !attempt->has_returned();
    };
    if (std::ranges::none_of(*attempts, occupies)) return runner;
  }
  return std::nullopt;
}

void planner::claim_due_jobs() {
  const auto jobs = jobs_->jobs();
  auto turn = jobs->upper_bound(last_looked_at_);
  for (std::size_t count = 0; count < jobs->size(); ++count, ++turn) {
    if (jobs_->node().is_stopping || !free_runner()) return;
    if (turn == jobs->end()) turn = jobs->begin();
    const auto& [name, job] = *turn;
    if (jobs_->node().now() < plans_[name].next_look || jobs_->is_open(name) ||
        !jobs_->should_start(*job))
      continue;
    last_looked_at_ = name;
    if (look_at(job)) return;  // Each further job might wait for the store as long.
    tend_attempts();           // Many looks at a slow store must not cost a lease.
  }
}

error planner::look_at(const scheduler::job& job) {
  const time_point start = jobs_->node().now();
  const result<job_step> step = apply_step(jobs_->node(), *job, [&](job_record& record) {
    if (!shared_calendars_->contains(job->name)) record.publish_definition();
    record.begin_if_due();
  });
  plan& planned = plans_[job->name];
  if (!step) {
    planned = {jobs_->node().now() + std::chrono::seconds(5), planned.due.value_or(start)};
    return step.error();
  }
  shared_calendars_->insert(job->name);
  planned.expect(step->due(start), start);
  if (step->claim) jobs_->add(jobs_->attempt_of(job, *step->claim, start));
  return {};
}

void planner::report_overdue() const {
  const auto jobs = jobs_->jobs();
  for (const auto& [name, planned] : plans_) {
    if (!planned.due) continue;
    const double overdue_ms = in_milliseconds(jobs_->node().now() - *planned.due);
    jobs_->node()
        .metrics
        ->gauge("troupe_job_overdue_seconds",
                "For how long this node could not start a due attempt", {{"name", name}})
        .Set(overdue_ms > 0 && jobs_->should_start(*jobs->at(name)) ? overdue_ms / 1000 : 0);
  }
}

}  // namespace troupe::jobs
