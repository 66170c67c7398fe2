#pragma once

#include <troupe/ids.hpp>

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace troupe::detail {

/// Keeps the number of a worker's requests from growing while it computes for suspended ones nearly all the time. More could
/// not end sooner, and would wait where callers take no turns. It opens when the worker is idle for a sixth of its time.
/// If it has held requests back, it opens in steps. Otherwise one short pause would let the whole queue in.
/// So it does for a burst if requests have lately been costly, since their work shows only after their wait.
class compute_gate {
 public:
  static constexpr duration min_busy_time = std::chrono::milliseconds(50);
  static constexpr duration opening_time = 4 * min_busy_time;

  /// For the worker, after each long run.
  void record(time_point start, time_point end) noexcept {
    const duration pause = std::clamp(start - last_end_, duration{0}, min_busy_time);
    last_end_ = end;
    if (end - start >= costly_run) record_costly_run(end);
    busy_time_ = std::min(std::max(busy_time_ - pause_weight * pause, duration{0}) + (end - start),
                          4 * min_busy_time);
    closed_until_ = busy_time_ < min_busy_time ? time_point{} : end + busy_time_ / pause_weight;
  }

  /// For any thread. Whether `admits` may hold requests back.
  [[nodiscard]] bool is_pacing(time_point now) const noexcept {
    return now < std::max(closed_until_.load(std::memory_order_relaxed),
                          paced_until_.load(std::memory_order_relaxed));
  }

  /// For the thread that routes. `is_stalled` says that the `open` requests do not end, as with long streams.
  /// Without `may_pace`, the cost of earlier requests holds none back.
  [[nodiscard]] bool admits(std::uint32_t open, bool is_stalled, time_point now,
                            bool may_pace = true) noexcept;

 private:
  static constexpr int pause_weight = 5;
  static constexpr duration costly_run = std::chrono::milliseconds(2);

  void record_costly_run(time_point end) noexcept;
  void record_ending(time_point now) noexcept;

  time_point last_end_;
  duration busy_time_{0};  // less the weighted pauses
  time_point last_costly_run_;
  std::uint64_t costly_runs_ = 0;
  std::atomic<time_point> paced_until_ = time_point{};
  std::atomic<time_point> closed_until_ = time_point{};
  std::uint32_t max_open_ = UINT32_MAX;
  std::uint32_t last_open_ = 0;
  time_point last_ending_;
  time_point last_room_;
  time_point opening_until_;
  time_point next_step_;
};

}  // namespace troupe::detail
