#pragma once

#include <troupe/interface.hpp>
#include <troupe/module/caf.hpp>

#include <functional>
#include <memory>

namespace troupe::detail {

/// Makes the actors of a system share its threads as `job_queues` describes, in place of CAF's own
/// schedulers. `scheduler.max-threads` must be set in `config`.
void use_own_scheduler(caf::actor_system_config& config);

/// Whether the calling thread is one that the actors of a node share. It must not block, because
/// all of them could then wait for each other.
[[nodiscard]] bool on_shared_thread() noexcept;

/// Makes `on_shared_thread` true on the calling thread, which is not of the pool but must not block either.
void mark_thread_as_shared() noexcept;

/// The same for the thread that serves the links of a cluster, which runs no code of the program.
void mark_thread_as_links(caf::actor_system& system) noexcept;

/// Calls the function exactly once: on the pool if the caller is such a thread, and else at once. It must
/// not throw.
void run_off_links(std::function<void()> function);

/// Calls the function exactly once, on the pool. It must not throw.
void run_on_pool(caf::actor_system& system, std::function<void()> function);

/// Work that lets other jobs have its thread now and then.
class sliced_work : public interface {
 public:
  /// Returns whether it has more to do. It must not throw.
  [[nodiscard]] virtual bool run_slice() = 0;
};

/// Runs slices until the work declines. Like an actor, it stays on the calling thread of the pool unless that is busy for long.
void run_on_pool(caf::actor_system& system, std::shared_ptr<sliced_work> work);

/// While it exists, the actors that this thread wakes go to idle threads, if there are any. No code of the program may run.
class waking_idle_threads {
 public:
  waking_idle_threads() noexcept;
  ~waking_idle_threads();
  waking_idle_threads(const waking_idle_threads&) = delete;
  waking_idle_threads& operator=(const waking_idle_threads&) = delete;

 private:
  caf::execution_unit* const unit_;
};

}  // namespace troupe::detail
