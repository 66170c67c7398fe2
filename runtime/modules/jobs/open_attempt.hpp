#pragma once

#include <troupe/module/metric_registry.hpp>
#include <troupe/published.hpp>

#include <atomic>

#include "runtime/modules/jobs/job_tables.hpp"

namespace troupe::jobs {

/// What the jobs of a node share. A task that hangs keeps it beyond the node's end.
struct job_surroundings {
  durable_store store;
  job_settings settings;  // as they were at the start
  std::shared_ptr<metric_registry> metrics;
  logger log;
  std::function<time_point()> now;
  std::string name = {};  // of the node; a cluster gives it during the start, before any job runs
  std::atomic<bool> is_stopping = false;
};

/// Changes the rows of a job in one transaction, and logs and counts the attempts that have ended in it.
[[nodiscard]] result<job_step> apply_step(const job_surroundings& node, const job_definition& job,
                                          const std::function<void(job_record&)>& change);

/// An attempt that this node has claimed in the store. It belongs to no worker, so a crash of one neither loses
/// nor repeats it. Thread-safe.
///
///   waiting --begin--> running --execute ends--> returned      beside that: undecided -> decided -> recorded
class open_attempt {
 public:
  /// `start`: a time before the transaction that has claimed it.
  open_attempt(std::shared_ptr<const job_surroundings> node,
               std::shared_ptr<const job_definition> job, job_claim claim, time_point start);

  /// Returns true only once. That caller must then `execute` it.
  [[nodiscard]] bool begin();
  /// Calls the task. If the store does not take the outcome, that is returned, and `maintain` tries again.
  result<job_attempt> execute();
  /// Renews the lease, fails the attempt after `max_time`, and records an outcome that waits. For one thread.
  void maintain();

  [[nodiscard]] const job_definition& job() const noexcept { return *job_; }
  [[nodiscard]] bool is_waiting() const noexcept { return phase_ == phase::waiting; }
  [[nodiscard]] bool has_returned() const noexcept { return phase_ == phase::returned; }
  [[nodiscard]] time_point deadline() const noexcept { return deadline_; }
  /// When the job is due again; `nullopt` until the store has the outcome.
  [[nodiscard]] std::optional<time_point> next_due() const { return *next_due_.get(); }

  /// The index of the runner that it was given to. Only the planner sets it.
  std::atomic<int> runner = no_runner;
  static constexpr int no_runner = -1;

 private:
  class task_context;
  enum class phase : std::uint8_t { waiting, running, returned };

  [[nodiscard]] bool is_decided() const { return row_.get()->outcome != "running"; }
  [[nodiscard]] bool should_stop() const;
  void decide(const char* outcome, const std::string& detail);
  [[nodiscard]] result<job_attempt> record();

  const std::shared_ptr<const job_surroundings> node_;
  const std::shared_ptr<const job_definition> job_;
  const job_claim claim_;
  const time_point deadline_;
  std::atomic<time_point> renewed_;
  std::atomic<phase> phase_ = phase::waiting;
  published<job_attempt> row_;
  published<std::optional<time_point>> next_due_;
};

}  // namespace troupe::jobs
