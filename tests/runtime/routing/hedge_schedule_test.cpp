#include "runtime/routing/hedge_schedule.hpp"

#include <gtest/gtest.h>

namespace troupe::routing {
namespace {

using namespace std::chrono_literals;

constexpr time_point begin = time_point{} + 1h;

TEST(hedge_schedule, a_job_is_checked_only_once_there_is_an_estimate) {
  hedge_schedule hedges;
  const dispatch early{.job = {1, 0}, .attempt = {.sequence = 1}};
  const dispatch later{.job = {2, 0}, .attempt = {.sequence = 2}};
  hedges.add(early, 10ms, begin);
  EXPECT_EQ(hedges.next_due(), time_point::max());
  for (int i = 0; i < 32; ++i) hedges.record_elapsed(10ms, 20ms, begin);
  hedges.add(later, 10ms, begin);
  EXPECT_EQ(hedges.next_due(), begin + 20ms);
  EXPECT_FALSE(hedges.pop(begin + 20ms - 1ns));
  EXPECT_EQ(hedges.pop(begin + 20ms), later);
  EXPECT_FALSE(hedges.pop(begin + 1h));
}

TEST(slowdown_estimator,
     gives_its_first_estimate_after_32_jobs_and_updates_it_every_three_seconds) {
  slowdown_estimator estimator;
  for (int i = 0; i < 31; ++i) estimator.observe(10ms, 20ms, begin);
  EXPECT_FALSE(estimator.slow_after(10ms));
  estimator.observe(10ms, 20ms, begin);
  EXPECT_EQ(estimator.slow_after(10ms), 20ms);
  for (int i = 0; i < 200; ++i) estimator.observe(10ms, 50ms, begin + 3s - 1ns);
  EXPECT_EQ(estimator.slow_after(10ms), 20ms);
  estimator.observe(10ms, 50ms, begin + 3s);
  EXPECT_EQ(estimator.slow_after(10ms), 50ms);
  EXPECT_EQ(estimator.slow_after(1us), 1ms) << "the floor";
}

TEST(slowdown_estimator, takes_the_95th_percentile_of_the_latest_128_jobs) {
  slowdown_estimator estimator;
  for (int factor = 32; factor >= 1; --factor) estimator.observe(1ms, factor * 1ms, begin);
  EXPECT_EQ(estimator.slow_after(1ms), 31ms);
  for (int factor = 200; factor > 1; --factor) estimator.observe(1ms, factor * 1ms, begin);
  estimator.observe(1ms, 1ms, begin + 3s);
  EXPECT_EQ(estimator.slow_after(1ms), 122ms);
}

TEST(slowdown_estimator, learns_only_from_jobs_with_a_predicted_cost) {
  slowdown_estimator estimator;
  for (int i = 0; i < 32; ++i) estimator.observe(0ns, 1ms, {});
  EXPECT_FALSE(estimator.slow_after(1ms));
  for (int i = 0; i < 32; ++i) estimator.observe(1ns, 2ns, {});
  EXPECT_EQ(estimator.slow_after(1ms), 2ms);
}

TEST(slowdown_estimator, limits_an_estimate_that_would_overflow) {
  slowdown_estimator estimator;
  for (int i = 0; i < 32; ++i) estimator.observe(1ns, 1h, begin);
  EXPECT_EQ(estimator.slow_after(1h), 1'000'000s);
}

}  // namespace
}  // namespace troupe::routing
