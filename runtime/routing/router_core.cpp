#include <troupe/module/alarm.hpp>
#include <troupe/module/router.hpp>

#include <random>
#include <utility>

#include "runtime/interceptors/call_table.hpp"
#include "runtime/routing/call_spans.hpp"
#include "runtime/routing/router_metrics.hpp"
#include "runtime/routing/routing_table.hpp"

namespace troupe::routing {

namespace {

using interceptors::call_table;

// The reference is weak, because interceptors may keep the handles of calls for any time.
detail::resume_function resume_at(caf::actor_addr router) {
  return [router = std::move(router)](detail::held_call_key key, interception decision) {
    if (const auto alive = caf::actor_cast<caf::actor>(router)) {
      caf::anon_send(alive, resumed_call{key, std::move(decision)});
    }
  };
}

/// Executes the decisions of `call_table` and, for the calls that pass it, of `routing_table`.
class table_router final : public detail::router_core {
 public:
  table_router(caf::local_actor* self, detail::router_sender& sender, router_setup deps)
      : self_(self),
        sender_(sender),
        table_(deps.rules),
        deps_(std::move(deps)),
        resume_(resume_at(self->address())),
        calls_(deps_.gate, resume_),
        spans_(deps_.spans, sender, deps_.gate.get()),
        random_(deps_.seed) {}

  ~table_router() override {
    const auto now = deps_.time.now(self_);
    const auto lost = caf::make_error(caf::sec::request_receiver_down);
    for (const auto& held : calls_.stop(now)) deliver(held.index, lost);
    for (const auto job : table_.stop()) {
      fail(call_of_[job.index], {errc::stopping, "the router has ended"}, lost, true, now);
    }
    publish_metrics();
    if (deps_.metrics) deps_.metrics->end_incarnation();
  }

  void accept(const job_spec& job, time_point now) override {
    auto promise = self_->make_response_promise();
    auto message = self_->current_mailbox_element()->move_content_to_message();
    auto span = spans_.begin(message, now);
    auto content = calls_.has_interceptors() ? sender_.content_of(message) : detail::call_content{};
    const std::stop_token cancel = detail::or_defaults(content.attributes).cancel;
    const auto step = calls_.open(job.id, job.deadline, std::move(content), now);
    if (step.index >= open_jobs_.size()) open_jobs_.resize(step.index + 1);
    if (span) spans_.open(step.index, *std::move(span));
    auto& entry = open_jobs_[step.index];
    entry.job = std::move(message);
    entry.promise = std::move(promise);
    entry.spec = job;
    if (cancel.stop_possible()) {
      entry.on_cancel = std::make_unique<cancel_callback>(
          cancel, [this, key = calls_.cancellation_key(step.index)] { resume_(key, {}); });
    }
    execute(step, now);
    send_waiting(now);
    arm(now);
    publish_metrics();
  }

  void resume(resumed_call call) override {
    const auto now = deps_.time.now(self_);
    if (call.key.interceptor_index == detail::held_call_key::cancellation) {
      cancel(call.key, now);
    } else if (const auto step = calls_.resume(call.key, std::move(call.decision), now)) {
      execute(*step, now);
    }
    send_waiting(now);
    arm(now);
    publish_metrics();
  }

  void count_cached_answer() override {
    ++cached_answers_;
    publish_metrics();
  }

  [[nodiscard]] const caf::message* job_of(const dispatch& sent) const override {
    return table_.is_open(sent.job) ? &open_jobs_[call_of_[sent.job.index]].job : nullptr;
  }

  void answered(const dispatch& sent, caf::message answer, time_point now) override {
    end_attempt(sent, errc::none, false, now);
    if (table_.answered(sent, routing_table::answer::result, now)) {
      const auto call = call_of_[sent.job.index];
      auto value = calls_.has_interceptors() ? sender_.value_of(answer) : nullptr;
      if (calls_.finish(call, {}, std::move(value), true, now)) {
        deliver_intercepted(call);
      } else {
        deliver(call, std::move(answer));
      }
      if (table_.waiting() == 0) return;  // The delivery has published the metrics.
    }
    continue_sending(now);
  }

  void failed(const dispatch& sent, caf::error error) override {
    const auto now = deps_.time.now(self_);
    const bool has_crashed = static_cast<bool>(crash_in(error));
    end_attempt(sent, has_crashed ? errc::crashed : to_error(error).code, has_crashed, now);
    // A worker that only passes on the crash of another actor is alive.
    if (has_crashed) return lost(sent, routing_table::loss::crashed, to_error(error).text, now);
    if (error == caf::sec::request_receiver_down)
      return lost(sent, routing_table::loss::dropped, to_error(error).text, now);
    if (table_.answered(sent, routing_table::answer::error, now)) {
      fail(call_of_[sent.job.index], to_error(error), error, true, now);
    }
    continue_sending(now);
  }

  void worker_up(const child_up& event) override {
    if (event.runs_on == placement::none) return;
    const auto index = table_.up(event.path, event.incarnation, event.runs_on);
    if (index >= workers_.size()) workers_.resize(index + 1);
    // A late announcement of an earlier incarnation has the handle of an actor that has ended.
    auto& worker = workers_[index];
    if (!worker.handle || event.incarnation > worker.incarnation) worker = event;
    continue_sending(deps_.time.now(self_));
  }

  void worker_down(const child_down& event) override {
    reject_all(table_.down(event.path, event.incarnation, event.will_restart), errc::unavailable,
               "the last worker ended: " + event.reason.text);
    publish_metrics();
  }

  void workers_gone(const children_gone& event) override {
    reject_all(table_.supervisor_gone(event.path), errc::unavailable,
               "the supervisor of the workers gave up: " + event.path);
    publish_metrics();
  }

  void tick() override {
    const auto now = deps_.time.now(self_);
    static_cast<void>(alarm_.rang(now));
    reject_all(table_.sweep(now), errc::deadline_exceeded, "no answer before the deadline");
    for (const auto& step : calls_.tick(now)) execute(step, now);
    send_waiting(now);
    while (const auto hedge = table_.next_hedge(now)) send(*hedge, now);
    arm(now);
    publish_metrics();
  }

  void stop() override {
    for (const auto& held : calls_.stop(deps_.time.now(self_))) deliver_intercepted(held.index);
    reject_all(table_.stop(), errc::stopping, "the router was asked to stop");
  }

  [[nodiscard]] router_report report() const override {
    const auto& letters = table_.dead_letters();
    return {.counters = table_.counters(),
            .waiting = table_.waiting(),
            .in_flight = table_.open() - table_.waiting(),
            .workers = table_.workers_up(),
            .dead_letters = {letters.begin(), letters.end()}};
  }

  void list_held(held_resources& held) const override {
    held.add("jobs", table_.open() + calls_.held());
    held.add("worker slots", table_.slots_in_use());
  }

 private:
  using cancel_callback = std::stop_callback<std::function<void()>>;

  struct open_job {
    caf::message job;
    caf::response_promise promise;
    job_spec spec;
    job_key admitted;
    std::unique_ptr<cancel_callback> on_cancel;
  };

  void cancel(detail::held_call_key key, time_point now) {
    const error reason{errc::cancelled, "the call was cancelled"};
    const auto step = calls_.cancel(key, reason, now);
    if (!step) return;
    if (step->reached == call_table::phase::ended) return deliver_intercepted(step->index);
    const job_key job = open_jobs_[step->index].admitted;
    table_.cancel(job, now);
    reject(job, reason.code, reason.text);
  }

  void execute(call_table::step step, time_point now) {
    if (step.reached == call_table::phase::ended) return deliver_intercepted(step.index);
    if (step.reached != call_table::phase::passed) return;
    const auto [verdict, key] = table_.admit(open_jobs_[step.index].spec, now);
    if (verdict != routing_table::admission::accepted) {
      const auto reason = rejection(verdict);
      return fail(step.index, to_error(reason), reason, false, now);
    }
    if (key.index >= call_of_.size()) call_of_.resize(key.index + 1);
    call_of_[key.index] = step.index;
    open_jobs_[step.index].admitted = key;
  }

  static caf::error rejection(routing_table::admission verdict) {
    switch (verdict) {
      case routing_table::admission::overloaded:
        return make_error(error{errc::overloaded,
                                "as many jobs wait for a worker as may (waiting_limit)",
                                std::chrono::milliseconds(100)});
      case routing_table::admission::unavailable:
        return make_error(errc::unavailable, "no worker is left and none will come");
      case routing_table::admission::expired:
        return make_error(errc::deadline_exceeded, "the deadline had passed when the job came");
      case routing_table::admission::quarantined:
        return make_error(errc::poisoned, "the same input killed its workers before");
      case routing_table::admission::stopping:
      case routing_table::admission::accepted: break;
    }
    return make_error(errc::stopping, "the router is stopping");
  }

  void send_waiting(time_point now) {
    while (const auto next = table_.next(now)) {
      if (next->attempt) {
        send(*next, now);
      } else {
        reject(next->job, errc::deadline_exceeded, "no worker was free before the deadline");
      }
    }
  }

  void send(const dispatch& sent, time_point now) {
    const auto call = call_of_[sent.job.index];
    if (spans_.is_open(call)) spans_.begin_attempt(call, sent.attempt, open_jobs_[call].job, now);
    sender_.send(workers_[sent.attempt.worker].handle, open_jobs_[call].job, sent);
  }

  void end_attempt(const dispatch& sent, errc code, bool has_crashed, time_point now) {
    const auto call = call_of_[sent.job.index];
    if (spans_.is_open(call) && table_.is_open(sent.job))
      spans_.end_attempt(call, sent.attempt, code, has_crashed, now);
  }

  void lost(const dispatch& sent, routing_table::loss cause, const std::string& reason,
            time_point now) {
    const bool crashed = cause == routing_table::loss::crashed;
    const auto jitter = crashed ? std::generate_canonical<double, 53>(random_) : 0.0;
    switch (table_.lost(sent, cause, reason, now, jitter)) {
      case routing_table::fate::parked: arm(now); break;
      case routing_table::fate::poisoned: poisoned(sent.job, reason); break;
      case routing_table::fate::abandoned: reject(sent.job, errc::unavailable, reason); break;
      case routing_table::fate::not_retried:
        reject(sent.job, errc::crashed, reason + "; as many jobs are tried again as may");
        break;
      case routing_table::fate::no_time:
        reject(sent.job, errc::crashed,
               reason + "; its deadline leaves no time for another attempt");
        break;
      case routing_table::fate::superseded: break;
    }
    send_waiting(now);
    publish_metrics();
  }

  void poisoned(job_key job, const std::string& reason) {
    if (deps_.on_poisoned && !table_.dead_letters().empty())
      deps_.on_poisoned(table_.dead_letters().back());
    reject(job, errc::poisoned, reason);
  }

  void continue_sending(time_point now) {
    send_waiting(now);
    publish_metrics();
  }

  void arm(time_point now) {
    constexpr duration min_timer_delay = std::chrono::microseconds(50);
    const auto due = std::min(table_.next_check(now), calls_.next_due());
    if (const auto delay = alarm_.set(due, now, min_timer_delay)) sender_.wake_after(*delay);
  }

  void publish_metrics() const {
    if (!deps_.metrics) return;
    const auto& counters = table_.counters();
    deps_.metrics->publish(
        {counters.answered, counters.failed, counters.poisoned, counters.quarantined,
         counters.expired, counters.abandoned, counters.refused, cached_answers_, counters.crashes,
         counters.reissued, counters.late, counters.retried, counters.not_retried, counters.hedged,
         counters.hedges_won},
        {table_.waiting(), table_.open() - table_.waiting(), table_.workers_up()});
  }

  /// Delivers the response to a call that has ended.
  template <class Response>
  void deliver(std::uint32_t call, Response&& response) {
    auto& entry = open_jobs_[call];
    entry.job = caf::message{};
    auto promise = std::exchange(entry.promise, caf::response_promise{});
    entry.on_cancel.reset();
    if (spans_.is_open(call)) spans_.end(call, calls_, deps_.time.now(self_));
    calls_.close(call);
    publish_metrics();  // The caller may read them as soon as it has its response.
    promise.deliver(std::forward<Response>(response));
  }

  void deliver_intercepted(std::uint32_t call) {
    const auto& response = calls_.response(call);
    if (response.failure()) return deliver(call, make_error(response.failure()));
    deliver(call, sender_.answer_of(open_jobs_[call].job, response.shared_value()));
  }

  /// Interceptors see `failure`. The caller gets `original` unless they replace it.
  void fail(std::uint32_t call, error failure, const caf::error& original, bool was_accepted,
            time_point now) {
    const bool is_replaced = calls_.finish(call, std::move(failure), nullptr, was_accepted, now);
    is_replaced ? deliver_intercepted(call) : deliver(call, original);
  }

  void reject(job_key job, errc code, const std::string& reason) {
    fail(call_of_[job.index], {code, reason}, make_error(code, reason), true,
         deps_.time.now(self_));
  }

  void reject_all(const std::vector<job_key>& jobs, errc code, const std::string& reason) {
    for (const auto job : jobs) reject(job, code, reason);
  }

  caf::local_actor* self_;
  detail::router_sender& sender_;
  routing_table table_;
  router_setup deps_;
  std::uint64_t cached_answers_ = 0;
  const detail::resume_function resume_;
  call_table calls_;
  call_spans spans_;
  std::vector<open_job> open_jobs_;     // by the index of their call
  std::vector<std::uint32_t> call_of_;  // that index, by `job_key::index`
  std::vector<child_up> workers_;       // by `worker_index`
  alarm alarm_;
  std::mt19937_64 random_;
};

}  // namespace

}  // namespace troupe::routing

namespace troupe::detail {

std::unique_ptr<router_core> make_router_core(caf::local_actor* self, router_sender& sender,
                                              routing::router_setup setup) {
  return std::make_unique<routing::table_router>(self, sender, std::move(setup));
}

}  // namespace troupe::detail
