// Claim: the protection of a healthy dependency (rate limiter, breaker, bulkhead and retry budget
// together) adds p50 <= 1 us to a call. For comparison, each part, the admission and an open
// breaker are also measured alone.

#include <troupe/resilience/admission.hpp>
#include <troupe/resilience/bulkhead.hpp>
#include <troupe/resilience/circuit_breaker.hpp>
#include <troupe/resilience/rate_limiter.hpp>
#include <troupe/resilience/retry_budget.hpp>

#include <cstdio>

#include "bench/support/samples.hpp"

namespace troupe::bench {
namespace {

constexpr int rounds = 20'000;
// This many calls are timed together, because reading the clock costs as much as one call.
constexpr int calls = 100;
constexpr resilience::token_rate plenty{1'000'000'000, std::chrono::seconds(1), 1'000'000'000};

/// Runs `call(time)` with a simulated time that advances by 10 us with every call.
template <class Call>
void measure(const char* title, Call call) {
  samples latencies;
  time_point now{std::chrono::hours(1)};
  for (int round = 0; round < rounds; ++round) {
    const auto start = clock::now();
    for (int i = 0; i < calls; ++i) call(now += std::chrono::microseconds(10));
    latencies.add((clock::now() - start) / calls);
  }
  std::printf("  %-34s p50 %6.3f us  p99 %6.3f us\n", title, latencies.microseconds(50),
              latencies.microseconds(99));
}

struct healthy_path {
  resilience::rate_limiter limiter{{.per_client = plenty, .total = plenty}};
  resilience::circuit_breaker breaker{{}};
  resilience::bulkhead slots{{}};
  resilience::retry_budget budget{{}};
  std::uint64_t client = 0;

  void take_token(time_point now) { do_not_optimize(limiter.take({1 + client++ % 1'000}, 1, now)); }
  void call_breaker(time_point now) {
    const auto decision = breaker.try_acquire(now);
    do_not_optimize(breaker.record(
        *decision.granted, resilience::circuit_breaker::outcome::succeeded, duration{1}, now));
  }
  void enter_bulkhead(time_point now) {
    const auto decision = slots.enter(now + std::chrono::seconds(1), now);
    do_not_optimize(slots.leave(decision.granted, now));
  }
  void count_attempt(time_point now) { budget.first_attempt(now); }
};

void measure_open_breaker() {
  resilience::circuit_breaker breaker{{}};
  (void)breaker.force_open(time_point{});
  measure("an open breaker", [&](time_point now) { do_not_optimize(breaker.try_acquire(now)); });
}

void measure_admission() {
  resilience::admission gate{{}};
  measure("admission", [&](time_point now) {
    const auto decision =
        gate.offer(resilience::admission::priority::normal, now + std::chrono::seconds(1),
                   std::chrono::milliseconds(1), now);
    do_not_optimize(gate.finish(decision.ticket, now));
  });
}

}  // namespace
}  // namespace troupe::bench

int main() {
  using namespace troupe;
  using namespace troupe::bench;
  healthy_path path;
  measure("rate limiter, 1000 clients", [&](time_point now) { path.take_token(now); });
  measure("closed breaker", [&](time_point now) { path.call_breaker(now); });
  measure("bulkhead", [&](time_point now) { path.enter_bulkhead(now); });
  measure("retry budget", [&](time_point now) { path.count_attempt(now); });
  measure("all four, the healthy path", [&](time_point now) {
    path.take_token(now);
    path.call_breaker(now);
    path.enter_bulkhead(now);
    path.count_attempt(now);
  });
  resilience::circuit_breaker by_time{{.window = {.by = resilience::call_window::kind::time}}};
  measure("closed breaker, window by time", [&](time_point now) {
    const auto decision = by_time.try_acquire(now);
    do_not_optimize(by_time.record(
        *decision.granted, resilience::circuit_breaker::outcome::succeeded, duration{1}, now));
  });
  measure_open_breaker();
  measure_admission();
}
