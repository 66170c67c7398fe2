#pragma once

#include <troupe/module/metric_registry.hpp>

#include <atomic>
#include <mutex>

#include "runtime/modules/jobs/job_tables.hpp"

namespace troupe::jobs {

/// What the jobs of a node share.
struct job_surroundings {
  durable_store store;
  std::shared_ptr<const std::string> node;  // its name, which a cluster gives it during the start
  job_settings settings;                    // as they were at the start
  std::shared_ptr<metric_registry> metrics;
  logger log;
  std::function<time_point()> now;
  std::shared_ptr<std::atomic<bool>> is_stopping = std::make_shared<std::atomic<bool>>(false);
};

/// One job on this node: when to ask the store again, and the attempt that the node has claimed. Runners
/// call `claim_if_due` and `execute`, and another thread calls `maintain` once a second. Thread-safe.
class local_job {
 public:
  local_job(job_definition definition, job_surroundings node)
      : definition_(std::move(definition)), node_(std::move(node)) {}

  [[nodiscard]] const job_definition& definition() const noexcept { return definition_; }
  [[nodiscard]] bool is_needed() const;

  /// Returns whether it has claimed an attempt, which the caller must then `execute`.
  [[nodiscard]] result<bool> claim_if_due();
  /// Claims one outside of the calendar. Returns `fenced` while the job runs.
  [[nodiscard]] result<job_attempt> claim_by_order();
  /// Calls the task. If the store does not take the outcome, that is returned, and `maintain` tries again.
  result<job_attempt> execute();
  /// Renews the lease, ends an attempt after `max_time`, and records an outcome that waits.
  /// `is_active`: this node is meant to start the job.
  void maintain(bool is_active);

 private:
  class task_context;

  /// It exists until its task has returned and the store has its outcome.
  struct open_attempt {
    job_claim claim;
    time_point deadline;
    time_point renewed;
    bool has_returned = false;
    bool is_recorded = false;
  };

  // These need `lock_`.
  [[nodiscard]] result<job_step> apply(const std::function<void(job_record&)>& change);
  void report(const job_step& step) const;
  void renew();
  void decide_outcome(const char* outcome, const std::string& detail);
  [[nodiscard]] result<job_attempt> record_outcome();

  const job_definition definition_;
  const job_surroundings node_;
  std::atomic<time_point> valid_until_ = time_point::min();  // Then its task should stop.
  std::mutex lock_;  // is held during calls to the store, but not during the task
  std::optional<open_attempt> open_;
  bool is_published_ = false;
  time_point next_look_ = time_point::min();
  std::optional<time_point> due_;  // of the attempt that the job waits for
};

}  // namespace troupe::jobs
