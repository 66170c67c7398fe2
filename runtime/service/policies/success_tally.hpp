#pragma once

#include <troupe/support/thread_stripe.hpp>

#include <atomic>
#include <mutex>
#include <utility>

#include "messages/latency_histogram.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

/// The quick successes of one worker, so that workers share no counter. The count is exact. A success without a time
/// gets that of the next sample, or of the latest one if it is read before.
///
/// One thread at a time calls the three `add` functions. Any thread may call the others.
class alignas(cache_line_bytes) success_tally {
 public:
  void add_untimed(bool is_background, std::uint64_t count = 1) noexcept {
    increment(is_background ? untimed_background_ : untimed_of_callers_, count);
  }
  /// For a success that was chosen by chance, and stands for the untimed ones before it.
  void add_sample(duration elapsed, bool is_background) {
    const std::lock_guard hold(lock_);
    latest_sample_ = elapsed;
    add_untimed(is_background);
    settle();
  }
  /// For one that stands only for itself.
  void add(duration elapsed, bool is_background) {
    const std::lock_guard hold(lock_);
    times_.observe(elapsed);
    increment(is_background ? timed_background_ : timed_of_callers_);
  }

  [[nodiscard]] std::uint64_t background() const noexcept {
    return untimed_background_.load(std::memory_order_relaxed) +
           timed_background_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] std::uint64_t of_callers() const noexcept {
    return untimed_of_callers_.load(std::memory_order_relaxed) +
           timed_of_callers_.load(std::memory_order_relaxed);
  }
  /// The times of all successes since the last call.
  [[nodiscard]] latency_histogram take_times() {
    const std::lock_guard hold(lock_);
    settle();
    return std::exchange(times_, {});
  }

 private:
  static void increment(std::atomic<std::uint64_t>& count, std::uint64_t step = 1) noexcept {
    count.store(count.load(std::memory_order_relaxed) + step, std::memory_order_relaxed);
  }
  void settle() noexcept {
    const std::uint64_t untimed = untimed_background_.load(std::memory_order_relaxed) +
                                  untimed_of_callers_.load(std::memory_order_relaxed);
    times_.observe(latest_sample_, untimed - std::exchange(settled_, untimed));
  }

  std::atomic<std::uint64_t> untimed_background_ = 0;
  std::atomic<std::uint64_t> untimed_of_callers_ = 0;
  std::atomic<std::uint64_t> timed_background_ = 0;
  std::atomic<std::uint64_t> timed_of_callers_ = 0;
  spin_lock lock_;             // of all that follows, which a scrape reads
  std::uint64_t settled_ = 0;  // the untimed ones that have been given a time
  duration latest_sample_{0};
  latency_histogram times_;
};

}  // namespace troupe::detail
