#pragma once

#include <troupe/module/worker_usage.hpp>

#include <sys/types.h>

#include <map>
#include <mutex>
#include <optional>

#include "runtime/service/process/crash_counter.hpp"

namespace troupe::detail {

/// Measures the worker processes of one version of a service. It learns of their starts and ends, and reads /proc on
/// the thread of whoever asks, so a call costs it nothing. Thread-safe.
class process_meter {
 public:
  struct totals {
    std::uint64_t processes = 0;  // with spares, and those that are starting
    std::uint64_t resident_bytes = 0;
    double cpu_seconds = 0;  // also of those that have ended
  };

  void add(pid_t process, std::uint64_t max_bytes);
  void note_ready(pid_t process);
  /// To be called before the process is reaped, since another may then get its id.
  void remove(pid_t process);
  void count_crash(crash_counter::cause crash);
  void count_restart();

  [[nodiscard]] std::uint64_t crashes();
  [[nodiscard]] std::uint64_t restarts();
  [[nodiscard]] totals read_totals();
  [[nodiscard]] worker_usage read_usage();

 private:
  struct metered_process {
    std::uint64_t id = 0;
    std::uint64_t resident_bytes = 0;
    std::uint64_t cpu_ticks = 0;
    std::optional<std::uint64_t> ready_bytes = {};
  };

  void refresh();

  std::mutex lock_;  // Workers take it too, so it is never held while a file is read.
  std::map<pid_t, metered_process> processes_;
  std::uint64_t last_id_ = 0;
  std::uint64_t max_process_bytes_ = 0;
  std::uint64_t ended_cpu_ticks_ = 0;
  std::uint64_t restarts_ = 0;
  crash_counter crashes_;
};

}  // namespace troupe::detail
