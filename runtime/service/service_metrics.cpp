#include "runtime/service/service_metrics.hpp"

#include <chrono>

#include "runtime/service/short_deadline.hpp"

namespace troupe::detail {

namespace {

prometheus::Counter& requests_of(telemetry::metrics& metrics, const std::string& service,
                                 const char* outcome) {
  return metrics.counter("troupe_service_requests_total",
                         "Requests to a service by outcome, without errors that the caller caused",
                         {{"service", service}, {"outcome", outcome}});
}

// Overload is no reason to open the breaker, but it is not the caller's fault either.
bool counts_as_failed(errc code) {
  return code == errc::overloaded || outcome_of(code) == call_outcome::failed;
}

}  // namespace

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

service_metrics::service_metrics(const std::string& service, duration promised_latency,
                                 telemetry::metrics& metrics)
    : registry_(metrics),
      promised_latency_(promised_latency),
      seconds_(metrics.latency("troupe_service_seconds",
                               "Time from the arrival of a request at its service to the response",
                               {{"service", service}})),
      good_(requests_of(metrics, service, "good")),
      late_(requests_of(metrics, service, "late")),
      failed_(requests_of(metrics, service, "failed")) {}

interception service_metrics::after(const intercepted_call& call, const call_response& response) {
  if (has_missed_short_deadline(call, response, promised_latency_)) return interception::pass();
  const errc code = response.failure().code;
  if (code == errc::none || response.was_accepted()) {
    count(code, call.now() - call.arrival());
  } else if (counts_as_failed(code)) {
    count_failure();
  }
  return interception::pass();
}

void service_metrics::count(errc code, duration elapsed) {
  if (code == errc::none && (promised_latency_ == duration{0} || elapsed <= promised_latency_)) {
    std::unique_lock hold(backlog_->lock);
    backlog_->times.observe(elapsed);
    if (++backlog_->calls > 1) return;
    hold.unlock();
    return hand_over_later();
  }
  if (code != errc::none && !counts_as_failed(code)) return;
  seconds_.Observe(std::chrono::duration<double>(elapsed).count());
  (code == errc::none ? late_ : failed_).Increment();
}

[[gnu::noinline]] void service_metrics::hand_over_later() {
  registry_.before_next_read([counted = backlog_, &seconds = seconds_, &good = good_] {
    std::unique_lock hold(counted->lock);
    latency_histogram times = std::exchange(counted->times, {});
    const std::uint64_t calls = std::exchange(counted->calls, 0);
    hold.unlock();
    telemetry::flush(times, seconds);
    good.Increment(static_cast<double>(calls));
  });
}

}  // namespace troupe::detail
