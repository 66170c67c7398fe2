#pragma once

#include <troupe/ids.hpp>

#include <algorithm>
#include <optional>

#include "runtime/telemetry/control_group.hpp"

namespace troupe::isolation {

/// Decides from samples of a cgroup when a worker must end so that the kernel does not end the node, and when the
/// next sample is due (docs/decisions/0045-workers-in-processes.md).
class memory_budget {
 public:
  /// True if the free memory has fallen, and at this rate is below the reserve within `reaction_time`.
  /// `nullopt` means that there is no limit.
  [[nodiscard]] bool is_exhausted(const std::optional<telemetry::memory_headroom>& sample,
                                  time_point now) {
    const std::uint64_t free_bytes = sample ? sample->free_bytes : 0;
    const double growth = static_cast<double>(last_free_bytes_) - static_cast<double>(free_bytes);
    const duration elapsed = std::max(now - last_time_, min_period);
    last_free_bytes_ = free_bytes;
    last_time_ = now;
    period_ = max_period;
    if (!sample) return false;
    const double spare =
        static_cast<double>(free_bytes) - static_cast<double>(reserve_of(sample->limit_bytes));
    period_ = std::clamp(duration(static_cast<duration::rep>(spare / max_bytes_per_ns)), min_period,
                         max_period);
    // A worker that fills one array grows very fast, and may well fit.
    const double max_forecast = static_cast<double>(sample->limit_bytes) / 16;
    return growth > 0 && spare < std::min(growth * (reaction_time / elapsed), max_forecast);
  }

  [[nodiscard]] time_point next_sample() const { return last_time_ + period_; }

 private:
  static constexpr std::chrono::duration<double, std::milli> reaction_time{30};
  static constexpr duration min_period = std::chrono::milliseconds(5);
  static constexpr duration max_period = std::chrono::seconds(5);
  static constexpr double max_bytes_per_ns = 8;  // how fast workers are expected to fill memory

  // For the code that runs, which is page cache, and for page tables, which version 1 does not list.
  static std::uint64_t reserve_of(std::uint64_t limit_bytes) {
    return std::min(std::uint64_t{32} << 20U, limit_bytes / 16) + limit_bytes / 256;
  }

  std::uint64_t last_free_bytes_ = 0;
  time_point last_time_;
  duration period_{0};
};

}  // namespace troupe::isolation
