#pragma once

#include <troupe/module/router.hpp>

#include <atomic>
#include <memory>
#include <mutex>
#include <vector>

#include "runtime/node/watchdog.hpp"
#include "runtime/service/calls/own_attempt.hpp"
#include "runtime/service/policies/service_policies.hpp"
#include "runtime/service/worker/later_work.hpp"
#include "runtime/service/worker/worker_queue.hpp"

namespace troupe::routing {
class job_router;
}  // namespace troupe::routing

namespace troupe::detail {

/// See `routing_table::protect`.
struct call_protection {
  bool is_on = false;
  bool frees_slots = false;  // of suspended requests, since `concurrent` is not set
};

/// The path of the calls of one service (docs/decisions/0040-workers-route-their-own-calls.md).
///
/// Calls, results and orders wait here. One thread at a time *routes*: it passes these events to the
/// `job_router`, which runs the interceptors, assigns attempts and calls the callbacks. That thread is a worker
/// between two requests, or else the router's actor. docs/design/architecture.md has the states of a call.
///
/// Thread-safe. The lock is never held while code of the program runs, and no actor waits for a turn to route.
class dispatcher final : public std::enable_shared_from_this<dispatcher> {
 public:
  /// Of the workers that are neither ejected nor cordoned.
  struct worker_summary {
    std::uint32_t count = 0;
    std::size_t suspended = 0;   // requests, also at cordoned workers
    bool has_brisk_one = false;  // see `worker_pace::keeps_up`
  };

  explicit dispatcher(const service_policies& policies);
  ~dispatcher();
  dispatcher(const dispatcher&) = delete;
  dispatcher& operator=(const dispatcher&) = delete;

  /// Whether a router runs, and no `fault_seam` stands in front of it.
  [[nodiscard]] bool is_open() const noexcept { return is_open_.load(std::memory_order_relaxed); }
  /// Responds before it returns only if no router runs.
  void submit(std::shared_ptr<service_call>&& call);
  [[nodiscard]] std::size_t suspended_requests() const;
  /// Those of them that the lanes of keys have begun by themselves.
  [[nodiscard]] std::size_t unrouted_requests() const { return has_keys_ ? count_unrouted_() : 0; }
  /// How many requests the present workers can have at a time. It follows their number.
  [[nodiscard]] std::uint64_t capacity() const noexcept {
    return capacity_.load(std::memory_order_relaxed);
  }
  void set_capacity(std::uint64_t requests) noexcept { capacity_ = requests; }
  [[nodiscard]] worker_summary summarize_workers() const;
  /// Their paths.
  [[nodiscard]] std::vector<std::string> ejected_workers() const;
  /// Waits a moment for its turn, but not for a callback that hangs. The function must not throw.
  void run_alone(const std::function<void()>& function);

  // For the router's actor and its supervisor.
  void begin(const caf::actor_addr& router, routing::router_setup setup,
             call_protection protection);
  void publish(const caf::actor& decorated);
  /// Routes, and executes the order unless it is empty.
  void run(const caf::actor_addr& router, std::function<void(routing::job_router&)> order = {});
  void tick(const caf::actor_addr& router);
  void run_call(std::shared_ptr<service_call> call);
  void end(const caf::actor_addr& router);
  /// Orders the workers to end that their supervisor has replaced already, and returns them.
  std::vector<caf::actor> end_replaced_workers();
  void list_held(held_resources& held) const;

  // For keys in memory, whose workers begin messages by themselves. With `routes`, the calling thread may execute the event
  // and callbacks at once. It must then be one of the pool, outside of any handler.

  /// To be called before the router starts. The function gives `unrouted_requests`, and takes no lock.
  void serve_keys(std::function<std::size_t()> count_unrouted) noexcept {
    count_unrouted_ = std::move(count_unrouted);
    has_keys_ = true;
  }
  /// Whether the router must see each call before a worker begins it.
  [[nodiscard]] bool needs_permits() const noexcept {
    return needs_permits_.load(std::memory_order_relaxed) ||
           (breaker_ && breaker_->closed_permit().generation == 0);
  }
  [[nodiscard]] bool has_router() const {
    const std::lock_guard hold(lock_);
    return router_ != nullptr;
  }
  /// The router takes the call over as if it had sent that attempt: it counts it, and tries again or responds.
  void adopt(std::shared_ptr<service_call> call, own_attempt attempt, bool routes);
  void count_successes(std::shared_ptr<const worker_queue> queue, const own_successes& successes,
                       bool routes);
  /// Calls the function once, between the callbacks of other calls. It must not throw.
  void run_between_callbacks(std::function<void()> function, bool routes);

  // For the `worker_pool`.
  /// Shows `worker_set::cordoned` to `summarize_workers`, which any thread may call.
  void publish_cordon(routing::shared_paths cordoned);

  // For workers.
  void add(std::shared_ptr<worker_queue> queue);
  /// Hands in results, routes if it may, and adds to `taken`. If that stays empty and `has_work` is
  /// false, the worker is woken for its next attempt.
  void exchange(worker_queue& queue, bool has_work);
  /// For a worker whose supervisor gives it no placement: from its next `exchange` on, it is assigned attempts.
  void announce(worker_queue& queue, placement runs_on);
  /// Until such a worker is announced, the router does not wait for it.
  void give_up(worker_queue& queue, const std::string& reason);
  /// From its next `exchange` on, the worker is assigned nothing.
  void retire(worker_queue& queue);
  /// The attempts that the worker has not begun go to others.
  void remove(worker_queue& queue);
  void record_later_work(compute_gate& gate, time_point start, time_point end) noexcept {
    later_work_.record(start, end);
    gate.record(start, end);
  }

 private:
  class transport;
  using lock = std::unique_lock<spin_lock>;

  void post(routing_event event);
  void assign(worker_queue* queue, assigned_attempt&& attempt);
  void collect_reports(worker_queue& queue);
  void hand_in(lock& hold, worker_queue& queue);
  void report_progress(routing::worker_index worker);
  void route(lock& hold, worker_queue* queue);
  void begin_round(lock& hold, worker_queue* queue);
  void end_round(lock& hold);
  void publish_pressure();
  void accept_round_calls();
  void execute(routing_event& event);
  /// Handles the current exception.
  void crash();
  void wake_router(lock& hold);

  const bool
      only_checks_;  // It has no batches, and no interceptors but the next two and `chain::checks`.
  const bool only_counts_;  // It has none of those checks either.
  const std::shared_ptr<service_metrics> metrics_;
  const std::shared_ptr<breaker_gate> breaker_;  // may be null
  const service_batch batch_options_;
  const std::shared_ptr<batch_metrics> batch_metrics_;  // null without batches

  std::function<std::size_t()> count_unrouted_;
  bool has_keys_ = false;
  // Each message to a key reads these two, so they are not beside the lock.
  std::atomic<bool> needs_permits_ = true;
  std::atomic<bool> is_open_ = false;

  alignas(cache_line_bytes) later_work later_work_;

  mutable spin_lock lock_;
  std::vector<std::shared_ptr<service_call>> arrivals_;
  std::vector<routing_event> inbox_;
  std::vector<std::shared_ptr<worker_queue>> queues_;
  routing::shared_paths cordoned_;  // may be null
  caf::actor_addr router_;          // null while none runs
  std::atomic<std::uint64_t> capacity_ = 0;
  bool is_routing_ = false;
  bool is_stuck_ = false;  // `run_alone` has waited in vain.
  bool is_router_woken_ = false;
  const worker_queue* woken_to_route_ = nullptr;

  // Only the thread that routes uses these.
  std::vector<routing_event> round_;
  std::vector<std::shared_ptr<service_call>> round_calls_;

  worker_queue* routing_worker_ = nullptr;
  std::uint64_t epoch_ = 0;  // counts the incarnations of the router
  std::unique_ptr<transport> transport_;
};

}  // namespace troupe::detail
