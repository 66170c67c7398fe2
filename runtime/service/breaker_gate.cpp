#include "runtime/service/breaker_gate.hpp"

#include <chrono>
#include <utility>

#include "runtime/service/keyed_work.hpp"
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

}  // namespace

breaker_gate::breaker_gate(std::string service, const service_breaker& rules, logger log,
                           duration promised_latency)
    : service_(std::move(service)),
      log_(std::move(log)),
      rules_(rules),
      promised_latency_(promised_latency),
      breaker_(breaker_options(rules)) {}

interception breaker_gate::before(intercepted_call& call) {
  if (const std::uint64_t generation = closed_generation_) {
    call.set_note(permit_note{{generation}, call.now()});
    return interception::pass();
  }
  auto permit = enter(call.deadline(), call.now());
  if (!permit) return interception::reject(std::move(permit).error());
  call.set_note(permit_note{*permit, call.now()});
  return interception::pass();
}

// A call that was not accepted says nothing about the workers.
interception breaker_gate::after(const intercepted_call& call, const call_response& response) {
  const auto note = call.note<permit_note>();
  const bool counts =
      response.was_accepted() && !has_missed_short_deadline(call, response, promised_latency_);
  count(note.permit, call.shared_request(), counts ? response.failure().code : errc::cancelled,
        call.now() - note.entered, call.now());
  return interception::pass();
}

void breaker_gate::count(const breaker_permit& permit, const any_value& request, errc outcome,
                         duration elapsed, time_point now) {
  const bool is_good =
      outcome == errc::none && (rules_.slow_call == duration{0} || elapsed <= rules_.slow_call);
  const bool counts =
      is_good || (outcome_of(outcome) != call_outcome::ignored && !is_repeated(request));
  if (counts) ++counted_calls_;
  if (!is_good || !is_flawless_) leave(permit, counts ? outcome : errc::cancelled, elapsed, now);
}

bool breaker_gate::is_repeated(const any_value& request) {
  const auto* keyed = envelope_of<key_envelope>(request);
  if (keyed == nullptr) return false;
  std::erase_if(bad_keys_,
                [this](const auto& bad) { return bad.second + rules_.calls <= counted_calls_; });
  return !bad_keys_.emplace(std::hash<std::string>()(keyed->key), counted_calls_).second;
}

result<breaker_permit> breaker_gate::enter(time_point deadline, time_point now) {
  const std::lock_guard hold(lock_);
  const auto decision = breaker_.try_acquire(now, deadline);
  publish(decision.changed);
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
  publish(breaker_.record({permit.generation, {permit.probe}}, evidence, elapsed, now));
  is_flawless_ = breaker_.tally(now) == resilience::call_window::tally{.calls = rules_.calls};
}

breaker_status breaker_gate::status(time_point now) {
  const std::lock_guard hold(lock_);
  return breaker_.status(now);
}

void breaker_gate::apply(breaker_order order, time_point now) {
  const std::lock_guard hold(lock_);
  is_flawless_ = false;
  publish(breaker_.apply(order, now));
}

void breaker_gate::publish(const std::optional<resilience::circuit_breaker::change>& change) {
  const bool is_closed = breaker_.current_state() == breaker_state::closed;
  closed_generation_.store(is_closed ? breaker_.generation() : 0, std::memory_order_relaxed);
  if (!change) return;
  log_.warn("breaker_changed", {{"dependency", service_},
                                {"from", std::string(to_string(change->from))},
                                {"to", std::string(to_string(change->to))},
                                {"failure_rate", std::to_string(change->failure_rate)},
                                {"slow_rate", std::to_string(change->slow_rate)}});
}

}  // namespace troupe::detail
