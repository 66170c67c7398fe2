#include "runtime/service/breaker_gate.hpp"

#include <chrono>
#include <utility>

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

// Errors that the caller caused say nothing about the service.
call_outcome outcome_of(errc code) {
  switch (code) {
    case errc::none: return call_outcome::succeeded;
    case errc::bad_input:
    case errc::too_large:
    case errc::cancelled:
    case errc::rate_limited:
    case errc::overloaded:
    case errc::stopping: return call_outcome::ignored;
    default: return call_outcome::failed;
  }
}

prometheus::Counter& requests_of(telemetry::metrics& metrics, const std::string& service,
                                 const char* outcome) {
  return metrics.counter("troupe_service_requests_total",
                         "Requests to a service by outcome, without errors that the caller caused",
                         {{"service", service}, {"outcome", outcome}});
}

}  // namespace

breaker_gate::breaker_gate(std::string service, const service_options& options,
                           telemetry::metrics& metrics, logger log)
    : service_(std::move(service)),
      enabled_(options.breaker.enabled),
      log_(std::move(log)),
      promised_latency_(options.objective.latency),
      seconds_(metrics.latency("troupe_service_seconds",
                               "Time from the arrival of a request at its service to the response",
                               {{"service", service_}})),
      good_(requests_of(metrics, service_, "good")),
      late_(requests_of(metrics, service_, "late")),
      failed_(requests_of(metrics, service_, "failed")),
      breaker_(breaker_options(options.breaker)) {}

result<breaker_permit> breaker_gate::enter(time_point deadline, time_point now) {
  if (!enabled_) return breaker_permit{};
  const std::lock_guard hold(lock_);
  const auto decision = breaker_.try_acquire(now, deadline);
  log_change(decision.changed);
  if (decision.granted) {
    return breaker_permit{decision.granted->generation, decision.granted->probe.value};
  }
  failed_.Increment();
  return error{errc::unavailable,
               "the circuit breaker of the service '" + service_ +
                   "' is open, because many of its latest requests failed or were slow",
               decision.retry_after};
}

void breaker_gate::leave(const breaker_permit& permit, errc outcome, duration elapsed,
                         time_point now) {
  const auto evidence = outcome_of(outcome);
  // Overload is no reason to open the breaker, but it is not the caller's fault either.
  count(outcome == errc::overloaded ? call_outcome::failed : evidence, elapsed);
  if (!enabled_) return;
  const std::lock_guard hold(lock_);
  log_change(breaker_.record({permit.generation, {permit.probe}}, evidence, elapsed, now));
}

void breaker_gate::count(call_outcome outcome, duration elapsed) {
  if (outcome == call_outcome::ignored) return;
  seconds_.Observe(std::chrono::duration<double>(elapsed).count());
  if (outcome != call_outcome::succeeded) return failed_.Increment();
  const bool is_late = promised_latency_ > duration{0} && elapsed > promised_latency_;
  (is_late ? late_ : good_).Increment();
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
