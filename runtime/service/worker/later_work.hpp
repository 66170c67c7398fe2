#pragma once

#include <troupe/ids.hpp>

#include <atomic>

namespace troupe::detail {

/// When the workers of a service have computed for requests that were suspended before. Thread-safe; a race costs a sample.
class later_work {
 public:
  /// For each long run. A gap that is longer than the run begins a new period.
  void record(time_point start, time_point end) noexcept {
    if (start - until_.exchange(end) > end - start) since_ = start;
  }
  /// Whether the latest period includes this time.
  [[nodiscard]] bool was_busy_at(time_point time) const noexcept {
    return since_.load() <= time && time <= until_.load();
  }

 private:
  std::atomic<time_point> since_ = time_point{};
  std::atomic<time_point> until_ = time_point{};
};

}  // namespace troupe::detail
