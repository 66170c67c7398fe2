#pragma once

#include <troupe/module/actor_base.hpp>
#include <troupe/module/held_resources.hpp>
#include <vector>
#include "runtime/service/worker/handler_runner.hpp"

namespace troupe::detail {

/// One worker of a service. In each turn it gets requests from the dispatcher, has its `handler_runner` run them
/// between timers and posted functions, and hands in the responses. With keys in memory it also runs its `worker_lane`.
///
/// An exception ends it. After that of a coroutine it first finishes its other open requests, and begins none.
/// Its successor starts meanwhile, unless that needs its heir.
class service_worker_state {
 public:
  using handle = service_worker_actor;
  using dependencies = worker_dependencies;
  static constexpr const char* name = "service_worker";

  service_worker_state(handle::pointer self, dependencies deps);
  ~service_worker_state();
  service_worker_state(const service_worker_state&) = delete;
  service_worker_state& operator=(const service_worker_state&) = delete;

  handle::behavior_type make_behavior();
  /// What the worker does when it is woken.
  void take_turn();
  /// The same outside of a message. After true it has more to do, and relies on another turn or on `ask_for_turn`.
  [[nodiscard]] bool take_direct_turn();
  void ask_for_turn();
  [[nodiscard]] bool has_keys() const noexcept { return lane_ != nullptr; }
  void list_held(held_resources& held) const { held.add("requests", runner_.open_requests()); }

 private:
  enum class source : std::uint8_t { posts, requests, keys };
  class stepped_aside;

  void end_pause();
  [[nodiscard]] bool take_turn_with_keys(bool is_direct);
  /// Returns false if the worker pauses or has ended.
  bool serve(source next, int& budget);
  [[nodiscard]] bool has_requests() const noexcept;
  [[nodiscard]] bool has_other_work() const noexcept;  // than that of its lane
  [[nodiscard]] bool has_work() const noexcept;
  /// Returns false if the worker pauses or has ended.
  bool run_posts(duration& elapsed);
  void run_requests(int count, duration elapsed);
  [[nodiscard]] time_point read_clock() {
    return runner_.screen().has_seam() || queue_->now == time_point{} ? host_->now() : queue_->now;
  }
  /// Is called after code of the program, and returns its time.
  duration measure(time_point start);
  /// Like `measure`, for a timer or a posted function.
  duration measure_later_work(time_point start);
  void exchange();
  void hand_in();
  /// Answers what the worker has finished on its own thread. Returns false if it pauses or has ended.
  bool settle() {
    return (!runner_.screen().has_seam() && !runner_.ending().has_begun() &&
            !runner_.responses().has_finished()) ||
           settle_all();
  }
  bool settle_all();
  [[nodiscard]] duration run_attempt(const service_job& job, const attempt_ticket& ticket);
  caf::result<service_response> handle_message(const service_job& job);
  void run_timers();

  static constexpr duration max_short_run = std::chrono::microseconds(100);  // see `worker_pace`

  handle::pointer self_;
  service_host* const host_;
  dispatcher* const calls_;  // null for a `bare_worker`
  const actor_clock time_;
  const duration max_quick_time_;
  const std::shared_ptr<worker_lane> lane_;  // may be null; it gets the runner's last responses
  handler_runner runner_;                    // It keeps the host and the dispatcher alive.
  worker_queue* const queue_ = &runner_.queue();
  posted_functions& posts_ = runner_.posts();
  std::vector<assigned_attempt> batch_;  // from `queue_->taken`; the next one is the last
  std::uint64_t quick_requests_ = 0;     // in a row
  source next_source_ = source::keys;
  bool has_run_posts_ = false;   // since requests have last had their turn
  bool has_due_timers_ = false;  // `timers_atom` is on its way.
};

/// The actor of such a worker. On the pool it can take a turn without a message: whoever unblocks its empty mailbox
/// schedules it, as the sender of a first message would (docs/decisions/0040-workers-route-their-own-calls.md).
class scheduled_worker : public actor_base<service_worker_state> {
 public:
  using actor_base::actor_base;

  /// See `worker_queue::schedule`.
  static void schedule(caf::strong_actor_ptr& actor, caf::execution_unit& unit);
  resume_result resume(caf::execution_unit* unit, std::size_t throughput) override;

 private:
  std::atomic<bool> owes_turn_ = false;
};

}  // namespace troupe::detail
