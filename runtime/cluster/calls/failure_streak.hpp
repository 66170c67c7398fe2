#pragma once

#include <troupe/ids.hpp>

#include <atomic>
#include <cstdint>
#include <mutex>

namespace troupe::cluster {

/// Notices that all calls of a stateless service fail on this node, so that other members get them. Unlike a breaker it
/// rejects nothing, so little evidence is enough.
///
///   serving -- `min_failures` in a row --> resting -- the rest is over --> due
///      ^                                     |  ^                           |
///      +------------ any success ------------+  +--- a call; twice the rest +
///
/// Thread-safe, because the threads of callers decide where their calls go. While it serves, a success takes no lock.
class failure_streak {
 public:
  static constexpr std::uint32_t min_failures = 3;
  static constexpr duration first_rest = std::chrono::milliseconds(100);
  static constexpr duration max_rest = std::chrono::seconds(8);

  /// While it is false, `record_start` and `is_resting` need not be called.
  [[nodiscard]] bool is_failing() const noexcept {
    return failures_.load(std::memory_order_relaxed) >= min_failures;
  }
  [[nodiscard]] bool is_resting(time_point now) const;
  /// Also while a probe is due, for as long as the rest before it.
  [[nodiscard]] bool has_lately_rested(time_point now) const;

  /// If a failed probe is not repeated on another node, it costs a call, and the rest grows eightfold.
  void record_start(time_point now, bool is_repeatable);
  void record_failure(time_point now);
  void record_success() noexcept {
    if (failures_.load(std::memory_order_relaxed) != 0) failures_ = 0;
  }

 private:
  std::atomic<std::uint32_t> failures_ = 0;
  mutable std::mutex lock_;
  duration rest_{0};
  time_point rest_end_;
};

}  // namespace troupe::cluster
