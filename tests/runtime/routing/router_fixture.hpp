#pragma once

#include <troupe/module/router.hpp>

#include <stdexcept>

#include "runtime/interceptors/chain.hpp"
#include "runtime/routing/router_metrics.hpp"
#include "runtime/telemetry/metrics.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {

struct numbered_job {
  routing::job_spec spec;
};

struct numbered_answer {
  std::uint64_t id = 0;

  friend bool belongs_to(const numbered_answer& answer, const numbered_job& job) {
    return answer.id == job.spec.id.value;
  }
};

}  // namespace troupe::test

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::test::numbered_job)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::test::numbered_answer)

template <>
struct troupe::routing::routing_traits<troupe::test::numbered_job> {
  static constexpr const char* name = "numbered_router";
  static job_spec spec_of(const test::numbered_job& job) { return job.spec; }
};

namespace troupe::test {

using namespace std::chrono_literals;
using routing::router_metrics;
using texts = std::vector<std::string>;
using response_ptr = reply_ptr<numbered_answer>;

/// Numbers the calls that it passes from 1, and records how they end.
class recording_gate final : public interceptor {
 public:
  interception before(intercepted_call& call) override {
    last_remaining = call.deadline() - call.now();
    if (rejection) return interception::reject(rejection);
    call.set_note(++permits_);
    return interception::pass();
  }
  interception after(const intercepted_call& call, const call_response& response) override {
    const errc outcome = response.was_accepted() ? response.failure().code : errc::cancelled;
    events.push_back(std::to_string(call.note<std::uint64_t>()) + " " +
                     std::string(to_string(outcome)) + " after " +
                     std::to_string((call.now() - call.arrival()).count()) + " ns");
    if (!response.was_accepted()) events.emplace_back("rejected");
    return interception::pass();
  }

  error rejection;
  duration last_remaining{0};
  texts events;

 private:
  std::uint64_t permits_ = 0;
};

/// Has the answer to job 100, and records which answers it was offered.
class recording_cache final : public routing::router_cache<numbered_job, numbered_answer> {
 public:
  std::optional<numbered_answer> find(const numbered_job& job, time_point) override {
    if (job.spec.id.value != 100) return std::nullopt;
    return numbered_answer{100};
  }
  void keep(const numbered_job&, const numbered_answer& answer, time_point) override {
    kept.push_back(answer.id);
  }

  std::vector<std::uint64_t> kept;
};

/// A router whose workers hold each job until the test responds for them.
class router_actor : public virtual_time {
 protected:
  static constexpr std::uint64_t seed = 5;

  void start(routing::routing_options rules = {}) {
    router_ = owned(routing::spawn_router<numbered_job, numbered_answer>(
        system(),
        {.rules = rules,
         .metrics = metrics_,
         .on_poisoned = [this](const dead_letter& letter) { poisoned_.push_back(letter); },
         .gate = std::make_shared<const interceptors::chain>(interceptors::make_chain(
             {.target = {}, .metrics = std::make_shared<telemetry::metrics>(), .log = {}},
             {{.name = "gate", .make = [this](const auto&) { return gate_; }}})),
         .seed = seed},
        cache_));
  }

  /// Announces the next incarnation of a worker, which holds each job until the test responds.
  void add_worker(const std::string& path, placement runs_on = placement::pool) {
    const incarnation_id incarnation{++incarnations_[path]};
    const auto name = path + std::to_string(incarnation.value);
    const auto worker = system().spawn([this, name](caf::event_based_actor* self) -> caf::behavior {
      return {
          [this, self, name](const numbered_job& job) {
            sent_.push_back(std::to_string(job.spec.id.value) + " to " + name);
            attempts_.push_back({caf::actor_cast<caf::actor>(self), self->make_response_promise()});
            return attempts_.back().promise;
          },
          [this](std::size_t index, std::uint64_t id) {
            auto& promise = attempts_.at(index).promise;
            if (next_error_) return promise.deliver(next_error_);
            promise.deliver(caf::make_message(numbered_answer{id}));
          }};
    });
    notify(child_up{
        .path = path, .incarnation = incarnation, .runs_on = runs_on, .handle = owned(worker)});
  }
  template <class Event>
  void notify(Event event) {
    caf::anon_send(router_, std::move(event));
    settle();
  }

  response_ptr send(std::uint64_t id, duration max_time = 1s, routing::job_spec spec = {}) {
    spec.id = {id};
    spec.deadline = now() + max_time;
    return request_now<numbered_answer>(router_, numbered_job{spec});
  }
  static error error_of(const response_ptr& response) {
    return response->error ? to_error(*response->error) : error{};
  }

  // These end the attempt at this index of `sent_`.
  void answer(std::size_t index, std::uint64_t id) { respond(index, {}, id); }
  void fail(std::size_t index, const caf::error& failure) { respond(index, failure, 0); }
  void drop(std::size_t index) { fail(index, caf::sec::request_receiver_down); }
  void crash(std::size_t index) {
    fail(index, crash_error(std::make_exception_ptr(std::runtime_error("bug")), {}, true));
  }

  /// All metrics that are not 0, as in "answered=1 workers=2".
  std::string metrics() const {
    std::string text;
    const auto add = [&](const std::string& name, auto metric) {
      const auto value = metrics_->read(metric);
      if (value != 0) text += (text.empty() ? "" : " ") + name + "=" + std::to_string(value);
    };
    using enum router_metrics::total;
    using enum router_metrics::level;
    add("answered", answered);
    add("failed", failed);
    add("poisoned", poisoned);
    add("quarantined", quarantined);
    add("expired", expired);
    add("abandoned", abandoned);
    add("refused", refused);
    add("cached", cached);
    add("crashes", crashes);
    add("reissued", reissued);
    add("late", late);
    add("retried", retried);
    add("not_retried", not_retried);
    add("hedged", hedged);
    add("hedges_won", hedges_won);
    add("waiting", waiting);
    add("in_flight", in_flight);
    add("workers", workers);
    return text;
  }

  routing::router<numbered_job, numbered_answer> router_;
  std::shared_ptr<router_metrics> metrics_ = std::make_shared<router_metrics>();
  std::shared_ptr<recording_gate> gate_ = std::make_shared<recording_gate>();
  std::shared_ptr<recording_cache> cache_ = std::make_shared<recording_cache>();
  std::vector<dead_letter> poisoned_;
  texts sent_;  // "7 to w2" is job 7 at the second incarnation of the worker "w"

 private:
  struct held_attempt {
    caf::actor worker;
    caf::response_promise promise;
  };

  // Only the worker itself may use its promise.
  void respond(std::size_t index, const caf::error& failure, std::uint64_t id) {
    next_error_ = failure;
    caf::anon_send(attempts_.at(index).worker, index, id);
    settle();
  }

  std::map<std::string, std::uint64_t> incarnations_;
  std::vector<held_attempt> attempts_;
  caf::error next_error_;
};

}  // namespace troupe::test
