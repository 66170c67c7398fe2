#pragma once

#include <troupe/support/thread_stripe.hpp>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <vector>

#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

/// A number that many threads change and compare with a limit, without writing the same memory. Each has a part of its
/// own, which it adds to the total now and then. Only near the limit does a comparison read all parts. It is exact, but
/// threads that compare and add at the same time may pass the limit by one each.
///
/// Thread-safe, as long as no two threads use the same `thread` at once. A number beyond the parts is for any thread.
// NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): what threads write has its own cache line
class split_count {
 public:
  /// `limit` is about the largest value that it is compared with. A small one gets no parts.
  split_count(std::size_t threads, std::size_t limit)
      : step_(static_cast<std::int64_t>(
            std::min(max_step, limit / (16 * std::max<std::size_t>(threads, 1))))),
        threads_(step_ > 1 ? threads : 0),
        parts_(threads_) {}

  void add(std::size_t thread, std::int64_t change) noexcept {
    if (thread >= threads_) [[unlikely]]
      return void(total_.fetch_add(change, std::memory_order_relaxed));
    std::atomic<std::int64_t>& own = parts_[thread].value;
    const std::int64_t changed = own.load(std::memory_order_relaxed) + change;
    if (change > 0 ? changed >= step_ : changed <= -step_) [[unlikely]]
      return fold(own, changed);
    own.store(changed, std::memory_order_relaxed);
  }
  [[nodiscard]] bool is_below(std::size_t limit) const noexcept {
    const std::int64_t max_value = total_.load(std::memory_order_relaxed) + slack_;
    return static_cast<std::size_t>(std::max<std::int64_t>(max_value, 0)) < limit ||
           value() < limit;
  }
  [[nodiscard, gnu::noinline]] std::size_t value() const noexcept {
    const std::lock_guard hold(lock_);
    std::int64_t sum = total_.load(std::memory_order_relaxed);
    for (const part& each : parts_) sum += each.value.load(std::memory_order_relaxed);
    return static_cast<std::size_t>(std::max<std::int64_t>(sum, 0));
  }

 private:
  static constexpr std::size_t max_step = 256;

  struct alignas(cache_line_bytes) part {
    std::atomic<std::int64_t> value = 0;
  };

  [[gnu::noinline]] void fold(std::atomic<std::int64_t>& own, std::int64_t changed) noexcept {
    const std::lock_guard hold(lock_);
    total_.fetch_add(changed, std::memory_order_relaxed);
    own.store(0, std::memory_order_relaxed);
  }

  const std::int64_t step_;
  const std::size_t threads_;
  const std::int64_t slack_ = step_ * static_cast<std::int64_t>(threads_);
  std::vector<part> parts_;
  alignas(cache_line_bytes) std::atomic<std::int64_t> total_ = 0;
  mutable spin_lock lock_;  // keeps a sum from seeing a part both before and after its fold
};

}  // namespace troupe::detail
