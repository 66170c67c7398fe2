#include <troupe/resilience/circuit_breaker.hpp>

#include <gtest/gtest.h>

#include <vector>

#include "tests/actors/resilience/circuit_breaker_fixture.hpp"

namespace troupe::resilience {
namespace {

TEST_F(circuit_breaker_test, half_open_admits_exactly_the_configured_number_of_probes) {
  (void)half_open();
  (void)acquire();
  (void)acquire();
  EXPECT_TRUE(rejected());
  EXPECT_TRUE(rejected());
}

TEST_F(circuit_breaker_test, an_answered_probe_does_not_allow_another_one) {
  const auto first = half_open();
  (void)acquire();
  (void)acquire();
  EXPECT_FALSE(breaker.record(first, outcome::succeeded, 1ms, now));
  EXPECT_TRUE(rejected());
}

TEST_F(circuit_breaker_test, closes_only_after_the_result_of_the_last_probe) {
  const std::vector probes{half_open(), acquire(), acquire()};
  EXPECT_FALSE(breaker.record(probes[2], outcome::succeeded, 1ms, now));
  EXPECT_FALSE(breaker.record(probes[0], outcome::failed, 1ms, now)) << "1 of 3 is below a half";
  EXPECT_EQ(breaker.record(probes[1], outcome::succeeded, 1ms, now),
            (change{.from = state::half_open,
                    .to = state::closed,
                    .reason = cause::probes_passed,
                    .failure_rate = 1.0 / 3,
                    .slow_rate = 0}));
  EXPECT_EQ(breaker.tally(now), call_window::tally{}) << "it starts from nothing";
}

TEST_F(circuit_breaker_test, reopens_after_the_last_probe_if_too_many_failed) {
  const std::vector probes{half_open(), acquire(), acquire()};
  EXPECT_FALSE(breaker.record(probes[0], outcome::failed, 1ms, now));
  EXPECT_FALSE(breaker.record(probes[1], outcome::failed, 1ms, now)) << "verdict after all three";
  const auto changed = breaker.record(probes[2], outcome::succeeded, 1ms, now);
  EXPECT_EQ(changed, (change{.from = state::half_open,
                             .to = state::open,
                             .reason = cause::probes_failed,
                             .failure_rate = 2.0 / 3,
                             .slow_rate = 0}));
  EXPECT_EQ(breaker.try_acquire(now).retry_after, 10s);
}

TEST_F(circuit_breaker_test, slow_probes_reopen_it) {
  const std::vector probes{half_open(), acquire(), acquire()};
  for (const auto& probe : probes) (void)breaker.record(probe, outcome::succeeded, 1s, now);
  EXPECT_EQ(breaker.current_state(), state::open);
}

TEST_F(circuit_breaker_test, a_probe_whose_caller_died_or_cancelled_is_granted_again) {
  const auto first = half_open();
  (void)acquire();
  (void)acquire();
  ASSERT_TRUE(rejected());
  EXPECT_FALSE(breaker.record(first, outcome::ignored, 0ms, now));
  const auto again = acquire();
  EXPECT_NE(again, first);
  EXPECT_TRUE(rejected());
  EXPECT_FALSE(breaker.record(first, outcome::ignored, 0ms, now)) << "it came back before";
  EXPECT_TRUE(rejected());
}

TEST_F(circuit_breaker_test, an_unanswered_probe_fails_after_exactly_probe_time) {
  const std::vector probes{half_open(), acquire(), acquire()};
  EXPECT_EQ(breaker.next_due(), now + 2s);
  (void)breaker.record(probes[0], outcome::failed, 1ms, now);
  (void)breaker.record(probes[1], outcome::succeeded, 1ms, now);
  EXPECT_FALSE(breaker.tick(now + 2s - 1ns));
  EXPECT_EQ(breaker.tick(now + 2s), (change{.from = state::half_open,
                                            .to = state::open,
                                            .reason = cause::probes_failed,
                                            .failure_rate = 2.0 / 3,
                                            .slow_rate = 1.0 / 3}));
}

TEST_F(circuit_breaker_test, the_result_of_a_lost_probe_is_ignored) {
  const auto first = half_open();
  now += 2s;
  EXPECT_FALSE(breaker.record(first, outcome::succeeded, 2s, now)) << "too late is not well";
  (void)breaker.record(acquire(), outcome::succeeded, 1ms, now);
  const auto changed = breaker.record(acquire(), outcome::succeeded, 1ms, now);
  EXPECT_EQ(changed, (change{.from = state::half_open,
                             .to = state::closed,
                             .reason = cause::probes_passed,
                             .failure_rate = 1.0 / 3,
                             .slow_rate = 1.0 / 3}));
}

TEST_F(circuit_breaker_test, half_open_ends_after_exactly_half_open_time) {
  (void)breaker.record(half_open(), outcome::succeeded, 1ms, now);
  EXPECT_EQ(breaker.next_due(), now + 5s);
  EXPECT_FALSE(breaker.tick(now + 5s - 1ns));
  const auto decision = breaker.try_acquire(now + 5s);
  EXPECT_FALSE(decision.granted);
  EXPECT_EQ(decision.retry_after, 10s);
  EXPECT_EQ(decision.changed, (change{.from = state::half_open,
                                      .to = state::open,
                                      .reason = cause::half_open_timed_out,
                                      .failure_rate = 0,
                                      .slow_rate = 0}));
}

TEST_F(circuit_breaker_test, only_the_first_result_of_a_probe_counts) {
  const auto first = half_open();
  for (int i = 0; i < 5; ++i) EXPECT_FALSE(breaker.record(first, outcome::failed, 1ms, now));
  EXPECT_EQ(breaker.current_state(), state::half_open);
}

TEST_F(circuit_breaker_test, a_probe_without_evidence_is_granted_again_even_after_its_time) {
  fail_until_open();
  now += 10s;
  const auto probe = breaker.try_acquire(now, now + 200ms);
  now += 1s;
  EXPECT_FALSE(breaker.record(*probe.granted, outcome::ignored, 1s, now));
  EXPECT_EQ(breaker.probes_lost(), 0U);
  EXPECT_FALSE(breaker.try_acquire(now, now).granted) << "a call that is over tries nothing";
  EXPECT_TRUE(breaker.try_acquire(now, now + 1ns).granted);
}

TEST_F(circuit_breaker_test, a_later_deadline_does_not_extend_probe_time) {
  fail_until_open();
  now += 10s;
  EXPECT_TRUE(breaker.try_acquire(now, now + 1h).granted);
  EXPECT_EQ(breaker.next_due(), now + 2s);
}

TEST_F(circuit_breaker_test, a_call_whose_deadline_has_passed_does_not_make_it_half_open) {
  fail_until_open();
  now += 11s;
  EXPECT_EQ(breaker.try_acquire(now, now).retry_after, 0s);
  EXPECT_EQ(breaker.current_state(), state::open);
  EXPECT_EQ(breaker.next_due(), std::nullopt);
  (void)acquire();
  EXPECT_EQ(breaker.try_acquire(now, now).retry_after, 0s);
}

TEST_F(circuit_breaker_test, expects_a_probe_until_its_result_has_come) {
  const auto probe = half_open();
  EXPECT_TRUE(breaker.expects(probe.probe.value));
  (void)breaker.record(probe, outcome::succeeded, 1ms, now);
  EXPECT_FALSE(breaker.expects(probe.probe.value));
}

}  // namespace
}  // namespace troupe::resilience
