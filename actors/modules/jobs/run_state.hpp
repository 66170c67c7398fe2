#pragma once

#include <troupe/jobs.hpp>

#include "actors/modules/jobs/calendar.hpp"

namespace troupe::jobs {

/// Where a job stands in its calendar. All nodes share it through the store.
///
///            open_run             begin_attempt
///   waiting ----------> open <---------------------> attempt
///      ^                  end_attempt: failed,          |
///      |                  with a retry left             |
///      +------------------------------------------------+  end_attempt: otherwise
struct run_state {
  std::int64_t next_ms = 0;   // the first time of the calendar that has neither run nor been missed
  std::int64_t open_ms = 0;   // the time of the run that has not ended; 0 if there is none
  std::int64_t attempts = 0;  // of that run
  std::int64_t retry_ms = 0;  // when its next attempt is due
  std::int64_t last_success_ms = 0;
  std::int64_t failed_runs = 0;

  [[nodiscard]] std::int64_t due_ms() const noexcept { return open_ms != 0 ? retry_ms : next_ms; }

  /// Opens the run that is due, if the rule for missed runs leaves one. Returns the first time that gets no
  /// run, if there is one.
  std::optional<std::int64_t> open_run(const calendar& times, const job_options& rules,
                                       std::int64_t now_ms);
  /// Returns false if no attempt is due.
  [[nodiscard]] bool begin_attempt(std::int64_t now_ms) noexcept;
  void end_attempt(bool has_succeeded, const job_options& rules, std::int64_t now_ms);
  /// Counts a whole run. One that was ordered changes nothing else.
  void count_run(bool has_succeeded, std::int64_t now_ms) noexcept;

  friend bool operator==(const run_state&, const run_state&) = default;
};

/// Returns `bad_input` unless the name and the options are within the limits of <troupe/jobs.hpp>.
[[nodiscard]] error check_job(const std::string& name, const job_options& rules);

[[nodiscard]] constexpr std::int64_t whole_ms(duration time) noexcept {
  return time / std::chrono::milliseconds(1);
}

}  // namespace troupe::jobs
