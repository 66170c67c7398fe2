#pragma once

#include <troupe/ids.hpp>

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace troupe::detail {

/// Keeps the number of a worker's requests from growing while it computes for suspended ones without a pause. More could
/// not end sooner, and would wait where callers take no turns. The first pause opens it, so it costs no throughput.
class compute_gate {
 public:
  static constexpr duration min_busy_time = std::chrono::milliseconds(50);

  /// For the worker, after each long run.
  void record(time_point start, time_point end) noexcept {
    const duration run = end - start;
    if (start - last_end_ > run / 8) busy_since_ = start;
    last_end_ = end;
    longest_run_ = busy_since_ == start ? run : std::max(longest_run_, run);
    closed_until_ = end - busy_since_ < min_busy_time
                        ? time_point{}
                        : end + std::min(2 * longest_run_, min_busy_time);
  }

  /// For the thread that routes. `is_stalled` says that the `open` requests do not end, as with long streams.
  [[nodiscard]] bool admits(std::uint32_t open, bool is_stalled, time_point now) noexcept {
    constexpr std::uint32_t spare = 4;
    if (is_stalled || now >= closed_until_.load(std::memory_order_relaxed))
      max_open_ = open + spare;
    return open < max_open_;
  }

 private:
  time_point busy_since_;
  time_point last_end_;
  duration longest_run_{0};
  std::atomic<time_point> closed_until_ = time_point{};
  std::uint32_t max_open_ = UINT32_MAX;
};

}  // namespace troupe::detail
