#include "runtime/service/service_worker_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include <atomic>
#include <utility>

namespace troupe::detail {

/// Keeps a weak reference to the worker, because the program may keep contexts for any time.
class service_worker_state::scope final : public worker_scope {
 public:
  scope(handle::pointer self, const worker_context& context, std::shared_ptr<service_host> host)
      : worker_scope(context.seed + context.incarnation, context.stop, context.log),
        worker_(self->address()),
        host_(std::move(host)) {}

  [[nodiscard]] time_point now() const override { return host_->now(); }
  void simulate_cost(duration cost) override { host_->simulate_cost(cost); }
  void post(std::uint64_t open_request_key, std::function<void()> function) override {
    send(posted_function{std::move(function), open_request_key});
  }

  template <class Message>
  void send(Message message) const {
    const auto worker = caf::actor_cast<caf::strong_actor_ptr>(worker_);
    if (worker) caf::anon_send(caf::actor_cast<caf::actor>(worker), std::move(message));
  }

 private:
  const caf::actor_addr worker_;
  const std::shared_ptr<service_host> host_;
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
  response_message(std::shared_ptr<Scope> scope, std::uint64_t key, any_value request)
      : scope_(std::move(scope)), key_(key), request_(std::move(request)) {}
  ~response_message() override {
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
};

}  // namespace

service_worker_state::service_worker_state(handle::pointer self, dependencies deps)
    : self_(self),
      host_(std::move(deps.host)),
      scope_(std::make_shared<scope>(self, deps.context, host_)),
      repeats_begun_requests_(deps.repeats_begun_requests),
      time_(std::move(deps.time)) {
  scope_->as_caller = std::move(deps.as_caller);
  auto create = [this, make = std::move(deps.make_worker), context = deps.context]() mutable {
    worker_ = make(context);
  };
  if (deps.has_own_thread) {
    create_ = std::move(create);
  } else {
    create();
  }
}

// A request that the worker answers later may never be answered.
void service_worker_state::set_timer() {
  constexpr duration min_delay = std::chrono::milliseconds(1);
  const auto due = open_.next_due();
  if (!due) return;
  if (const auto delay = alarm_.set(*due, time_.now(self_), min_delay)) {
    time_.send_after(self_, *delay, tick_atom::value);
  }
}

// These requests were begun. If they must not run twice, they get an error of their own, because the
// router sends requests again that get `request_receiver_down`.
service_worker_state::~service_worker_state() {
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
  if (host_->now() >= job.deadline) {
    return make_error(errc::deadline_exceeded, "the deadline had passed when the worker was free");
  }
  host_->begin_request();
  call_context context(job.id, job.trace, job.deadline, scope_, job.attributes);
  std::uint64_t key = 0;
  caf::typed_response_promise<service_response> promise;
  const auto later = [&] {
    promise = self_->make_response_promise<service_response>();
    key = open_.add(promise, job.deadline);
    context.set_open_request_key(key);
    return std::make_shared<response_message<scope>>(std::static_pointer_cast<scope>(scope_), key,
                                                     job.request);
  };
  std::optional<any_result> response;
  try {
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

service_worker_state::handle::behavior_type service_worker_state::make_behavior() {
  if (create_) std::exchange(create_, {})();
  return {
      [this](const service_job& job) { return handle_request(job); },
      [this](const posted_function& function) {
        try {
          function.call();
        } catch (...) {
          blame(function.open_request_key, {});
          throw;
        }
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
        open_.sweep(now);
        set_timer();
      },
  };
}

}  // namespace troupe::detail
