#pragma once

#include <troupe/resilience/circuit_breaker.hpp>

#include <gtest/gtest.h>

namespace troupe::resilience {

using namespace std::chrono_literals;
/// A breaker with round limits, and calls to it at a time that the test sets.
class circuit_breaker_test : public testing::Test {
 protected:
  using state = circuit_breaker::state;
  using outcome = circuit_breaker::outcome;
  using cause = circuit_breaker::cause;
  using change = circuit_breaker::change;
  using permit = circuit_breaker::permit;
  static constexpr time_point start = time_point{} + 1h;

  static circuit_breaker::options rules() {
    return {.window = {.calls = 10},
            .minimum_calls = 4,
            .failure_threshold = 0.5,
            .slow_threshold = 0.75,
            .slow_call = 100ms,
            .open_time = 10s,
            .probes = 3,
            .probe_time = 2s,
            .half_open_time = 5s};
  }

  permit acquire() {
    const auto decision = breaker.try_acquire(now);
    EXPECT_TRUE(decision.granted);
    return decision.granted.value_or(permit{});
  }
  bool rejected() { return !breaker.try_acquire(now).granted; }
  std::optional<change> call(outcome result, duration elapsed = 1ms) {
    return breaker.record(acquire(), result, elapsed, now);
  }
  void fail_until_open() {
    for (int i = 0; i < 4; ++i) (void)call(outcome::failed);
    ASSERT_EQ(breaker.current_state(), state::open);
  }
  /// Makes the breaker half open. Only the returned permit has been granted.
  permit half_open() {
    fail_until_open();
    now += 10s;
    const auto first = acquire();
    EXPECT_EQ(breaker.current_state(), state::half_open);
    return first;
  }

  time_point now = start;
  circuit_breaker breaker{rules()};
};

}  // namespace troupe::resilience
