#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "chaos/engine/world/job_gate.hpp"
#include "messages/discovery/stage.hpp"

namespace troupe::chaos {

/// Injects faults into jobs at the moment when their stage runs, on whatever thread that is: the
/// handler throws or blocks. Thread-safe.
class live_jobs {
 public:
  /// The handler of this job will throw.
  void schedule_crash(const stage_job& job);
  /// The handler of this job will block as long as `worker` hangs.
  void schedule_hang(const stage_job& job, const std::string& worker);
  void hang(const std::string& worker, bool on);
  [[nodiscard]] bool hangs(const std::string& worker);
  void end_hangs();

  /// Called on the thread of the stage before it computes. Throws or blocks if the job has a fault.
  void begin(stage_id stage, const std::stop_token& stop);

 private:
  struct armed_fault {
    stage_id stage = stage_id::statistics;  // the first stage of the job
    std::stop_token stop;  // identifies the job and its hedge; no other job has the same token
    time_point deadline;   // the job may never run; the fault is forgotten after this
    std::string worker;    // the worker that hangs; empty means that the handler throws
  };

  void arm(const stage_job& job, std::string worker);

  std::mutex lock_;
  std::condition_variable changed_;
  std::vector<armed_fault> armed_;
  std::set<std::string> hanging_workers_;
  std::set<std::string> blocked_workers_;  // hanging workers whose current job is blocked
};

/// The gate in front of one live worker.
class live_gate final : public job_gate {
 public:
  /// `incarnation_name` is unique to this incarnation, so that the next one does not hang as well.
  live_gate(live_jobs& jobs, caf::actor_addr worker, std::string incarnation_name)
      : jobs_(jobs), worker_(std::move(worker)), incarnation_name_(std::move(incarnation_name)) {}

  void accept(caf::mailbox_element_ptr job, bool must_crash) override;
  void hang(bool on) override { jobs_.hang(incarnation_name_, on); }

 private:
  live_jobs& jobs_;
  caf::actor_addr worker_;
  std::string incarnation_name_;
};

}  // namespace troupe::chaos
