#include "runtime/service/worker/handler_runner.hpp"

#include <algorithm>
#include <atomic>
#include <troupe/module/external_request.hpp>
#include <utility>
#include "runtime/service/calls/keyed_work.hpp"

namespace troupe::detail {

/// Keeps a weak reference to the worker, because the program may keep contexts for any time.
class handler_runner::scope final : public task_scope {
 public:
  scope(handler_runner& state, const worker_context& context, std::shared_ptr<service_host> host)
      : task_scope(context.seed + context.incarnation, state.stop_.get_token(), context.log),
        owner(&state),
        queue_(state.queue_),
        host_(std::move(host)) {}

  [[nodiscard]] time_point now() const override { return host_->now(); }
  [[nodiscard]] service_host& host() const override { return *host_; }
  void simulate_cost(duration cost) override { host_->simulate_cost(cost); }
  void post(std::uint64_t open_request_key, std::function<void()> function) override {
    add({std::move(function), open_request_key});
  }
  void post_to(std::uint64_t open_request_key, void (*function)(void*),
               std::shared_ptr<void>&& argument) override {
    add({[function, address = argument.get()] { function(address); }, open_request_key,
         std::move(argument)});
  }
  std::uint64_t start_timer(timer_order order) override {
    if (owner == nullptr) return 0;
    const auto id = owner->timers_.add(std::move(order));
    owner->set_timer();
    return id;
  }
  void cancel_timer(std::uint64_t id) override {
    if (owner != nullptr) owner->timers_.remove(id);
  }
  void cancel_timers() override {
    if (owner != nullptr) owner->timers_.clear();
  }

  /// On the worker's own thread, a posted function could wait behind its next requests.
  void finish(std::uint64_t key, any_result&& response) {
    if (of_thread == this) return owner->responses_.add_finished(key, std::move(response));
    post(0, [this, key, response = std::move(response)]() mutable {
      owner->responses_.add_finished(key, std::move(response));
    });
  }

  posted_functions posts;
  handler_runner* owner;  // null once the worker has ended
  bool is_direct =
      false;  // Its requests are messages, and posted functions keep their order with them.

 private:
  void add(posted_function&& function) {
    if (is_direct) return send(std::move(function));
    if (posts.add(std::move(function))) queue_->wake();
  }
  [[gnu::noinline]] void send(posted_function&& function) const {
    const auto worker = caf::actor_cast<caf::strong_actor_ptr>(queue_->worker);
    if (!worker) return;
    worker->enqueue(
        caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, std::move(function)),
        current_unit(*worker->home_system));
  }

  const std::shared_ptr<worker_queue> queue_;
  const std::shared_ptr<service_host> host_;
};

namespace {

template <class Scope>
class response_message final : public late_response {
 public:
  response_message(std::shared_ptr<Scope> scope, std::uint64_t key, const service_job& job)
      : scope_(std::move(scope)), key_(key), request_(job.request) {
    // The worker's slot at the router is free at once, whenever the handler ends.
    const std::stop_token& cancel = or_defaults(job.attributes).cancel;
    if (cancel.stop_possible())
      on_cancel_.emplace(cancel, [this] {
        deliver(error{errc::cancelled, "the call was cancelled"});
      });
  }
  ~response_message() override {
    on_cancel_.reset();
    if (!delivered_)
      deliver(error{errc::unavailable, "the worker dropped the request without a response"});
  }
  response_message(const response_message&) = delete;
  response_message& operator=(const response_message&) = delete;

  void deliver(any_result response) override {
    if (delivered_.exchange(true)) return;
    scope_->finish(key_, std::move(response));
  }

 private:
  std::shared_ptr<Scope> scope_;
  std::uint64_t key_;
  any_value request_;  // Whoever has the `reply` may still read it.
  std::atomic<bool> delivered_ = false;
  std::optional<std::stop_callback<std::function<void()>>> on_cancel_;
};

struct screened_run {
  worker_screen& screen;
  any_worker& worker;
  time_point now;
};

// With an argument on the stack, GCC would give up a register in the whole loop over requests.
[[gnu::cold, gnu::noinline]] std::optional<any_result> handle_screened(
    const screened_run& run, const service_job& job, call_context& context,
    const any_worker::make_late_response& later) {
  return run.screen.handle(run.worker, job, context, run.now, later);
}

[[gnu::noinline]] void run_with_output(worker_screen& screen, const isolating_worker& worker,
                                       std::uint64_t key, const std::function<void()>& work) {
  const std::shared_ptr<turn_output> output = worker.output_of(key);
  const output_scope holding(output.get());
  screen.run(key, work);
}

}  // namespace

handler_runner::handler_runner(service_worker_actor::pointer self, worker_dependencies deps)
    : self_(self),
      host_(deps.host),
      site_(std::move(deps.site)),
      supervisor_stop_(deps.context.stop, [this] { stop_.request_stop(); }),
      queue_(std::make_shared<worker_queue>(deps.context, self->address(), !deps.has_own_thread)),
      responses_(self, *queue_),
      screen_(self, deps, *queue_, responses_),
      scope_(std::make_shared<scope>(*this, deps.context, host_)),
      timer_time_(deps.timer_time),
      repeats_begun_requests_(deps.repeats_begun_requests),
      calls_(deps.calls),
      drain_time_(deps.hang_time > duration{0} ? deps.hang_time : std::chrono::years(1)),
      time_(deps.time),
      ending_(self, deps, *queue_, responses_, screen_) {
  queue_->schedule = deps.schedule;
  queue_->can_skip = deps.quick_time.has_value();
  queue_->through = 0;
  own_scope().is_direct = !calls_;
  scope_->service_id = deps.service_id;
  scope_->self = deps.self;
  scope_->awaited_calls = &queue_->awaited_calls;
  // Each nested call counts a reference to it, so workers do not share it.
  if (deps.as_caller) scope_->as_caller = std::make_shared<const call_attributes>(*deps.as_caller);
  scope_->traces = std::move(deps.traces);
  deps.context.stop = stop_.get_token();
  deps.context.timers = worker_timers(scope_);
  watch(deps);
  auto create = [this, make = std::move(deps.make_worker), context = deps.context]() mutable {
    const site_scope constructing(site_);
    const auto alone = ending_.exclude_others();
    worker_ = make(context);
    isolating_ = dynamic_cast<isolating_worker*>(worker_.get());
    if (!context.stop.stop_requested() && context.heir.take_loss()) {
      context.log.warn(
          "worker_state_lost",
          {{"worker", context.path},
           {"reason",
            "its heir was still in use: keep no copy of that shared_ptr outside of the worker"}});
    }
  };
  try {
    if (deps.has_own_thread) {
      create_ = std::move(create);
    } else {
      create();
    }
  } catch (...) {
    own_scope().owner = nullptr;
    own_scope().posts.close();
    throw;
  }
  if (deps.context.heir.is_empty()) ending_.allow_overlap(deps.supervisor);
  if (calls_) calls_->add(queue_);
}

void handler_runner::start() {
  if (create_) std::exchange(create_, {})();
  has_started_ = true;
  queue_->is_free = true;
  set_timer();
}

inline handler_runner::scope& handler_runner::own_scope() const noexcept {
  return static_cast<scope&>(*scope_);
}

posted_functions& handler_runner::posts() const noexcept { return own_scope().posts; }

// No message reaches an actor whose handler hangs. So its supervisor is told that it has ended, and it gets
// the order to end when the handler returns.
void handler_runner::watch(worker_dependencies& deps) {
  const auto watcher = host_->watch();
  if (!watcher) return;
  activity_ = std::make_shared<worker_activity>();
  activity_->path = deps.context.path;
  activity_->shares_thread = !deps.has_own_thread;
  activity_->hang_time = deps.hang_time;
  const auto reason = make_error(errc::deadline_exceeded, "its handler hung (hang_time)");
  activity_->stop = [worker = self_->address(), stop = stop_, on_hang = std::move(deps.on_hang),
                     reason]() mutable {
    if (const auto alive = caf::actor_cast<caf::actor>(worker))
      caf::anon_send(alive, caf::exit_msg{nullptr, reason});
    if (on_hang) on_hang();
    stop.request_stop();
  };
  activity_->give_up = [worker = self_->address(), supervisor = deps.supervisor, reason] {
    if (const auto alive = caf::actor_cast<caf::actor>(supervisor))
      caf::anon_send(alive, caf::down_msg{worker, reason});
  };
  watcher->add_worker(activity_);
  watcher->start();
}

// A request that the worker answers later may never be answered.
void handler_runner::set_timer() {
  constexpr duration min_delay = std::chrono::milliseconds(1);
  const auto due = std::min({responses_.open().next_due(), timers_.next_due(), ending_.due()});
  if (due == time_point::max() || !has_started_) return;
  if (const auto delay = alarm_.set(due, time_.now(self_), min_delay)) {
    time_.send_after(self_, *delay, tick_atom::value);
  }
}

// These requests were begun. If they must not run twice, they get an error of their own, because the
// router sends requests again that get `request_receiver_down`.
handler_runner::~handler_runner() {
  own_scope().owner = nullptr;
  const caf::error reason =
      repeats_begun_requests_
          ? caf::make_error(caf::sec::request_receiver_down)
          : make_error(errc::unavailable, "the worker ended before it responded");
  responses_.open().answer_due(time_point::max(), reason);
  const auto end_worker = [this] {
    const auto alone = ending_.exclude_others();
    isolating_ = nullptr;
    worker_.reset();
    own_scope().posts.close();
  };
  if (queue_->is_replaced)
    end_worker();  // A stop of the service waits only while the dispatcher lists it.
  if (calls_) calls_->remove(*queue_);
  queue_->taken.clear();
  queue_->is_replaced ? ending_.leave_overlap() : end_worker();
}

caf::error report_isolated_crash(const task_scope& scope, const std::string& worker,
                                 request_id request, log_limit& lines) {
  const std::exception_ptr thrown = std::current_exception();
  if (lines.admits(scope.now())) {
    scope.log.error("handler_threw", {{"worker", worker}, {"reason", text_of(thrown)}},
                    {request, {}});
  }
  return crash_error(thrown, request, true);
}

caf::error handler_runner::crash(request_id request) {
  const caf::error reason = crash_error(std::current_exception(), request, true);
  if (ending_.drain(reason, duration{0})) set_timer();
  return reason;
}

// Handles the current exception. The request with this key gets the error by which the router knows the culprit.
[[gnu::noinline]] void handler_runner::fail(std::uint64_t key, request_id request,
                                            bool is_of_request) {
  const std::exception_ptr thrown = std::current_exception();
  const bool drains = std::exchange(scope_->has_failed_task, false) && calls_;
  auto* const isolating = is_of_request ? isolating_ : nullptr;
  // The supervisor logs only the reason of an end.
  const bool is_logged = isolating != nullptr || ending_.has_begun();
  responses_.open().answer(
      key, is_logged ? report_isolated_crash(*scope_, queue_->path, request, crash_lines_)
                     : crash_error(thrown, request, true));
  if (isolating != nullptr) {
    set_timer();  // The request may have lowered `next_due`.
    return isolating->discard(key);
  }
  if (drains && queue_->is_replaced) return;
  if (ending_.drain(crash_error(thrown, request, static_cast<bool>(request)),
                    drains ? drain_time_ : duration{0}))
    set_timer();
}

// A request that waits for the failed one would cause the exception again if it ran again. So may those that wait for
// their own calls, if these lead to background work; they are spared only where that holds up no successor.
// Another kept reply may wait for a request that only the successor gets, so the worker ends with its last call.
[[gnu::noinline]] bool handler_runner::lives_on_for_calls(const service_job& failed,
                                                          std::uint64_t failed_key) {
  constexpr duration period = std::chrono::milliseconds(10);
  const std::size_t others =
      responses_.open().size() - (responses_.open().deadline_of(failed_key) ? 1 : 0);
  if (others == 0 || isolating_ != nullptr) return false;
  const bool may_recur = failed.origin.source != call_origin::kind::caller &&
                         queue_->awaited_calls >= others && ending_.may_make_way();
  if (!failed.origin.is_admitted && !may_recur) return false;
  const auto end_if_answered = [this](call_context&) {
    if (queue_->awaited_calls == 0) static_cast<void>(ending_.drain({}, duration{0}));
  };
  scope_->start_timer({.due = host_->now() + period, .period = period, .call = end_if_answered});
  return true;
}

std::optional<any_result> handler_runner::handle_request(const service_job& job,
                                                         const attempt_ticket* ticket,
                                                         time_point now) {
  if (ending_.has_begun()) {
    responses_.target_of(job, ticket).deliver(caf::make_error(caf::sec::request_receiver_down));
    return std::nullopt;
  }
  if (now >= job.deadline)
    return error{errc::deadline_exceeded, "the deadline had passed when the worker was free"};
  call_context context(job.id, job.trace, job.deadline, scope_, job.attributes, job.origin);
  if (context.cancelled()) return error{errc::cancelled, "the call was cancelled"};
  if (job.begun) *job.begun = now;
  running_call call{{job.id, job.trace}, scope_->traces.get()};
  const call_scope in_call(call);
  std::uint64_t key = 0;
  const auto later = [&] {
    const bool is_earliest = job.deadline < responses_.open().next_due();
    key = responses_.open().add(responses_.target_of(job, ticket), job.deadline);
    context.set_open_request_key(key);
    responses_.publish_open_count();
    if (is_earliest) set_timer();
    return std::make_shared<response_message<scope>>(std::static_pointer_cast<scope>(scope_), key, job);
  };
  try {
    // The notice that makes or destroys a singleton may wait for long, but not work for long.
    const running_handler running(*this, now,
                                  job.request ? job.deadline : now + std::chrono::minutes(1));
    if (screen_.is_active()) [[unlikely]]
      return handle_screened({screen_, *worker_, now}, job, context, std::cref(later));
    return worker_->handle(job.request, context, std::cref(later));
  } catch (...) {
    const bool is_of_request = !screen_.take_seam_failure();
    if (is_of_request && !scope_->has_failed_task)
      scope_->has_failed_task = lives_on_for_calls(job, key);
    fail(key != 0 ? key : responses_.open().add(responses_.target_of(job, ticket), job.deadline),
         job.id, is_of_request);
    return std::nullopt;
  }
}

void handler_runner::run_later_work(std::uint64_t key, const std::function<void()>& work,
                                    time_point now) {
  try {
    const running_handler running(
        *this, now, std::max(responses_.open().deadline_of(key).value_or(now), now + timer_time_));
    if (isolating_ != nullptr) [[unlikely]]
      return run_with_output(screen_, *isolating_, key, work);
    screen_.run(key, work);
  } catch (...) {
    fail(key, {}, key != 0);
  }
}

std::optional<time_point> handler_runner::run_timer(time_point now) {
  const auto order = timers_.next(now);
  if (!order) return std::nullopt;
  request_id id;
  trace_id trace;
  host_->assign_ids(id, trace);
  call_context context(id, trace, host_->now() + timer_time_, scope_);
  running_call call = context.as_running();
  const call_scope in_call(call);
  const time_point start = host_->now();
  run_later_work(
      order->open_request_key, [&] { order->call(context); }, start);
  return start;
}

void handler_runner::plan_restart() {
  const auto restart = [this](call_context&) {
    if (ending_.restart_if_ejected()) set_timer();
  };
  scope_->start_timer({.due = ending_.plan_restart(host_->now()), .call = restart});
}

}  // namespace troupe::detail
