#pragma once

#include <troupe/heir.hpp>

#include <set>

#include "runtime/modules/jobs/scheduler.hpp"

namespace troupe::jobs {

/// The worker "services/job-leases". It claims the jobs that are due while a runner is free, gives the attempts
/// to the runners, and keeps their leases. A new one finds the open attempts in the scheduler, and the rest in the
/// store.
class planner {
 public:
  /// It must not block. It is repeated until the attempt has begun.
  using dispatcher = std::function<void(int runner, std::shared_ptr<open_attempt>)>;

  planner(std::shared_ptr<scheduler> jobs, dispatcher dispatch, heir_slot& heir)
      : jobs_(std::move(jobs)),
        dispatch_(std::move(dispatch)),
        shared_calendars_(heir.get<std::set<std::string>>()) {}

  void tick();
  /// The part of a tick that claims nothing.
  void tend_attempts();

 private:
  struct plan {
    time_point next_look = time_point::min();
    std::optional<time_point> due = {};  // of the attempt that the job waits for

    void expect(time_point next_due, time_point now);
  };

  [[nodiscard]] std::optional<int> free_runner() const;
  void claim_due_jobs();
  [[nodiscard]] error look_at(const scheduler::job& job);
  void report_overdue() const;

  std::shared_ptr<scheduler> jobs_;
  dispatcher dispatch_;
  // The jobs whose calendar this node has written. A second time would undo that of a node that started later.
  std::shared_ptr<std::set<std::string>> shared_calendars_;
  std::map<std::string, plan> plans_;
  std::string last_looked_at_;  // The jobs take turns, so that none starves.
};

}  // namespace troupe::jobs
