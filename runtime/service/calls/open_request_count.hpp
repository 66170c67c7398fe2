#pragma once

#include <troupe/ids.hpp>
#include <troupe/support/thread_stripe.hpp>

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace troupe::detail {

/// Counts the requests of a node that have no response yet. Thread-safe.
class open_request_count {
 public:
  void add() noexcept { ++stripes_[thread_stripe()].added; }
  void remove() {
    ++stripes_[thread_stripe()].removed;
    if (!awaited_ || value() > 0) return;
    const std::lock_guard hold(lock_);
    none_left_.notify_all();
  }
  /// It may include requests that end meanwhile.
  [[nodiscard]] std::uint64_t value() const noexcept {
    std::uint64_t open = 0;
    for (const stripe& each : stripes_) open -= each.removed;
    for (const stripe& each : stripes_) open += each.added;
    return open;
  }

  /// Returns false if requests are still open at `until`.
  bool wait_for_none(time_point until) {
    std::unique_lock hold(lock_);
    awaited_ = true;
    return none_left_.wait_until(hold, until, [this] { return value() == 0; });
  }

 private:
  struct alignas(cache_line_bytes) stripe {
    std::atomic<std::uint64_t> added = 0;
    std::atomic<std::uint64_t> removed = 0;
  };

  std::array<stripe, thread_stripes> stripes_;
  std::atomic<bool> awaited_ = false;  // spares `remove` the lock while nobody waits
  std::mutex lock_;
  std::condition_variable none_left_;
};

}  // namespace troupe::detail
