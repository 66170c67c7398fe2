#pragma once

#include <memory>
#include <troupe/module/alarm.hpp>
#include "runtime/node/watchdog.hpp"
#include "runtime/service/worker/posted_functions.hpp"
#include "runtime/service/worker/task_scope.hpp"
#include "runtime/service/worker/timer_table.hpp"
#include "runtime/service/worker/worker_ending.hpp"
#include "runtime/shared/log_limit.hpp"

namespace troupe::detail {

class isolating_worker;

/// Logs the current exception, which ends only its request, and returns the error by which the router knows that.
[[nodiscard]] caf::error report_isolated_crash(const task_scope& scope, const std::string& worker,
                                               request_id request, log_limit& lines);

/// Owns the worker object of the program, and runs its code: in its scope, in sight of the watchdog, and with its exceptions
/// caught. `service_worker_state` decides what runs next.
class handler_runner {
 public:
  class running_handler;

  handler_runner(service_worker_actor::pointer self, worker_dependencies deps);
  ~handler_runner();
  handler_runner(const handler_runner&) = delete;
  handler_runner& operator=(const handler_runner&) = delete;

  /// To be called first, on the worker's thread.
  void start();
  /// `ticket` is null for a message. Returns `nullopt` if the request gets its response in another way.
  std::optional<any_result> handle_request(const service_job& job, const attempt_ticket* ticket,
                                           time_point now);
  void run_later_work(std::uint64_t key, const std::function<void()>& work, time_point now);
  /// The worker ends for the current exception. Returns the error for the request that has met it.
  [[nodiscard]] caf::error crash(request_id request);
  /// Runs one timer that is due, and returns when it began.
  std::optional<time_point> run_timer(time_point now);
  [[nodiscard]] bool has_due_timer(time_point now) const { return timers_.next_due() <= now; }
  /// Has `tick_atom` sent when the next timer or deadline is due.
  void set_timer();
  void record_tick(time_point now) { static_cast<void>(alarm_.rang(now)); }
  void plan_restart();

  [[nodiscard]] worker_queue& queue() const noexcept { return *queue_; }
  [[nodiscard]] const std::shared_ptr<worker_queue>& shared_queue() const noexcept {
    return queue_;
  }
  [[nodiscard]] const std::shared_ptr<task_scope>& shared_scope() const noexcept { return scope_; }
  [[nodiscard]] posted_functions& posts() const noexcept;
  [[nodiscard]] const code_site& site() const noexcept { return site_; }
  /// Null without a watchdog.
  [[nodiscard]] const std::shared_ptr<worker_activity>& activity() const noexcept {
    return activity_;
  }
  [[nodiscard]] worker_responses& responses() noexcept { return responses_; }
  [[nodiscard]] std::size_t open_requests() const noexcept { return responses_.open_count(); }
  [[nodiscard]] worker_screen& screen() noexcept { return screen_; }
  [[nodiscard]] worker_ending& ending() noexcept { return ending_; }

 private:
  class scope;

  [[nodiscard]] scope& own_scope() const noexcept;
  void watch(worker_dependencies& deps);
  [[nodiscard]] bool lives_on_for_calls(const service_job& failed, std::uint64_t failed_key);
  void fail(std::uint64_t key, request_id request, bool is_of_request);

  service_worker_actor::pointer self_;
  const std::shared_ptr<service_host> host_;
  const code_site site_;
  // The supervisor and the watchdog can tell the worker to stop.
  std::stop_source stop_;
  std::stop_callback<std::function<void()>> supervisor_stop_;
  const std::shared_ptr<worker_queue> queue_;
  worker_responses responses_;
  worker_screen screen_;
  std::shared_ptr<task_scope> scope_;          // a `scope`
  std::shared_ptr<worker_activity> activity_;  // null without a watchdog
  const duration timer_time_;
  timer_table timers_;
  bool has_started_ = false;
  std::unique_ptr<any_worker> worker_;
  isolating_worker* isolating_ = nullptr;  // that worker, if it is one
  std::function<void()> create_;           // until the thread of the worker runs
  bool repeats_begun_requests_;
  const std::shared_ptr<dispatcher> calls_;
  const duration drain_time_;
  actor_clock time_;
  alarm alarm_;
  worker_ending ending_;
  log_limit crash_lines_;
};

/// Shows the watchdog and a fatal signal that code of the program runs.
class handler_runner::running_handler {
 public:
  running_handler(handler_runner& worker, time_point now, time_point deadline)
      : worker_(worker),
        alone_(worker.ending_.exclude_others()),
        site_(worker.site_),
        outer_(std::exchange(task_scope::of_thread, worker.scope_.get())) {
    worker_.queue_->is_free.store(false, std::memory_order_relaxed);
    if (!worker_.activity_) return;
    worker_.activity_->begun.store(now, std::memory_order_relaxed);
    worker_.activity_->deadline.store(deadline, std::memory_order_relaxed);
  }
  running_handler(const running_handler&) = delete;
  running_handler& operator=(const running_handler&) = delete;
  ~running_handler() {
    task_scope::of_thread = outer_;
    worker_.queue_->is_free.store(true, std::memory_order_relaxed);
    if (!worker_.activity_) return;
    worker_.activity_->begun.store(worker_activity::idle, std::memory_order_relaxed);
    worker_.activity_->deadline.store(worker_activity::idle, std::memory_order_relaxed);
  }

 private:
  handler_runner& worker_;
  const std::unique_lock<std::mutex> alone_;
  const site_scope site_;
  task_scope* const outer_;
};

}  // namespace troupe::detail
