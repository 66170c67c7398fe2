#include "runtime/node/biased_lock.hpp"

#include <linux/membarrier.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>

namespace troupe::detail {
namespace {

bool membarrier(int command) noexcept {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-vararg): glibc has no function for it
  return ::syscall(SYS_membarrier, command, 0, 0) == 0;
}

// It registers at its first use, so that a seccomp filter which the program installs in `main` is in force by then.
std::atomic<bool>& has_barriers() noexcept {
  static std::atomic<bool> is_registered = membarrier(MEMBARRIER_CMD_REGISTER_PRIVATE_EXPEDITED);
  return is_registered;
}

void fence_all_threads() noexcept {
  if (membarrier(MEMBARRIER_CMD_PRIVATE_EXPEDITED)) return;
  // A process that was restored from a checkpoint may have lost its registration.
  if (membarrier(MEMBARRIER_CMD_REGISTER_PRIVATE_EXPEDITED) &&
      membarrier(MEMBARRIER_CMD_PRIVATE_EXPEDITED))
    return;
  // A filter has forbidden it since. Each processor that runs a thread has an interrupt in this time, with the same effect.
  has_barriers() = false;
  std::this_thread::sleep_for(std::chrono::seconds(1));
}

// A barrier interrupts each core for about as long as 1,000 atomic operations take.
std::uint32_t usual_streak() noexcept {
  static const std::uint32_t streak = 1024 * std::max(std::thread::hardware_concurrency(), 1U);
  return streak;
}

}  // namespace

class biased_lock::mark_keeper {
 public:
  mark_keeper() { mark_of_thread = mark_.get(); }
  ~mark_keeper() { mark_of_thread = nullptr; }
  mark_keeper(const mark_keeper&) = delete;
  mark_keeper& operator=(const mark_keeper&) = delete;

  [[nodiscard]] const std::shared_ptr<thread_mark>& mark() const noexcept { return mark_; }

 private:
  const std::shared_ptr<thread_mark> mark_ = std::make_shared<thread_mark>();
};

// To register takes milliseconds, which must not delay a call.
biased_lock::biased_lock() noexcept : streak_of_owner_(usual_streak()) {
  static_cast<void>(has_barriers());
}

bool biased_lock::may_have_owners() noexcept { return has_barriers(); }

// The owner is a guest too while it holds another lock as its owner.
[[gnu::noinline]] void biased_lock::lock_as_guest() noexcept {
  guests_.lock();
  if (kept_mark_ && kept_mark_.get() != mark_of_thread) [[unlikely]]
    end_ownership();
  if (latest_guest_ != &mark_of_thread) {
    latest_guest_ = &mark_of_thread;
    streak_ = 0;
  }
  if (++streak_ == streak_of_owner_) [[unlikely]]
    become_owner();
}

[[gnu::noinline]] void biased_lock::become_owner() noexcept {
  if (!has_barriers()) return;
  static thread_local const mark_keeper keeper;
  if (mark_of_thread == nullptr) return;  // The thread is ending.
  kept_mark_ = keeper.mark();
  owner_.store(mark_of_thread, std::memory_order_relaxed);
}

// Like `spin_lock`, it sleeps if it waits for long.
[[gnu::noinline]] void biased_lock::end_ownership() noexcept {
  constexpr int max_spins = 2000;
  owner_.store(nullptr);
  fence_all_threads();
  for (int spins = 1; kept_mark_->held.load(std::memory_order_acquire) == this;
       spins = spins % max_spins + 1) {
    if (spins == max_spins) std::this_thread::sleep_for(std::chrono::microseconds(1));
  }
  kept_mark_.reset();
  latest_guest_ = nullptr;
}

}  // namespace troupe::detail
