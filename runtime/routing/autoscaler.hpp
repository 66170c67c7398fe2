#pragma once

#include <troupe/ids.hpp>

#include <cstddef>
#include <cstdint>

namespace troupe::routing {

/// Decides from samples of its load how many workers a service should have
/// (docs/decisions/0051-shed-and-eject-on-evidence.md). It grows after one `window`, and shrinks after `calm_time`.
class autoscaler {
 public:
  static constexpr duration window = std::chrono::seconds(2);
  static constexpr duration calm_time = std::chrono::minutes(1);
  static constexpr double target_utilization = 0.75;

  struct sample {
    std::size_t running = 0;  // workers that take jobs
    double occupied = 0;      // see `worker_set::occupied`
    std::size_t waiting = 0;  // jobs
  };

  /// Needs `min_workers <= max_workers`. It begins with the number between them that is closest to `workers`.
  autoscaler(std::uint32_t min_workers, std::uint32_t max_workers, std::uint32_t workers);

  /// To be called at even intervals.
  void record(const sample& load, time_point now);
  [[nodiscard]] std::uint32_t target() const noexcept { return target_; }
  [[nodiscard]] bool is_fixed() const noexcept { return min_workers_ == max_workers_; }

 private:
  void end_window(std::uint32_t needed, time_point now);

  std::uint32_t min_workers_;
  std::uint32_t max_workers_;
  std::uint32_t target_;
  time_point window_start_ = time_point::max();  // until the first sample
  double demand_sum_ = 0;
  std::uint32_t samples_ = 0;
  time_point calm_since_;
  std::uint32_t max_needed_ = 0;  // since then
};

}  // namespace troupe::routing
