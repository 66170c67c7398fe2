#pragma once

#include <troupe/alerts.hpp>
#include <troupe/jobs.hpp>

#include "runtime/modules/learning/views.hpp"

namespace troupe::learning {

/// What the jobs work with. All of it outlives them.
struct upkeep_parts {
  const workspace& team;
  views& reader;
  alerts_handle* alerts = nullptr;                          // may be null
  std::function<void(const threshold_step&)> on_step = {};  // after it is stored; may be empty
};

/// Schedules the hourly, daily and weekly jobs. None does harm if it runs twice.
void schedule_upkeep(jobs_handle& jobs, const upkeep_parts& parts,
                     const std::function<bool()>& is_needed);

/// The part for which a job of `schedule_upkeep` works, or `nullopt` for any other job.
[[nodiscard]] std::optional<learning_part> part_of_job(std::string_view name);

/// The numbers of weeks, up to the present one, over which the metrics show precision.
inline constexpr std::array precision_weeks{1, 4, insight_weeks};

/// The state of all projects together, for health and metrics.
struct upkeep_status {
  std::int64_t projects = 0;
  std::int64_t findings = 0;
  std::int64_t open_findings = 0;
  std::int64_t seconds_saved = 0;
  std::int64_t thresholds_age_seconds = 0;  // the greatest
  std::int64_t failed_checks = 0;           // projects that had one in the last day
  std::array<precision, precision_weeks.size()> judged = {};
  std::array<bool, part_gates.size()> is_open = {};  // for any project, by part
  guest_usage guests = {};
};
[[nodiscard]] result<upkeep_status> read_upkeep_status(const workspace& team);

}  // namespace troupe::learning
