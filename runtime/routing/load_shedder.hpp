#pragma once

#include <array>
#include <cstdint>

#include "runtime/routing/job_table.hpp"

namespace troupe::routing {

/// Decides which jobs of one queue cannot finish in time (docs/decisions/0051-shed-and-eject-on-evidence.md).
///
/// It sheds nothing until the queue has stood for `min_standing_time` and has cost `min_misses` jobs their deadlines.
/// It stops when the queue is empty and nothing was shed for `calm_time`, or when the workers have been idle.
class load_shedder {
 public:
  static constexpr duration min_standing_time = std::chrono::milliseconds(500);
  static constexpr std::uint32_t min_misses = 3;
  static constexpr duration calm_time = std::chrono::seconds(1);

  /// For a job that was answered in time.
  void record_success(duration run_time, time_point now) noexcept {
    run_times_[successes_++ % run_times_.size()] = run_time;
    last_success_ = now;
  }
  /// For a job whose deadline has passed. Returns true if its caller or the queue has left it too little time, so
  /// that it says nothing about the workers.
  bool record_miss(const job_record& job, time_point now);

  /// Is called for each new job.
  [[nodiscard]] bool rejects(duration budget, std::size_t waiting, std::size_t running,
                             time_point now);
  /// Whether a job that has waited is to be dropped in favour of the next one.
  [[nodiscard]] bool drops(const job_record& job, time_point now);
  [[nodiscard]] duration queue_time(std::size_t waiting, std::size_t running) const;

 private:
  /// Of the latest successes without the longest, which may have met a pause of the machine.
  struct usual_times {
    duration mean{0};
    duration high{0};
  };

  [[nodiscard]] usual_times usual() const;
  [[nodiscard]] duration shortest() const;
  [[nodiscard]] duration time_to_run(duration budget) const;

  std::array<duration, 32> run_times_{};
  std::uint64_t successes_ = 0;
  time_point last_success_;
  time_point standing_since_;
  std::uint32_t misses_ = 0;  // since then
  bool is_shedding_ = false;
  time_point last_shed_;
  std::size_t most_running_ = 0;  // while it sheds
  duration reserve_{0};           // grows while jobs are still begun too late
};

}  // namespace troupe::routing
