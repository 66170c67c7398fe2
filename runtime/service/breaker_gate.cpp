#include "runtime/service/breaker_gate.hpp"

#include <chrono>
#include <utility>

#include "runtime/service/service_metrics.hpp"
#include "runtime/service/short_deadline.hpp"

namespace troupe::detail {

namespace {

resilience::circuit_breaker::options breaker_options(const service_breaker& rules) {
  resilience::circuit_breaker::options out;
  out.window.calls = rules.calls;
  out.minimum_calls = rules.minimum_calls;
  out.failure_threshold = rules.failure_threshold;
  out.slow_threshold = rules.slow_call > duration{0} ? rules.slow_threshold : 2;  // > 1: never
  out.slow_call = rules.slow_call > duration{0} ? rules.slow_call : duration::max();
  out.open_time = rules.open_time;
  out.probes = rules.probes;
  return out;
}

struct permit_note {
  breaker_permit permit;
  time_point entered;
};

class lenient_gate final : public interceptor {
 public:
  lenient_gate(std::shared_ptr<breaker_gate> breaker, duration promised_latency)
      : breaker_(std::move(breaker)), promised_latency_(promised_latency) {}

  interception before(intercepted_call& call) override { return breaker_->before(call); }
  interception after(const intercepted_call& call, const call_response& response) override {
    if (!has_missed_short_deadline(call, response, promised_latency_))
      return breaker_->after(call, response);
    const auto note = call.note<permit_note>();
    breaker_->leave(note.permit, errc::cancelled, call.now() - note.entered, call.now());
    return interception::pass();
  }

 private:
  std::shared_ptr<breaker_gate> breaker_;
  duration promised_latency_;
};

}  // namespace

std::shared_ptr<interceptor> ignoring_short_deadlines(const std::shared_ptr<breaker_gate>& breaker,
                                                      duration promised_latency) {
  if (!breaker || promised_latency <= duration{0}) return breaker;
  return std::make_shared<lenient_gate>(breaker, promised_latency);
}

breaker_gate::breaker_gate(std::string service, const service_breaker& rules, logger log)
    : service_(std::move(service)), log_(std::move(log)), breaker_(breaker_options(rules)) {}

interception breaker_gate::before(intercepted_call& call) {
  auto permit = enter(call.deadline(), call.now());
  if (!permit) return interception::reject(std::move(permit).error());
  call.set_note(permit_note{*permit, call.now()});
  return interception::pass();
}

// A call that was not accepted says nothing about the workers.
interception breaker_gate::after(const intercepted_call& call, const call_response& response) {
  const auto note = call.note<permit_note>();
  leave(note.permit, response.was_accepted() ? response.failure().code : errc::cancelled,
        call.now() - note.entered, call.now());
  return interception::pass();
}

result<breaker_permit> breaker_gate::enter(time_point deadline, time_point now) {
  const std::lock_guard hold(lock_);
  const auto decision = breaker_.try_acquire(now, deadline);
  log_change(decision.changed);
  if (decision.granted) {
    return breaker_permit{decision.granted->generation, decision.granted->probe.value};
  }
  return error{errc::unavailable,
               "the circuit breaker of the service '" + service_ +
                   "' is open, because many of its latest requests failed or were slow",
               decision.retry_after};
}

void breaker_gate::leave(const breaker_permit& permit, errc outcome, duration elapsed,
                         time_point now) {
  const auto evidence = outcome_of(outcome);
  const std::lock_guard hold(lock_);
  log_change(breaker_.record({permit.generation, {permit.probe}}, evidence, elapsed, now));
}

breaker_status breaker_gate::status(time_point now) {
  const std::lock_guard hold(lock_);
  return breaker_.status(now);
}

void breaker_gate::apply(breaker_order order, time_point now) {
  const std::lock_guard hold(lock_);
  log_change(breaker_.apply(order, now));
}

void breaker_gate::log_change(
    const std::optional<resilience::circuit_breaker::change>& change) const {
  if (!change) return;
  log_.warn("breaker_changed", {{"dependency", service_},
                                {"from", std::string(to_string(change->from))},
                                {"to", std::string(to_string(change->to))},
                                {"failure_rate", std::to_string(change->failure_rate)},
                                {"slow_rate", std::to_string(change->slow_rate)}});
}

}  // namespace troupe::detail
