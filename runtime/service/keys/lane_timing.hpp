#pragma once

#include <troupe/ids.hpp>
#include <troupe/support/mix.hpp>

#include <algorithm>

namespace troupe::detail {

/// Decides from the times of its handlers whether a lane should be hot, and which of its messages are timed. Only the
/// thread of the lane uses it.
class lane_timing {
 public:
  /// Below this, the clock would be a large part of a message, and another thread could not be woken in time to help.
  static constexpr duration max_quick_time = std::chrono::microseconds(2);
  /// Above this, a shared queue and a wake-up for each message cost little.
  static constexpr duration max_hot_time = std::chrono::microseconds(20);
  /// So many messages within `burst_time` are worth the ticks of the watchdog.
  static constexpr std::uint32_t messages_in_burst = 32;
  static constexpr duration burst_time = std::chrono::milliseconds(1);
  /// On average, one of so many messages is timed while a lane samples.
  static constexpr std::uint32_t mean_gap = 128;

  void record(duration elapsed) noexcept {
    // One pause of the machine must not make it look slow.
    mean_ += (std::min(elapsed, 2 * max_hot_time) - mean_) / 8;
  }
  [[nodiscard]] duration mean() const noexcept { return mean_; }
  [[nodiscard]] bool is_quick() const noexcept { return mean_ < max_quick_time; }
  [[nodiscard]] bool may_be_hot() const noexcept { return mean_ < max_hot_time; }

  /// For each message of a cold lane. Returns whether it should become hot.
  [[nodiscard]] bool completes_burst(time_point now) noexcept {
    if (now - burst_start_ > burst_time) {
      burst_start_ = now;
      burst_size_ = 0;
    }
    return ++burst_size_ >= messages_in_burst && may_be_hot();
  }

  /// While the lane samples, it asks this for each send that could go without a time.
  [[nodiscard]] bool skips_message() noexcept {
    if (until_sample_ == 0) return false;
    --until_sample_;
    return true;
  }
  /// The same for many: so many may go without a time, and then have.
  [[nodiscard]] std::uint32_t until_sample() const noexcept { return until_sample_; }
  void skip(std::uint32_t messages) noexcept { until_sample_ -= messages; }
  /// After a tick. So handlers that have become slow are noticed within that time.
  void sample_soon() noexcept { until_sample_ = std::min(until_sample_, 1U); }
  /// For each send that it times then. The gaps vary, so that no rhythm of the program hides a kind of message.
  [[nodiscard]] bool takes_sample() noexcept {
    if (until_sample_ > 0) return false;
    until_sample_ = mean_gap / 2 + static_cast<std::uint32_t>(mix(++samples_) % (mean_gap + 1));
    return true;
  }

 private:
  duration mean_ = max_hot_time / 2;
  time_point burst_start_;
  std::uint32_t burst_size_ = 0;
  std::uint32_t until_sample_ = 0;
  std::uint64_t samples_ = 0;
};

}  // namespace troupe::detail
