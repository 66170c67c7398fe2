#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

/// A `spin_lock` that one thread takes nearly always. After a long streak that thread is its owner, and needs no atomic
/// operation. Any other one first ends this with a memory barrier on all threads of the process (Linux's `membarrier`), which
/// takes microseconds. A streak is so long that it has cost about as much. Without that system call there is no owner.
///
/// Thread-safe. The thread that has locked it must unlock it.
class biased_lock {
 public:
  biased_lock() noexcept;
  explicit biased_lock(std::uint32_t streak_of_owner) noexcept
      : streak_of_owner_(streak_of_owner) {}

  void lock() noexcept {
    thread_mark* const own = mark_of_thread;
    if (own != nullptr && own->held.load(std::memory_order_relaxed) == nullptr) [[likely]] {
      // Whoever takes the ownership away either sees this store, or is seen by the load.
      own->held.store(this, std::memory_order_release);
      std::atomic_signal_fence(std::memory_order_seq_cst);
      if (owner_.load(std::memory_order_acquire) == own) [[likely]]
        return;
      own->held.store(nullptr, std::memory_order_release);
    }
    lock_as_guest();
  }
  void unlock() noexcept {
    thread_mark* const own = mark_of_thread;
    if (own == nullptr || own->held.load(std::memory_order_relaxed) != this) [[unlikely]]
      return guests_.unlock();
    own->held.store(nullptr, std::memory_order_release);
  }

  [[nodiscard]] bool has_owner() const noexcept {
    return owner_.load(std::memory_order_relaxed) != nullptr;
  }
  [[nodiscard]] static bool may_have_owners() noexcept;

 private:
  struct alignas(128) thread_mark {
    std::atomic<const biased_lock*> held = nullptr;  // as its owner; only its thread writes it
  };
  class mark_keeper;

  void lock_as_guest() noexcept;
  void become_owner() noexcept;
  void end_ownership() noexcept;

  /// Null until the thread first owns a lock.
  // NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
  static inline constinit thread_local thread_mark* mark_of_thread = nullptr;

  std::atomic<thread_mark*> owner_ = nullptr;
  spin_lock guests_;  // It guards what follows, and the changes of `owner_`.
  std::uint32_t streak_ = 0;
  const std::uint32_t streak_of_owner_;
  const void* latest_guest_ = nullptr;
  std::shared_ptr<thread_mark> kept_mark_;  // of the owner, which may end first
};

}  // namespace troupe::detail
