#pragma once

#include <troupe/interceptor.hpp>
#include <troupe/interface.hpp>
#include <troupe/module/actor_base.hpp>
#include <troupe/module/actor_clock.hpp>
#include <troupe/module/child_events.hpp>
#include <troupe/module/dead_letter.hpp>
#include <troupe/module/dispatch.hpp>
#include <troupe/module/router_counters.hpp>
#include <troupe/module/routing_options.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::routing {

using router_report_atom = caf::atom_constant<caf::atom("routerrep")>;

/// The totals and the current state of a router.
struct router_report {
  router_counters counters;
  std::uint64_t waiting = 0;              // jobs queued or parked
  std::uint64_t in_flight = 0;            // jobs sent to a worker
  std::uint64_t workers = 0;              // workers that run
  std::vector<dead_letter> dead_letters;  // the latest
};

/// See `held_call::resume`.
struct resumed_call {
  detail::held_call_key key;
  interception decision;
};

}  // namespace troupe::routing

namespace troupe::interceptors {
struct chain;
}  // namespace troupe::interceptors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::routing::router_report)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::routing::resumed_call)

namespace troupe::routing {

/// Distributes jobs over supervised workers that answer `Job` with `Answer`. Its address stays the
/// same while workers are restarted. It can be used wherever an actor with
/// `replies_to<Job>::with<Answer>` can.
///
/// Every job gets exactly one answer, by its deadline: the answer or error of the worker,
/// `poisoned` if the job killed two workers (`routing_options::kills_limit`), `crashed` if it
/// killed a worker and was not tried again, or `overloaded`, `unavailable`, `deadline_exceeded` or
/// `stopping` if no worker served it. A job may run twice.
template <class Job, class Answer>
using router =
    caf::typed_actor<typename caf::replies_to<Job>::template with<Answer>, caf::reacts_to<child_up>,
                     caf::reacts_to<child_down>, caf::reacts_to<children_gone>,
                     caf::replies_to<router_report_atom>::with<router_report>,
                     caf::reacts_to<tick_atom>, caf::reacts_to<resumed_call>>;

/// Specialise it for each type of job, with `static constexpr const char* name` for the router's actor
/// and `static job_spec spec_of(const Job&)`.
///
/// There must also be a function `bool belongs_to(const Answer&, const Job&)` beside the two types. A job
/// whose worker responds with the answer to another one counts as lost, and is sent again.
///
/// Interceptors see requests and responses if it also has `call_content content_of(const Job&)`,
/// `any_value value_of(const Answer&)` and `Answer answer_of(const Job&, any_value)`.
///
/// Jobs and their attempts are spans if it has `auto& trace_of(auto& job)`, which returns the job's `trace_id`.
template <class Job>
struct routing_traits;

class router_metrics;

/// What the spans of a router's jobs are called, and where they go.
struct span_target {
  std::shared_ptr<detail::tracer> traces = {};  // null records nothing
  std::string service = {};
  std::string version = {};
};

/// `observed_router` makes one whose router appears in the metrics and in the log of its node.
struct router_setup {
  routing_options rules = {};
  std::shared_ptr<router_metrics> metrics = {};  // null publishes no metrics
  // Called for each poisoned job. Must not block.
  std::function<void(const dead_letter&)> on_poisoned = {};
  std::shared_ptr<const interceptors::chain> gate = {};  // see `chain_for`; null accepts every job
  actor_clock time = {};
  std::uint64_t seed = 0;  // for the jitter between attempts
  span_target spans = {};
};

/// A cache from which a router answers jobs without a worker. Only the router calls it, and waits
/// for it, so the functions must be fast.
template <class Job, class Answer>
class router_cache : public interface {
 public:
  [[nodiscard]] virtual std::optional<Answer> find(const Job& job, time_point now) = 0;
  /// Called when a worker has answered `job`.
  virtual void keep(const Job& job, const Answer& answer, time_point now) = 0;
};

}  // namespace troupe::routing

namespace troupe::detail {

/// What a job tells about its way.
struct job_trace {
  trace_id trace;
  std::optional<time_point> sent = {};   // to the router
  std::optional<time_point> begun = {};  // by the worker; `time_point::max()` until it has
};

/// What a router does with the help of the types of its jobs.
class router_sender : public interface {
 public:
  virtual void send(const caf::actor& worker, const caf::message& job,
                    const routing::dispatch& sent) = 0;
  virtual void wake_after(duration delay) = 0;
  [[nodiscard]] virtual call_content content_of(const caf::message& job) const = 0;
  [[nodiscard]] virtual any_value value_of(const caf::message& answer) const = 0;
  [[nodiscard]] virtual caf::message answer_of(const caf::message& job, any_value value) const = 0;
  /// Returns `nullopt` if jobs of this type are not traced.
  [[nodiscard]] virtual std::optional<job_trace> trace_of(const caf::message& job) const = 0;
  /// Copies the job if a worker has it as well.
  virtual void set_trace(caf::message& job, const trace_id& trace) const = 0;
};

/// All of a router that does not depend on the types of its jobs. It keeps the open jobs with their
/// promises, and responds to those that are left when it is destroyed.
class router_core : public interface {
 public:
  /// Takes over the message that the actor is handling and its promise.
  virtual void accept(const routing::job_spec& job, time_point now) = 0;
  virtual void resume(routing::resumed_call call) = 0;
  virtual void count_cached_answer() = 0;
  /// Returns null if the job has ended.
  [[nodiscard]] virtual const caf::message* job_of(const routing::dispatch& sent) const = 0;
  virtual void answered(const routing::dispatch& sent, caf::message answer, time_point now) = 0;
  virtual void failed(const routing::dispatch& sent, caf::error error) = 0;

  virtual void worker_up(const child_up& event) = 0;
  virtual void worker_down(const child_down& event) = 0;
  virtual void workers_gone(const children_gone& event) = 0;
  virtual void tick() = 0;
  virtual void stop() = 0;

  [[nodiscard]] virtual routing::router_report report() const = 0;
  virtual void list_held(held_resources& held) const = 0;
};

[[nodiscard]] std::unique_ptr<router_core> make_router_core(caf::local_actor* self,
                                                            router_sender& sender,
                                                            routing::router_setup setup);

/// The state of a router's actor. A job is forwarded as the message in which it arrived and never copied.
template <class Job, class Answer>
class router_state final : private router_sender {
 public:
  using handle = routing::router<Job, Answer>;
  using traits = routing::routing_traits<Job>;
  static constexpr const char* name = traits::name;

  router_state(typename handle::pointer self, routing::router_setup setup,
               std::shared_ptr<routing::router_cache<Job, Answer>> cache)
      : self_(self),
        time_(setup.time),
        cache_(std::move(cache)),
        core_(make_router_core(self, *this, std::move(setup))) {}

  void list_held(held_resources& held) const { core_->list_held(held); }

  typename handle::behavior_type make_behavior() {
    self_->set_exit_handler([this](const caf::exit_msg& message) {
      core_->stop();
      self_->quit(message.reason);
    });
    return {
        [this](const Job& job) { return accept(job); },
        [this](const child_up& event) { core_->worker_up(event); },
        [this](const child_down& event) { core_->worker_down(event); },
        [this](const children_gone& event) { core_->workers_gone(event); },
        [this](routing::router_report_atom) { return core_->report(); },
        [this](tick_atom) { core_->tick(); },
        [this](routing::resumed_call& call) { core_->resume(std::move(call)); },
    };
  }

 private:
  static constexpr bool shows_content = requires(const Job& job) { traits::content_of(job); };
  static constexpr bool has_trace = requires(Job & job) { traits::trace_of(job); };
  static constexpr bool has_times = requires(const Job& job) { traits::times_of(job); };

  caf::result<Answer> accept(const Job& job) {
    const auto now = time_.now(self_);
    if (auto answer = cache_ ? cache_->find(job, now) : std::nullopt) {
      core_->count_cached_answer();
      return *std::move(answer);
    }
    core_->accept(traits::spec_of(job), now);
    return caf::delegated<Answer>{};
  }

  void send(const caf::actor& worker, const caf::message& job,
            const routing::dispatch& sent) override {
    self_->request(worker, caf::infinite, job)
        .then([this, sent](Answer& answer) { answered(sent, answer); },
              [this, sent](caf::error& error) { core_->failed(sent, std::move(error)); });
  }

  void wake_after(duration delay) override { time_.send_after(self_, delay, tick_atom::value); }

  [[nodiscard]] call_content content_of([[maybe_unused]] const caf::message& job) const override {
    if constexpr (shows_content) return traits::content_of(job.get_as<Job>(0));
    return {};
  }
  [[nodiscard]] any_value value_of([[maybe_unused]] const caf::message& answer) const override {
    if constexpr (shows_content) return traits::value_of(answer.get_as<Answer>(0));
    return {};
  }
  [[nodiscard]] caf::message answer_of([[maybe_unused]] const caf::message& job,
                                       [[maybe_unused]] any_value value) const override {
    if constexpr (shows_content) {
      return caf::make_message(traits::answer_of(job.get_as<Job>(0), std::move(value)));
    }
    return caf::make_message(make_error(errc::crashed, "interceptors cannot respond to this job"));
  }

  [[nodiscard]] std::optional<job_trace> trace_of(
      [[maybe_unused]] const caf::message& job) const override {
    if constexpr (has_times) return traits::times_of(job.get_as<Job>(0));
    if constexpr (has_trace && !has_times) return job_trace{traits::trace_of(job.get_as<Job>(0))};
    return std::nullopt;
  }
  void set_trace([[maybe_unused]] caf::message& job,
                 [[maybe_unused]] const trace_id& trace) const override {
    if constexpr (has_trace) traits::trace_of(job.get_mutable_as<Job>(0)) = trace;
  }

  void answered(const routing::dispatch& sent, Answer& answer) {
    const auto now = time_.now(self_);
    if (const auto* message = core_->job_of(sent)) {
      const auto& job = message->template get_as<Job>(0);
      if (!belongs_to(answer, job)) return core_->failed(sent, caf::sec::request_receiver_down);
      if (cache_) cache_->keep(job, answer, now);
    }
    core_->answered(sent, caf::make_message(std::move(answer)), now);
  }

  typename handle::pointer self_;
  actor_clock time_;
  std::shared_ptr<routing::router_cache<Job, Answer>> cache_;  // may be null
  std::unique_ptr<router_core> core_;
};

}  // namespace troupe::detail

namespace troupe::routing {

/// Starts a router without workers. Jobs wait until a supervisor announces workers, either because
/// the router is among the `listeners` of its `supervisor_plan` or after a `subscribe` message.
template <class Job, class Answer>
[[nodiscard]] router<Job, Answer> spawn_router(
    caf::actor_system& system, router_setup setup,
    std::shared_ptr<router_cache<Job, Answer>> cache = nullptr) {
  return system.spawn<actor_base<detail::router_state<Job, Answer>>>(std::move(setup),
                                                                     std::move(cache));
}

}  // namespace troupe::routing
