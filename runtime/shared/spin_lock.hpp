#pragma once

#include <atomic>
#include <chrono>
#include <thread>

namespace troupe::detail {

/// For sections of a few instructions on the path of each call. It takes one atomic operation, and a mutex two.
/// Whoever waits for longer sleeps, so that a holder with a low priority gets the processor.
class spin_lock {
 public:
  void lock() noexcept {
    if (is_held_.exchange(true, std::memory_order_acquire)) wait();
  }
  void unlock() noexcept { is_held_.store(false, std::memory_order_release); }

 private:
  [[gnu::noinline]] void wait() noexcept {
    constexpr int max_spins = 2000;
    int spins = 0;
    while (is_held_.load(std::memory_order_relaxed) ||
           is_held_.exchange(true, std::memory_order_acquire)) {
      if (++spins < max_spins) continue;
      spins = 0;
      std::this_thread::sleep_for(std::chrono::microseconds(1));
    }
  }

  std::atomic<bool> is_held_ = false;
};

}  // namespace troupe::detail
