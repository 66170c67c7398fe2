#pragma once

#include <array>
#include <cstdint>

#include "runtime/routing/job_table.hpp"
#include "runtime/routing/running_limit.hpp"

namespace troupe::routing {

/// Decides which jobs of one queue cannot finish in time (docs/decisions/0051-shed-and-eject-on-evidence.md).
///
/// It sheds nothing until the queue has stood for `min_standing_time` and has cost `min_misses` jobs their deadlines.
/// It stops when the queue is empty and nothing was shed for `calm_time`, or when the workers have been idle.
class load_shedder {
 public:
  static constexpr duration min_standing_time = std::chrono::milliseconds(500);
  static constexpr std::uint32_t min_misses = 3;
  static constexpr std::uint32_t min_late_runs = 6;  // in a row, for a `running_limit`
  static constexpr duration calm_time = std::chrono::seconds(1);

  /// For a job that was answered in time.
  void record_success(duration run_time, time_point now) noexcept {
    if (successes_ % run_times_.size() == 0) laps_ = {successes_ == 0 ? now : laps_[1], now};
    run_times_[successes_++ % run_times_.size()] = run_time;
    last_success_ = now;
    fastest_ = std::min(fastest_, run_time);
  }
  void record_success(const job_record& job, bool others_wait, time_point now) {
    if (!job.is_admitted) late_runs_ = 0;
    if (is_shedding_ || limit_.is_on(now)) return record_loaded_success(job, others_wait, now);
    record_success(now - job.start_time, now);
  }
  /// A caller that leaves counts like a missed deadline, and shows how long such callers wait.
  void record_cancellation(job_record job, time_point now);
  /// Precedes `record_miss` and `record_cancellation` for a job that has shared its worker with others.
  /// Returns true if the `running_limit` begins.
  bool record_late_run(const job_record& job, std::size_t workers, bool were_computing,
                       time_point now);
  /// For a job whose deadline has passed. Returns true if its caller or the queue has left it too little time, so
  /// that it says nothing about the workers.
  bool record_miss(const job_record& job, time_point now);

  /// Is called for each new job.
  [[nodiscard]] bool rejects(duration budget, std::size_t waiting, std::size_t running,
                             time_point now);
  /// Whether a job that has waited is to be dropped in favour of the next one.
  [[nodiscard]] bool drops(const job_record& job, time_point now);
  [[nodiscard]] duration queue_time(std::size_t waiting, std::size_t running) const;

  /// The part of its budget for which a caller that may cancel is expected to wait.
  [[nodiscard]] duration patience(duration budget) const;
  [[nodiscard]] bool may_start(std::size_t running, std::size_t covered,
                               time_point now) const noexcept {
    return limit_.allows(running, covered, now);
  }
  [[nodiscard]] bool is_shedding() const noexcept { return is_shedding_; }
  [[nodiscard]] duration standing_time(time_point now) const noexcept {
    return now - standing_since_;
  }
  [[nodiscard]] time_point last_success() const noexcept { return last_success_; }

 private:
  /// Of the latest successes without the longest, which may have met a pause of the machine.
  struct usual_times {
    duration mean{0};
    duration high{0};
  };

  [[nodiscard]] usual_times usual() const;
  [[nodiscard]] duration shortest() const;
  [[nodiscard]] double successes_in(duration period, time_point now) const;
  void record_loaded_success(const job_record& job, bool others_wait, time_point now);
  void record_patience(duration time) noexcept { waits_ = {waits_[1], waits_[2], time}; }
  [[nodiscard]] bool have_runs_grown_to(duration run_time, time_point now) const;
  [[nodiscard]] duration time_to_run(duration budget) const;

  std::array<duration, 32> run_times_{};
  std::uint64_t successes_ = 0;
  std::array<time_point, 2> laps_{};  // the last two times at which `run_times_` began anew
  time_point last_success_;
  time_point standing_since_;
  std::uint32_t misses_ = 0;  // since then
  bool is_shedding_ = false;
  time_point last_shed_;
  std::size_t most_running_ = 0;  // while it sheds
  duration reserve_{0};           // grows while jobs are still begun too late
  std::array<duration, 3>
      waits_{};  // of the latest callers that have left, or have stayed longer; 0: unknown
  duration fastest_ = duration::max();
  std::uint32_t late_runs_ = 0;
  running_limit limit_;
};

}  // namespace troupe::routing
