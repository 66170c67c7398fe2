#include <troupe/resilience/gradient_limit.hpp>

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/actors/resilience/seeded_rng.hpp"

namespace troupe::resilience {
namespace {

using namespace std::chrono_literals;

constexpr time_point start = time_point{} + 1h;

/// Records one complete window of calls with the same duration.
void record_window(gradient_limit& limit, duration elapsed, std::uint32_t in_flight,
                   time_point& now) {
  for (int call = 0; call < 9; ++call) limit.record(elapsed, in_flight, now);
  now += 100ms;
  limit.record(elapsed, in_flight, now);
}

TEST(gradient_limit, begins_at_its_initial_value_within_its_bounds) {
  EXPECT_EQ(gradient_limit({}).limit(), 20U);
  EXPECT_EQ(gradient_limit({.initial = 1'000}).limit(), 200U);
  EXPECT_EQ(gradient_limit({.initial = 1}).limit(), 20U);
  EXPECT_EQ(gradient_limit({.initial = 0, .min = 0, .max = 0}).limit(), 1U);
}

TEST(gradient_limit, steady_calls_raise_it_by_a_fifth_of_the_headroom_in_each_window) {
  auto now = start;
  gradient_limit limit({.initial = 100});
  for (int i = 0; i < 5; ++i) record_window(limit, 10ms, 100, now);
  EXPECT_EQ(limit.limit(), 104U) << "5 * 0.2 * 4";
}

TEST(gradient_limit, calls_that_take_up_to_half_as_long_again_do_not_lower_it) {
  auto now = start;
  gradient_limit limit({.initial = 100});
  for (int i = 0; i < 10; ++i) record_window(limit, 10ms, 0, now);
  record_window(limit, 14ms, 100, now);
  EXPECT_EQ(limit.limit(), 100U) << "and 0.8 more";
}

TEST(gradient_limit, calls_that_are_much_slower_halve_it_smoothly) {
  auto now = start;
  gradient_limit limit({.initial = 100});
  for (int i = 0; i < 10; ++i) record_window(limit, 10ms, 0, now);
  record_window(limit, 1s, 100, now);
  EXPECT_EQ(limit.limit(), 90U) << "0.8 * 100 + 0.2 * (0.5 * 100 + 4) = 90.8";
}

TEST(gradient_limit, stays_within_its_bounds) {
  auto now = start;
  gradient_limit limit({.initial = 100});
  for (int i = 0; i < 500; ++i) record_window(limit, 10ms, 1'000, now);
  EXPECT_EQ(limit.limit(), 200U);
  for (int i = 0; i < 60; ++i) record_window(limit, 10s, 1'000, now);
  EXPECT_EQ(limit.limit(), 20U);
}

TEST(gradient_limit, does_not_move_while_less_than_half_of_it_is_in_use) {
  auto now = start;
  gradient_limit limit({.initial = 100});
  for (int i = 0; i < 50; ++i) record_window(limit, 10ms, 49, now);
  EXPECT_EQ(limit.limit(), 100U);
  record_window(limit, 10ms, 50, now);
  record_window(limit, 10ms, 51, now);
  EXPECT_EQ(limit.limit(), 101U) << "twice 0.8 more";
}

TEST(gradient_limit, a_window_ends_only_after_its_time_and_its_number_of_calls) {
  auto now = start;
  gradient_limit limit({});
  for (int call = 0; call < 1'000; ++call) limit.record(10ms, 20, now);
  limit.record(10ms, 20, now + 100ms - 1ns);
  EXPECT_EQ(limit.typical_duration(), 0ms);
  limit.record(10ms, 20, now + 100ms);
  EXPECT_EQ(limit.typical_duration(), 10ms);
  gradient_limit rare({});
  for (int call = 0; call < 9; ++call) rare.record(10ms, 20, now += 1s);
  EXPECT_EQ(rare.typical_duration(), 0ms);
  rare.record(10ms, 20, now);
  EXPECT_EQ(rare.typical_duration(), 10ms);
}

TEST(gradient_limit, grows_again_soon_after_a_long_time_of_slow_calls) {
  auto now = start;
  gradient_limit limit({.initial = 100});
  for (int i = 0; i < 3'000; ++i) record_window(limit, 1s, 100, now);
  for (int i = 0; i < 100; ++i) record_window(limit, 10ms, 200, now);
  EXPECT_GT(limit.limit(), 50U);
  record_window(limit, 100ms, 200, now);
  const auto before = limit.limit();
  for (int i = 0; i < 5; ++i) record_window(limit, 100ms, 200, now);
  EXPECT_LT(limit.limit(), before) << "what was usual then is slow now";
}

TEST(gradient_limit, any_calls_leave_it_within_its_bounds) {
  const unsigned seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  test::seeded_rng rng(seed);
  gradient_limit limit({.min = 3, .max = 50});
  auto now = start;
  for (int call = 0; call < 200'000; ++call) {
    now += rng.up_to(20ms);
    limit.record(rng.up_to(rng.one_in(10) ? duration{1h} : duration{50ms}) - 1ms,
                 static_cast<std::uint32_t>(rng.below(60)), now);
    ASSERT_GE(limit.limit(), 3U);
    ASSERT_LE(limit.limit(), 50U);
  }
}

/// The long-term average in ms after windows with these durations. The last duration must be above
/// the average, so that the limit falls by their ratio.
double long_term_average(const std::vector<int>& milliseconds) {
  constexpr double initial = 1e6;
  gradient_limit limit({.initial = initial,
                        .max = initial,
                        .tolerance = 1,
                        .smoothing = 1,
                        .headroom = 0,
                        .long_windows = 3});
  auto now = start;
  for (const int& elapsed : milliseconds) {
    record_window(limit, elapsed * 1ms, &elapsed == &milliseconds.back() ? 1'000'000 : 0, now);
  }
  return limit.limit() / initial * milliseconds.back();
}

TEST(gradient_limit, the_long_term_average_is_a_plain_mean_of_ten_windows_and_then_exponential) {
  EXPECT_NEAR(long_term_average({10, 20}), 15, 1e-3);
  EXPECT_NEAR(long_term_average({10, 10, 10, 10, 10, 10, 10, 10, 10, 20}), 11, 1e-3);
  EXPECT_NEAR(long_term_average({10, 10, 10, 10, 10, 10, 10, 10, 10, 10, 20}), 15, 1e-3);
}

TEST(gradient_limit, the_long_term_average_loses_a_twentieth_while_it_is_above_twice_the_latest) {
  EXPECT_NEAR(long_term_average({30, 10, 40}), (2 * 20 + 40) / 3.0, 1e-3);
  EXPECT_NEAR(long_term_average({32, 10, 40}), (2 * 21 * 0.95 + 40) / 3, 1e-3);
}

TEST(gradient_limit, each_window_has_its_own_mean_duration_and_peak_of_calls_in_flight) {
  gradient_limit limit({.initial = 100, .smoothing = 1, .window = 0s, .window_calls = 2});
  limit.record(10ms, 50, start);
  limit.record(30ms, 1, start);
  EXPECT_EQ(limit.typical_duration(), 20ms);
  EXPECT_EQ(limit.limit(), 104U);
  limit.record(0ms, 104, start);
  limit.record(0ms, 1, start);
  EXPECT_EQ(limit.typical_duration(), 1ns) << "the gradient divides by it";
  limit.record(1ms, 1, start);
  limit.record(1ms, 1, start);
  EXPECT_EQ(limit.limit(), 108U) << "the last window has left it alone";
}

/// Keeps the limit full, and returns its maximum in the second half. Calls beyond the workers queue.
std::uint32_t peak_under_overload(gradient_limit& limit, std::uint32_t workers, duration cost,
                                  time_point& now) {
  std::uint32_t peak = 0;
  for (int round = 0; round < 6000; ++round) {
    const std::uint32_t running = limit.limit();
    const duration elapsed = cost * std::max(running, workers) / workers;
    now += elapsed;
    for (std::uint32_t call = 0; call < running; ++call) limit.record(elapsed, running, now);
    if (round >= 3000) peak = std::max(peak, running);
  }
  return peak;
}

TEST(gradient_limit, that_remeasures_converges_under_overload_and_follows_its_service) {
  auto now = start;
  gradient_limit limit({.initial = 4, .min = 4, .remeasure_rounds = 50});
  EXPECT_NEAR(peak_under_overload(limit, 4, 10ms, now), 16, 4) << "1.5 * limit / 2 + 4";
  EXPECT_NEAR(peak_under_overload(limit, 60, 500ms, now), 94, 4) << "1.5 * workers + 4";
  EXPECT_NEAR(peak_under_overload(limit, 4, 10ms, now), 16, 4);
}

}  // namespace
}  // namespace troupe::resilience
