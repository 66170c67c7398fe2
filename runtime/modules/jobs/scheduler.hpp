#pragma once

#include <deque>
#include <map>

#include "runtime/modules/jobs/local_job.hpp"

namespace troupe::jobs {

/// The jobs of one node. It has no thread: tasks of the node call `run_due` and `maintain`. Thread-safe.
class scheduler final : public jobs_handle {
 public:
  explicit scheduler(job_surroundings node) : node_(std::move(node)), current_(node_.settings) {}

  void schedule(const std::string& calendar_text, const std::string& name, const job_task& task,
                const job_options& options) override;
  [[nodiscard]] result<std::vector<job_status>> list() const override;
  [[nodiscard]] result<std::vector<job_attempt>> history(const std::string& name) const override;
  [[nodiscard]] result<job_attempt> run(const std::string& name) override;

  /// Like `run`, but it records `user` in the audit log, and leaves the attempt to the next `run_due`.
  [[nodiscard]] result<job_attempt> order(const std::string& name, const std::string& user);
  /// Executes what was ordered, and one attempt of each job that is due.
  void run_due();
  /// See `local_job::maintain`.
  void maintain();

  void reload(const job_settings& settings);
  /// Starts no more attempts, and asks those that run to stop.
  void stop() const noexcept { *node_.is_stopping = true; }
  [[nodiscard]] bool is_stopping() const noexcept { return *node_.is_stopping; }

 private:
  [[nodiscard]] std::vector<local_job*> all() const;
  [[nodiscard]] result<local_job*> find(const std::string& name) const;
  [[nodiscard]] bool is_paused(const local_job& job) const;
  [[nodiscard]] local_job* take_order();

  const job_surroundings node_;
  mutable std::mutex lock_;
  job_settings current_;
  std::map<std::string, std::unique_ptr<local_job>> jobs_;  // None is ever removed.
  std::deque<local_job*> ordered_;
};

}  // namespace troupe::jobs
