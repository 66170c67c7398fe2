#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>

namespace troupe::detail {

/// Lets incarnations of one worker that have failed finish their open requests beside their successor. A program may rely
/// on one worker running one handler at a time, so they share a mutex for as long.
class worker_overlap {
 public:
  static constexpr std::uint32_t max_predecessors = 64;

  /// For the latest incarnation, between two handlers. After true, `leave` must follow.
  [[nodiscard]] bool make_way() noexcept {
    if (predecessors_ >= max_predecessors) return false;
    ++predecessors_;
    return true;
  }
  void leave() noexcept { --predecessors_; }

  /// To be held while code of the program runs.
  [[nodiscard]] std::unique_lock<std::mutex> exclude_others() {
    if (predecessors_.load(std::memory_order_acquire) == 0) return {};
    return std::unique_lock(lock_);
  }

 private:
  std::atomic<std::uint32_t> predecessors_ = 0;
  std::mutex lock_;
};

}  // namespace troupe::detail
