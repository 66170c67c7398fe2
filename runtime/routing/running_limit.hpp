#pragma once

#include <troupe/ids.hpp>

#include <algorithm>
#include <cstddef>

namespace troupe::routing {

/// Limits the jobs that run at once while they queue behind their start: for a worker's thread, a device or a dependency.
/// They then wait at the router, which can shed them (docs/decisions/0051-shed-and-eject-on-evidence.md).
///
///   off -- `begin` --> on: the limit grows while jobs are quick, and shrinks while they are slow
///    ^                  |
///    +------------------+  in two deadlines, too few jobs were quick while others waited
///
/// Too few is half of the goodput before. If that comes soon, their number was not the cause, and the next `begin` must wait.
class running_limit {
 public:
  /// `budget` is the time that the late jobs have had, and `goodput` the successes in such a time.
  /// Returns false while it is on, or must wait.
  bool begin(std::size_t workers, duration budget, double goodput, time_point now);
  [[nodiscard]] bool is_on(time_point now) const noexcept { return now < end_; }
  /// Older jobs that outlast the first deadline are long polls or streams, so then only the `covered` ones count.
  [[nodiscard]] bool allows(std::size_t running, std::size_t covered,
                            time_point now) const noexcept {
    return !is_on(now) || static_cast<double>(now < begin_ + budget_ ? running : covered) < limit_;
  }
  /// While it is on: whether a job has begun under it.
  [[nodiscard]] bool covers(time_point start) const noexcept { return start > begin_; }

  // For such jobs.
  void record_success(duration run_time, bool others_wait, time_point now);
  void record_miss() { shrink(1); }

 private:
  void shrink(double jobs);

  time_point begin_;
  time_point end_;
  duration budget_{0};
  duration unloaded_time_{0};  // of jobs at the lowest limit
  double min_limit_ = 1;
  double limit_ = 1;
  double goodput_ = 0;
  double missing_ = 0;  // quick jobs, until `end_`
  bool has_shrunk_ = false;
  std::uint32_t useless_begins_ = 0;  // in a row
};

}  // namespace troupe::routing
