#pragma once

#include <troupe/handler.hpp>
#include <troupe/module/actor_base.hpp>
#include <troupe/module/actor_clock.hpp>
#include <troupe/module/alarm.hpp>
#include <troupe/module/held_resources.hpp>

#include <map>
#include <memory>

#include "runtime/node/watchdog.hpp"
#include "runtime/service/dispatcher.hpp"
#include "runtime/service/posted_functions.hpp"
#include "runtime/service/request_screen.hpp"
#include "runtime/service/service_host.hpp"
#include "runtime/service/service_job.hpp"
#include "runtime/service/suspended_requests.hpp"
#include "runtime/service/timer_table.hpp"
#include "runtime/service/worker_overlap.hpp"

namespace troupe::detail {

/// From a worker to itself: more timers are due.
using timers_atom = caf::atom_constant<caf::atom("timers")>;

using service_worker_actor =
    caf::typed_actor<caf::replies_to<service_job>::with<service_response>,
                     caf::reacts_to<posted_function>, caf::reacts_to<tick_atom>,
                     caf::reacts_to<wake_atom>, caf::reacts_to<timers_atom>>;

/// The scope of a worker, as its coroutines know it.
class task_scope : public worker_scope {
 public:
  using worker_scope::worker_scope;

  [[nodiscard]] virtual service_host& host() const = 0;

  bool has_failed_task = false;  // The exception that is on its way has ended a coroutine.
  posted_functions posts;
};

/// One worker of a service. It passes requests to the worker object of the embedding program.
///
/// An exception ends it. After that of a coroutine it first finishes its other open requests, and begins none.
/// Its successor starts meanwhile, unless that needs its heir.
class service_worker_state {
 public:
  using handle = service_worker_actor;
  static constexpr const char* name = "service_worker";

  struct dependencies {
    std::function<std::unique_ptr<any_worker>(worker_context&)> make_worker;
    worker_context context;
    std::shared_ptr<service_host> host;
    actor_clock time = {};
    // A worker that blocks may do so in its constructor, too, so that runs on the worker's thread.
    bool has_own_thread = false;
    bool repeats_begun_requests = true;             // see `service_retries::attempts`
    shared_attributes as_caller = {};               // see `worker_scope`
    duration timer_time = std::chrono::seconds(1);  // for each run of a timer or a callback
    duration hang_time{0};                          // see `service_options`
    std::function<void()> on_hang = {};
    caf::actor_addr supervisor = {};
    std::shared_ptr<tracer> traces = {};
    std::shared_ptr<dispatcher> calls = {};  // null for a direct service
    // Up to this time for a request, another worker would be of no use. `nullopt` for `blocking` ones.
    std::optional<duration> quick_time = {};
    code_site site = {};
    decltype(worker_queue::schedule) schedule = nullptr;
    // The ejections in a row, over all incarnations. Null without `service_restarts::when_ejected`.
    std::shared_ptr<std::atomic<std::uint32_t>> ejections = {};
    std::shared_ptr<const request_screen> screen = {};  // null without a cluster
    std::shared_ptr<worker_overlap> overlap = {};  // null if its successor must wait for its end
    std::uint32_t service_id = 0;
  };

  service_worker_state(handle::pointer self, dependencies deps);
  ~service_worker_state();
  service_worker_state(const service_worker_state&) = delete;
  service_worker_state& operator=(const service_worker_state&) = delete;

  handle::behavior_type make_behavior();
  /// What the worker does when it is woken.
  void take_turn();
  void list_held(held_resources& held) const { held.add("requests", open_.size()); }

 private:
  class scope;
  class running_handler;

  struct message_sender {
    caf::response_promise promise;
    any_value request;
  };
  /// Where the response to a request goes: to the dispatcher, or else to the sender of its message.
  struct response_target {
    service_worker_state* worker = nullptr;
    attempt_ticket ticket = {};
    std::unique_ptr<message_sender> sender = {};

    void deliver(any_value&& value) const;
    void deliver(caf::error reason) const;
  };

  [[nodiscard]] caf::error failure(error reason);
  /// Returns false if the worker pauses or has ended.
  bool run_posts(duration& elapsed);
  void run_requests(int count, duration elapsed);
  [[nodiscard]] time_point read_clock() const {
    return seam_ || queue_->now == time_point{} ? host_->now() : queue_->now;
  }
  /// Is called after code of the program, and returns its time.
  duration measure(time_point start);
  void report(const attempt_ticket& ticket, any_value&& value);
  void plan_restart();
  void make_way();
  [[nodiscard]] std::unique_lock<std::mutex> exclude_others() const {
    return overlap_ ? overlap_->exclude_others() : std::unique_lock<std::mutex>();
  }
  /// Like `measure`, for a timer or a posted function.
  duration measure_later_work(time_point start);
  void exchange();
  void hand_in();
  void finish(finished_request& finished);
  /// Answers what the worker has finished on its own thread. Returns false if it pauses or has ended.
  bool settle() { return (!seam_ && !crash_ && finished_.empty()) || settle_all(); }
  bool settle_all();
  /// Returns true if simulated work has to pass first. The worker then goes on with its next turn.
  bool pauses_for_cost();
  [[nodiscard]] duration run_attempt(const service_job& job, const attempt_ticket& ticket);
  caf::result<service_response> handle_message(const service_job& job);
  /// `ticket` is null for a message. Returns `nullopt` if the request gets its response in another way.
  std::optional<any_result> handle_request(const service_job& job, const attempt_ticket* ticket,
                                           time_point now);
  /// The way to the handler through the screen and the seam.
  std::optional<any_result> handle_screened(const service_job& job, call_context& context,
                                            time_point now,
                                            const any_worker::make_late_response& later);
  void run_marked(std::uint64_t key, const std::function<void()>& work);
  [[nodiscard]] response_target target_of(const service_job& job, const attempt_ticket* ticket);
  void run_later_work(std::uint64_t key, const std::function<void()>& work, time_point now);
  void run_timers();
  void watch(dependencies& deps);
  void set_timer();
  void fail(std::uint64_t key, request_id request, bool is_of_request);
  /// After `crash_` is set: the worker begins no request, and ends with its last open one.
  void drain(duration max_time);
  /// Ends a worker that has failed and need not wait any more. Returns whether it has ended.
  bool end_if_due();

  static constexpr duration max_short_run = std::chrono::microseconds(100);  // see `worker_pace`

  handle::pointer self_;
  std::shared_ptr<service_host> host_;
  const std::shared_ptr<worker_seam> seam_;  // may be null
  bool is_pausing_ = false;                  // see `pauses_for_cost`
  bool is_in_seam_ = false;                  // An exception comes before the handler.
  bool has_screen_rejected_ = false;         // The next error is no handler's.
  const std::atomic<bool> has_seam_ = seam_ != nullptr;
  time_point pause_start_;
  const code_site site_;
  const std::shared_ptr<const request_screen> screen_;  // may be null
  const std::atomic<bool>& is_screened_ = seam_ || !screen_ ? has_seam_ : screen_->is_active();
  std::map<std::uint64_t, fatal_mark>
      marks_;  // by the keys of `open_`, also of some that have ended
  // The supervisor and the watchdog can tell the worker to stop.
  std::stop_source stop_;
  std::stop_callback<std::function<void()>> supervisor_stop_;
  const std::shared_ptr<worker_queue> queue_;
  std::shared_ptr<scope> scope_;
  posted_functions& posts_;
  bool has_run_posts_ = false;                 // since requests have last had their turn
  std::shared_ptr<worker_activity> activity_;  // null without a watchdog
  const duration timer_time_;
  timer_table timers_;
  bool has_due_timers_ = false;  // `timers_atom` is on its way.
  bool has_started_ = false;
  std::unique_ptr<any_worker> worker_;
  std::function<void()> create_;  // until the thread of the worker runs
  bool repeats_begun_requests_;
  suspended_requests<response_target> open_;
  std::vector<finished_request> finished_;  // see `settle`
  const std::shared_ptr<dispatcher> calls_;
  std::vector<assigned_attempt> batch_;  // from `queue_->taken`; the next one is the last
  const duration max_quick_time_;
  std::uint64_t quick_requests_ = 0;  // in a row
  const duration drain_time_;
  std::optional<caf::error> crash_;
  time_point drain_end_ = time_point::max();
  actor_clock time_;
  alarm alarm_;
  const std::shared_ptr<std::atomic<std::uint32_t>> ejections_;
  const time_point start_ = host_->now();
  bool is_restart_planned_ = false;
  const std::shared_ptr<worker_overlap> overlap_;
  caf::actor_addr supervisor_;      // null unless it may make way
  caf::strong_actor_ptr own_life_;  // once its supervisor has let go of it
};

/// The actor of such a worker. On the pool it can take a turn without a message: whoever unblocks its empty mailbox
/// schedules it, as the sender of a first message would (docs/decisions/0057-one-call-path.md).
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
