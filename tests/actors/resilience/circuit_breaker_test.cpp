#include <troupe/resilience/circuit_breaker.hpp>

#include <gtest/gtest.h>

#include <vector>

#include "tests/actors/resilience/circuit_breaker_fixture.hpp"

namespace troupe::resilience {
namespace {

TEST_F(circuit_breaker_test, does_not_open_before_the_minimum_number_of_calls) {
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(call(outcome::failed));
  EXPECT_EQ(call(outcome::failed), (change{.from = state::closed,
                                           .to = state::open,
                                           .reason = cause::failure_rate,
                                           .failure_rate = 1.0,
                                           .slow_rate = 0.0}));
}

TEST_F(circuit_breaker_test, opens_at_exactly_the_failure_threshold) {
  for (const auto result : {outcome::succeeded, outcome::succeeded, outcome::succeeded,
                            outcome::failed, outcome::failed}) {
    EXPECT_FALSE(call(result)) << "2 of 5";
  }
  EXPECT_EQ(call(outcome::failed), (change{.from = state::closed,
                                           .to = state::open,
                                           .reason = cause::failure_rate,
                                           .failure_rate = 0.5,
                                           .slow_rate = 0.0}));
}

TEST_F(circuit_breaker_test, can_open_on_the_successful_call_that_completes_the_minimum) {
  (void)call(outcome::failed);
  (void)call(outcome::failed);
  (void)call(outcome::succeeded);
  now += 10s - 1ns;
  EXPECT_TRUE(call(outcome::succeeded));
}

TEST_F(circuit_breaker_test, opens_for_failures_of_ten_seconds_ago_only_if_another_call_fails) {
  for (int i = 0; i < 3; ++i) (void)call(outcome::failed);
  now += 10s;
  EXPECT_FALSE(call(outcome::succeeded)) << "3 of 4";
  EXPECT_FALSE(call(outcome::succeeded)) << "3 of 5";
  EXPECT_TRUE(call(outcome::failed)) << "4 of 6";
}

TEST_F(circuit_breaker_test,
       opens_at_exactly_the_slow_threshold_and_only_calls_above_the_limit_are_slow) {
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(call(outcome::succeeded, 100ms)) << "not slow";
  for (int i = 0; i < 6; ++i) EXPECT_FALSE(call(outcome::succeeded, 100ms + 1ns)) << i;
  EXPECT_FALSE(call(outcome::succeeded, 1h)) << "7 of 10";
  EXPECT_EQ(call(outcome::succeeded, 101ms), (change{.from = state::closed,
                                                     .to = state::open,
                                                     .reason = cause::slow_rate,
                                                     .failure_rate = 0.0,
                                                     .slow_rate = 0.8}))
      << "the first has left the window";
}

TEST_F(circuit_breaker_test, ignored_calls_are_not_counted) {
  for (int i = 0; i < 20; ++i) EXPECT_FALSE(call(outcome::ignored, 1h));
  EXPECT_EQ(breaker.tally(now), call_window::tally{});
}

TEST_F(circuit_breaker_test, old_calls_leave_a_time_based_window) {
  auto by_time = rules();
  by_time.window = {.by = call_window::kind::time, .span = 10s, .slices = 10};
  breaker = circuit_breaker(by_time);
  for (int i = 0; i < 3; ++i) (void)call(outcome::failed);
  now += 10s;
  EXPECT_FALSE(call(outcome::failed)) << "one of one";
  EXPECT_EQ(breaker.current_state(), state::closed);
}

TEST_F(circuit_breaker_test, rejects_for_exactly_open_time_and_returns_the_remaining_time) {
  fail_until_open();
  EXPECT_EQ(breaker.try_acquire(now).retry_after, 10s);
  now += 9'999ms;
  const auto decision = breaker.try_acquire(now);
  EXPECT_FALSE(decision.granted);
  EXPECT_EQ(decision.retry_after, 1ms);
  now += 1ms;
  const auto first = breaker.try_acquire(now);
  EXPECT_TRUE(first.granted);
  EXPECT_EQ(first.changed, (change{.from = state::open,
                                   .to = state::half_open,
                                   .reason = cause::open_time_over,
                                   .failure_rate = 0,
                                   .slow_rate = 0}));
}

TEST_F(circuit_breaker_test, results_of_an_earlier_state_are_ignored) {
  const auto old = acquire();
  const std::vector probes{half_open(), acquire(), acquire()};
  EXPECT_FALSE(breaker.record(old, outcome::failed, 1ms, now));
  for (const auto& probe : probes) (void)breaker.record(probe, outcome::succeeded, 1ms, now);
  ASSERT_EQ(breaker.current_state(), state::closed);
  for (int i = 0; i < 9; ++i) {
    EXPECT_FALSE(breaker.record(old, outcome::failed, 1ms, now));
    EXPECT_FALSE(breaker.record(probes[0], outcome::failed, 1ms, now));
  }
  EXPECT_EQ(breaker.tally(now), call_window::tally{});
}

TEST_F(circuit_breaker_test, forced_open_rejects_all_calls_forever) {
  EXPECT_EQ(breaker.force_open(now),
            (change{.from = state::closed, .to = state::forced_open, .reason = cause::manual}));
  EXPECT_TRUE(rejected());
  now += 1000h;
  EXPECT_TRUE(rejected());
  EXPECT_FALSE(breaker.force_open(now)) << "no change";
}

TEST_F(circuit_breaker_test,
       a_probe_without_a_report_after_its_deadline_is_lost_and_counts_as_failed) {
  fail_until_open();
  now += 10s;
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(breaker.try_acquire(now, now + 200ms).granted);
  EXPECT_EQ(breaker.next_due(), now + 300ms) << "the deadline, and the time to report it";
  now += 300ms - 1ns;
  EXPECT_FALSE(breaker.tick(now));
  EXPECT_EQ(breaker.probes_lost(), 0U);
  now += 1ns;
  EXPECT_EQ(breaker.tick(now), (change{.from = state::half_open,
                                       .to = state::open,
                                       .reason = cause::probes_failed,
                                       .failure_rate = 1,
                                       .slow_rate = 1}));
  EXPECT_EQ(breaker.probes_lost(), 3U);
}

TEST_F(circuit_breaker_test, forced_closed_admits_all_calls_and_counts_none) {
  fail_until_open();
  EXPECT_EQ(breaker.force_closed(now),
            (change{.from = state::open, .to = state::forced_closed, .reason = cause::manual}));
  for (int i = 0; i < 20; ++i) EXPECT_FALSE(call(outcome::failed));
  EXPECT_EQ(breaker.current_state(), state::forced_closed);
}

TEST_F(circuit_breaker_test, reset_closes_it_and_clears_the_counts) {
  fail_until_open();
  EXPECT_EQ(breaker.reset(now),
            (change{.from = state::open, .to = state::closed, .reason = cause::manual}));
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(call(outcome::failed));
  EXPECT_FALSE(breaker.reset(now)) << "it was closed";
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(call(outcome::failed)) << "but it forgot";
}

TEST_F(circuit_breaker_test, a_clock_that_jumps_back_does_not_keep_it_open) {
  fail_until_open();
  now -= 30min;
  EXPECT_TRUE(rejected());
  now += 10s - 1ns;
  EXPECT_TRUE(rejected());
  now += 1ns;
  EXPECT_FALSE(rejected());
  EXPECT_EQ(breaker.next_due(), now + 2s) << "told in readings of the clock";
}

TEST_F(circuit_breaker_test, a_clock_that_jumps_ahead_ends_all_waits) {
  (void)half_open();
  EXPECT_EQ(breaker.tick(now + 1000h), (change{.from = state::half_open,
                                               .to = state::open,
                                               .reason = cause::half_open_timed_out,
                                               .failure_rate = 0,
                                               .slow_rate = 0}));
}

TEST_F(circuit_breaker_test, an_adaptive_threshold_opens_on_an_unusual_failure_rate) {
  auto adaptive = rules();
  adaptive.adaptive = true;
  adaptive.window.calls = 20;
  adaptive.baseline = {.floor = 0.2, .batch_calls = 10, .batches = 2};
  breaker = circuit_breaker(adaptive);
  EXPECT_EQ(breaker.failure_threshold(), 0.5) << "nothing learnt yet";
  for (int i = 0; i < 20; ++i) EXPECT_FALSE(call(outcome::succeeded));
  EXPECT_EQ(breaker.failure_threshold(), 0.2);
  EXPECT_EQ(breaker.slow_threshold(), 0.2);
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(call(outcome::failed)) << "3 of 20";
  EXPECT_EQ(call(outcome::failed)->failure_rate, 0.2);
  (void)breaker.reset(now);
  EXPECT_EQ(breaker.failure_threshold(), 0.2) << "what was learnt stays";
}

TEST_F(circuit_breaker_test, impossible_settings_are_replaced_by_the_nearest_possible_ones) {
  auto odd = rules();
  odd.probes = 0;
  odd.minimum_calls = 1'000;  // more than the window holds
  breaker = circuit_breaker(odd);
  for (int i = 0; i < 9; ++i) EXPECT_FALSE(call(outcome::failed));
  EXPECT_TRUE(call(outcome::failed));
  now += 10s;
  EXPECT_EQ(breaker.record(acquire(), outcome::succeeded, 1ms, now)->to, state::closed);
}

TEST_F(circuit_breaker_test, a_minimum_of_calls_is_not_limited_by_a_time_based_window) {
  breaker =
      circuit_breaker({.window = {.by = call_window::kind::time, .calls = 2}, .minimum_calls = 4});
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(call(outcome::failed));
  EXPECT_TRUE(call(outcome::failed));
}

TEST_F(circuit_breaker_test,
       without_a_free_probe_it_names_the_shorter_of_open_time_and_the_rest_of_half_open_time) {
  breaker = circuit_breaker({.minimum_calls = 4, .probes = 1, .probe_time = 1h});
  (void)half_open();
  EXPECT_EQ(breaker.try_acquire(now).retry_after, 10s);
  EXPECT_EQ(breaker.try_acquire(now + 27s).retry_after, 3s);
}

TEST_F(circuit_breaker_test,
       a_call_that_finds_the_last_probe_lost_reports_the_change_and_may_pass) {
  (void)half_open();
  (void)call(outcome::succeeded);
  (void)call(outcome::succeeded);
  const auto decision = breaker.try_acquire(now + 2s);
  EXPECT_EQ(decision.changed.value().to, state::closed);
  EXPECT_EQ(decision.granted, (permit{breaker.generation(), {}}));
}

TEST_F(circuit_breaker_test,
       a_result_after_half_open_time_reports_the_change_with_the_earlier_probes) {
  const auto late = half_open();
  (void)call(outcome::failed);
  EXPECT_EQ(breaker.record(late, outcome::succeeded, 1ms, now + 5s),
            (change{.from = state::half_open,
                    .to = state::open,
                    .reason = cause::half_open_timed_out,
                    .failure_rate = 1}));
}

TEST_F(circuit_breaker_test, each_order_leads_to_its_state_and_a_new_generation) {
  (void)breaker.apply(breaker_order::force_open, now);
  EXPECT_EQ(breaker.view(), (breaker_view{state::forced_open, 2, {}}));
  EXPECT_EQ(breaker.try_acquire(now).retry_after, 10s);
  (void)breaker.apply(breaker_order::force_closed, now);
  EXPECT_EQ(breaker.view(), (breaker_view{state::forced_closed, 3, {}}));
  (void)breaker.apply(breaker_order::reset, now);
  EXPECT_EQ(breaker.view(), (breaker_view{state::closed, 4, {}}));
}

TEST_F(circuit_breaker_test, retry_times_and_deadlines_are_readings_of_a_clock_that_has_jumped) {
  (void)breaker.tick(now);
  now -= 30min;
  fail_until_open();
  EXPECT_EQ(breaker.view().retry_at, now + 10s);
  now += 10s;
  EXPECT_TRUE(breaker.try_acquire(now, now + 200ms).granted);
  EXPECT_EQ(breaker.next_due(), now + 300ms);
  EXPECT_EQ(breaker.view().retry_at, time_point{});
}

TEST_F(circuit_breaker_test, the_status_shows_the_window_and_the_thresholds) {
  (void)call(outcome::failed, 1s);
  (void)call(outcome::succeeded, 1s);
  (void)call(outcome::succeeded);
  const auto status = breaker.status(now);
  EXPECT_EQ(status.view, breaker.view());
  EXPECT_EQ(status.calls, 3U);
  EXPECT_EQ((std::vector{status.failure_rate, status.slow_rate, status.failure_threshold,
                         status.slow_threshold}),
            (std::vector{1.0 / 3, 2.0 / 3, 0.5, 0.75}));
}

TEST_F(circuit_breaker_test,
       failures_and_slow_calls_have_baselines_of_their_own_from_one_closed_state) {
  breaker = circuit_breaker({.adaptive = true, .baseline = {.batch_calls = 4, .batches = 1}});
  EXPECT_EQ(breaker.slow_threshold(), 0.8);
  for (int i = 0; i < 3; ++i) (void)call(outcome::failed, 2s);
  (void)breaker.reset(now);
  (void)call(outcome::failed);
  (void)call(outcome::succeeded, 2s);
  (void)call(outcome::succeeded, 2s);
  (void)call(outcome::succeeded);
  EXPECT_EQ(breaker.failure_threshold(), 0.25);
  EXPECT_EQ(breaker.slow_threshold(), 0.5);
}

TEST_F(circuit_breaker_test, the_call_that_opens_it_is_not_learned_as_normal) {
  breaker = circuit_breaker(
      {.minimum_calls = 1, .adaptive = true, .baseline = {.batch_calls = 1, .batches = 1}});
  EXPECT_TRUE(call(outcome::failed));
  EXPECT_EQ(breaker.failure_threshold(), 0.5);
}

TEST_F(circuit_breaker_test, calls_while_it_is_forced_closed_are_not_learned_as_normal) {
  breaker = circuit_breaker({.adaptive = true, .baseline = {.batch_calls = 1, .batches = 1}});
  const auto thresholds = [&] {
    return std::pair(breaker.failure_threshold(), breaker.slow_threshold());
  };
  const auto before = thresholds();
  (void)breaker.force_closed(now);
  for (int i = 0; i < 10; ++i) EXPECT_FALSE(call(outcome::failed, 1h));
  (void)breaker.reset(now);
  EXPECT_EQ(thresholds(), before);
}

TEST_F(circuit_breaker_test, unresponsive_calls_of_an_earlier_state_do_not_count) {
  breaker = circuit_breaker({.silent_calls = 2});
  EXPECT_FALSE(call(outcome::silent));
  (void)breaker.reset(now);
  EXPECT_FALSE(call(outcome::silent));
  EXPECT_TRUE(call(outcome::silent));
}

}  // namespace
}  // namespace troupe::resilience
