#include "runtime/service/service_worker_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include <atomic>
#include <utility>

namespace troupe::detail {

/// Keeps a weak reference to the worker, because the program may keep contexts for any time.
class service_worker_state::scope final : public worker_scope {
 public:
  scope(service_worker_state& state, const worker_context& context,
        std::shared_ptr<service_host> host)
      : worker_scope(context.seed + context.incarnation, state.stop_.get_token(), context.log),
        owner(&state),
        worker_(state.self_->address()),
        host_(std::move(host)) {}

  [[nodiscard]] time_point now() const override { return host_->now(); }
  void simulate_cost(duration cost) override { host_->simulate_cost(cost); }
  void post(std::uint64_t open_request_key, std::function<void()> function) override {
    send(posted_function{std::move(function), open_request_key});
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

  template <class Message>
  void send(Message message) const {
    const auto worker = caf::actor_cast<caf::strong_actor_ptr>(worker_);
    if (worker) caf::anon_send(caf::actor_cast<caf::actor>(worker), std::move(message));
  }

  service_worker_state* owner;  // null once the worker has ended

 private:
  const caf::actor_addr worker_;
  const std::shared_ptr<service_host> host_;
};

/// Shows the watchdog that code of the program runs.
class service_worker_state::running_handler {
 public:
  running_handler(service_worker_state& worker, time_point now, time_point deadline)
      : worker_(worker) {
    if (!worker_.activity_) return;
    worker_.activity_->begun.store(now, std::memory_order_relaxed);
    worker_.activity_->deadline.store(deadline, std::memory_order_relaxed);
  }
  running_handler(const running_handler&) = delete;
  running_handler& operator=(const running_handler&) = delete;
  ~running_handler() {
    if (!worker_.activity_) return;
    worker_.activity_->begun.store(worker_activity::idle, std::memory_order_relaxed);
    worker_.activity_->deadline.store(worker_activity::idle, std::memory_order_relaxed);
  }

 private:
  service_worker_state& worker_;
};

namespace {

// CAF would take an error without a code for a success without a value.
caf::error failure(error reason) {
  if (!reason) reason = {errc::internal, "the worker responded with an error without a code"};
  return make_error(reason);
}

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
    scope_->send(finished_request{key_, std::move(request_), std::move(response)});
  }

 private:
  std::shared_ptr<Scope> scope_;
  std::uint64_t key_;
  any_value request_;
  std::atomic<bool> delivered_ = false;
  std::optional<std::stop_callback<std::function<void()>>> on_cancel_;
};

}  // namespace

service_worker_state::service_worker_state(handle::pointer self, dependencies deps)
    : self_(self),
      host_(std::move(deps.host)),
      supervisor_stop_(deps.context.stop, [this] { stop_.request_stop(); }),
      scope_(std::make_shared<scope>(*this, deps.context, host_)),
      timer_time_(deps.timer_time),
      repeats_begun_requests_(deps.repeats_begun_requests),
      time_(std::move(deps.time)) {
  scope_->as_caller = std::move(deps.as_caller);
  scope_->traces = std::move(deps.traces);
  deps.context.stop = stop_.get_token();
  deps.context.timers = worker_timers(scope_);
  watch(deps);
  auto create = [this, make = std::move(deps.make_worker), context = deps.context]() mutable {
    worker_ = make(context);
  };
  if (deps.has_own_thread) {
    create_ = std::move(create);
    return;
  }
  try {
    create();
  } catch (...) {
    scope_->owner = nullptr;
    throw;
  }
}

// No message reaches an actor whose handler hangs. So its supervisor is told that it has ended, and it gets
// the order to end when the handler returns.
void service_worker_state::watch(dependencies& deps) {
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
void service_worker_state::set_timer() {
  constexpr duration min_delay = std::chrono::milliseconds(1);
  const auto due = std::min(open_.next_due().value_or(time_point::max()), timers_.next_due());
  if (due == time_point::max() || !has_started_) return;
  if (const auto delay = alarm_.set(due, time_.now(self_), min_delay)) {
    time_.send_after(self_, *delay, tick_atom::value);
  }
}

// These requests were begun. If they must not run twice, they get an error of their own, because the
// router sends requests again that get `request_receiver_down`.
service_worker_state::~service_worker_state() {
  scope_->owner = nullptr;
  if (repeats_begun_requests_) return;
  while (const auto key = open_.first_due(time_point::max())) {
    open_.answer(*key, make_error(errc::unavailable, "the worker ended before it responded"));
  }
}

// An exception ends the worker. The request with this key gets the error by which the router knows
// which request ended the worker. All other open requests get `request_receiver_down`.
void service_worker_state::blame(std::uint64_t key, request_id request) {
  if (!open_.contains(key)) return;
  open_.answer(key, crash_error(std::current_exception(), request, true));
}

caf::result<service_response> service_worker_state::handle_request(const service_job& job) {
  const auto now = host_->now();
  if (now >= job.deadline) {
    return make_error(errc::deadline_exceeded, "the deadline had passed when the worker was free");
  }
  call_context context(job.id, job.trace, job.deadline, scope_, job.attributes);
  if (context.cancelled()) return make_error(errc::cancelled, "the call was cancelled");
  job.begun.set(now);
  running_call call{{job.id, job.trace}, scope_->traces.get()};
  const call_scope in_call(call);
  host_->begin_request();
  std::uint64_t key = 0;
  caf::typed_response_promise<service_response> promise;
  const auto later = [&] {
    promise = self_->make_response_promise<service_response>();
    key = open_.add(promise, job.deadline);
    context.set_open_request_key(key);
    return std::make_shared<response_message<scope>>(scope_, key, job);
  };
  std::optional<any_result> response;
  try {
    // The notice that makes or destroys a singleton may wait for long, but not work for long.
    const running_handler running(*this, now,
                                  job.request ? job.deadline : now + std::chrono::minutes(1));
    response = worker_->handle(job.request, context, later);
  } catch (...) {
    blame(key, job.id);
    throw;
  }
  if (!response) {
    set_timer();
    return promise;
  }
  if (!*response) return failure(response->error());
  return service_response{job.request, **std::move(response)};
}

void service_worker_state::run_later_work(std::uint64_t key, const std::function<void()>& work) {
  const auto now = host_->now();
  try {
    const running_handler running(
        *this, now, std::max(open_.deadline_of(key).value_or(now), now + timer_time_));
    work();
  } catch (...) {
    blame(key, {});
    throw;
  }
}

void service_worker_state::run_timers() {
  const auto now = time_.now(self_);
  while (const auto order = timers_.next(now)) {
    request_id id;
    trace_id trace;
    host_->assign_ids(id, trace);
    call_context context(id, trace, host_->now() + timer_time_, scope_);
    running_call call = context.as_running();
    const call_scope in_call(call);
    run_later_work(order->open_request_key, [&] { order->call(context); });
  }
}

service_worker_state::handle::behavior_type service_worker_state::make_behavior() {
  if (create_) std::exchange(create_, {})();
  has_started_ = true;
  set_timer();
  return {
      [this](const service_job& job) { return handle_request(job); },
      [this](const posted_function& function) {
        run_later_work(function.open_request_key, function.call);
      },
      [this](finished_request& finished) {
        if (!open_.contains(finished.key)) return;  // its deadline has passed
        if (finished.response) {
          open_.answer(finished.key, service_response{std::move(finished.request),
                                                      *std::move(finished.response)});
        } else {
          open_.answer(finished.key, failure(finished.response.error()));
        }
      },
      [this](tick_atom) {
        const auto now = time_.now(self_);
        static_cast<void>(alarm_.rang(now));
        run_timers();
        open_.sweep(now);
        set_timer();
      },
  };
}

}  // namespace troupe::detail
