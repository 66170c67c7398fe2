#include "runtime/service/policies/service_metrics.hpp"

#include <chrono>
#include <numeric>

#include "messages/failure_rules.hpp"
#include "runtime/service/calls/keyed_work.hpp"
#include "runtime/service/calls/short_deadline.hpp"

namespace troupe::detail {

namespace {

constexpr duration long_call = std::chrono::seconds(1);

prometheus::Counter& requests_of(telemetry::metrics& metrics, const std::string& service,
                                 const char* outcome) {
  return metrics.counter("troupe_service_requests_total",
                         "Requests to a service by outcome, without errors that the caller caused",
                         {{"service", service}, {"outcome", outcome}});
}

bool counts_as_failed(const error& failure) {
  return verdict_on(failure).counts_against != blame::nobody;
}

bool is_background(const call_origin& origin) { return origin.source != call_origin::kind::caller; }

// A call also expires before an interceptor, or in the nested calls that wait behind a backlog.
bool has_expired(const error& failure) {
  return failure.code == errc::deadline_exceeded ||
         is_caused_by(failure_cause::too_little_time, failure);
}

// Callers with a timeout of their own leave a stuck service before its deadline. Readers leave a stream at any time.
bool has_caller_given_up(const intercepted_call& call) {
  return call.now() - call.arrival() >= long_call && !call.attributes().stream;
}

}  // namespace

service_metrics::service_metrics(const std::string& service, duration promised_latency,
                                 telemetry::metrics& metrics, std::function<time_point()> now)
    : registry_(metrics),
      promised_latency_(promised_latency),
      max_quick_time_(promised_latency == duration{0} ? long_call
                                                      : std::min(promised_latency, long_call)),
      seconds_(metrics.latency("troupe_service_seconds",
                               "Time from the arrival of a request at its service to the response",
                               {{"service", service}})),
      good_(requests_of(metrics, service, "good")),
      late_(requests_of(metrics, service, "late")),
      failed_(requests_of(metrics, service, "failed")),
      now_(std::move(now)) {}

interception service_metrics::after(const intercepted_call& call, const call_response& response) {
  if (has_missed_short_deadline(call, response, promised_latency_) ||
      is_expired_wait(call.shared_request(), response.failure()))
    return interception::pass();
  const errc code = response.failure().code;
  const bool is_given_up = code == errc::cancelled && has_caller_given_up(call);
  const bool has_failed = code != errc::none && counts_as_failed(response.failure());
  if (is_given_up) count_for_health(code);
  if (is_given_up || has_failed) count_for_callers(code, call.origin());
  if (code != errc::none && !has_failed) return interception::pass();
  if (has_expired(response.failure())) {
    const time_point now = now_();
    const std::lock_guard hold(backlog_->lock);
    starved_.add(now - (call.now() - call.arrival()), successes(), now);
  }
  if (code == errc::none || response.was_accepted()) {
    count(code, call.now() - call.arrival(), call.origin());
  } else {
    count_failure(code);
  }
  return interception::pass();
}

void service_metrics::count(errc code, duration elapsed, const call_origin& origin) {
  if (code == errc::none && elapsed <= max_quick_time_) {
    std::unique_lock hold(backlog_->lock);
    backlog_->times.observe(elapsed);
    if (origin.is_admitted) starved_.add_nested_success();
    if (is_background(origin)) ++background_successes_;
    if (++backlog_->calls > 1) return;
    hold.unlock();
    return hand_over_later();
  }
  count_slow_or_failed(code, elapsed, origin);
}

[[gnu::noinline]] void service_metrics::count_slow_or_failed(errc code, duration elapsed,
                                                             const call_origin& origin) {
  if (code != errc::none && !counts_as_failed({code, {}})) return;
  seconds_.Observe(std::chrono::duration<double>(elapsed).count());
  if (code != errc::none) return count_failure(code);
  (promised_latency_ > duration{0} && elapsed > promised_latency_ ? late_ : good_).Increment();
  const time_point arrival = now_() - elapsed;
  const std::lock_guard hold(backlog_->lock);
  if (is_background(origin)) ++background_successes_;
  origin.is_admitted ? starved_.add_nested_success() : starved_.add_success(arrival);
  ++backlog_->other_successes;
}

void service_metrics::count_rejection(errc code, const call_origin& origin) {
  count_failure(code);
  count_for_callers(code, origin);
}

void service_metrics::count_refusal(errc code) {
  failed_.Increment();
  const time_point now = now_();
  const std::lock_guard hold(backlog_->lock);
  recent_.add_refusal(code, successes(), now);
  of_callers_.add_refusal(code, successes_of_callers(), now);
}

[[gnu::noinline]] void service_metrics::count_failure(errc code) {
  failed_.Increment();
  count_for_health(code);
}

void service_metrics::count_for_health(errc code) {
  const time_point now = now_();
  const std::lock_guard hold(backlog_->lock);
  recent_.add(code, successes(), now);
}

void service_metrics::count_for_callers(errc code, const call_origin& origin) {
  if (is_background(origin)) return;
  const time_point now = now_();
  const std::lock_guard hold(backlog_->lock);
  of_callers_.add(code, successes_of_callers(), now);
}

std::optional<recent_failures::summary> service_metrics::failing_majority() const {
  const time_point now = now_();
  const std::lock_guard hold(backlog_->lock);
  std::optional<recent_failures::summary> majority = recent_.majority(successes(), now);
  if (!majority) majority = of_callers_.majority(successes_of_callers(), now);
  return majority ? majority : starved_.summary(successes(), now);
}

std::uint64_t service_metrics::successes() const {
  std::uint64_t sum = backlog_->calls + backlog_->other_successes;
  for (const auto& tally : tallies_) sum += tally->background() + tally->of_callers();
  return sum;
}

std::uint64_t service_metrics::successes_of_callers() const {
  std::uint64_t sum = backlog_->calls + backlog_->other_successes - background_successes_;
  for (const auto& tally : tallies_) sum += tally->of_callers();
  return sum;
}

void service_metrics::add_tallies(std::vector<std::shared_ptr<success_tally>> tallies) {
  tallies_ = tallies;
  registry_.before_each_read([tallies = std::move(tallies), alive = std::weak_ptr(lifetime_),
                              &seconds = seconds_, &good = good_] {
    const bool goes_on = !alive.expired();
    for (const auto& tally : tallies) {
      latency_histogram times = tally->take_times();
      good.Increment(static_cast<double>(std::reduce(times.buckets.begin(), times.buckets.end())));
      telemetry::flush(times, seconds);
    }
    return goes_on;
  });
}

[[gnu::noinline]] void service_metrics::hand_over_later() {
  registry_.before_next_read([counted = backlog_, &seconds = seconds_, &good = good_] {
    std::unique_lock hold(counted->lock);
    latency_histogram times = std::exchange(counted->times, {});
    const std::uint64_t calls = std::exchange(counted->calls, 0);
    counted->other_successes += calls;
    hold.unlock();
    telemetry::flush(times, seconds);
    good.Increment(static_cast<double>(calls));
  });
}

}  // namespace troupe::detail
