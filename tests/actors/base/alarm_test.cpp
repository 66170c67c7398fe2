#include <troupe/module/alarm.hpp>

#include <gtest/gtest.h>

#include <chrono>

namespace troupe {
namespace {

using namespace std::chrono_literals;

constexpr time_point start = time_point{} + 1h;

TEST(alarm, an_earlier_due_time_starts_an_earlier_timer) {
  alarm wakeup;
  EXPECT_EQ(wakeup.set(start + 10ms, start, 1ms), 10ms);
  EXPECT_EQ(wakeup.set(start + 4ms, start, 1ms), 4ms);
}

TEST(alarm, starts_no_timer_while_a_pending_one_fires_early_enough) {
  alarm wakeup;
  EXPECT_EQ(wakeup.set(start + 4ms, start, 1ms), 4ms);
  EXPECT_EQ(wakeup.set(start + 4ms, start, 1ms), std::nullopt);
  EXPECT_EQ(wakeup.set(start + 10ms, start, 1ms), std::nullopt);
}

TEST(alarm, starts_no_timer_if_nothing_is_due) {
  alarm wakeup;
  EXPECT_EQ(wakeup.set(time_point::max(), start, 1ms), std::nullopt);
}

TEST(alarm, delays_are_at_least_the_minimum_even_if_the_due_time_has_passed) {
  alarm wakeup;
  EXPECT_EQ(wakeup.set(start - 1s, start, 1ms), 1ms);
  EXPECT_EQ(wakeup.set(start, start + 500us, 1ms), std::nullopt);
}

TEST(alarm, a_new_timer_can_start_after_the_pending_one_has_fired) {
  alarm wakeup;
  EXPECT_EQ(wakeup.set(start + 4ms, start, 1ms), 4ms);
  EXPECT_EQ(wakeup.rang(start + 4ms), 0ms);
  EXPECT_EQ(wakeup.set(start + 8ms, start + 4ms, 1ms), 4ms);
}

TEST(alarm, an_old_timer_that_fires_early_does_not_replace_the_pending_one) {
  alarm wakeup;
  EXPECT_EQ(wakeup.set(start + 10ms, start, 1ms), 10ms);
  EXPECT_EQ(wakeup.set(start + 4ms, start, 1ms), 4ms);
  EXPECT_EQ(wakeup.rang(start + 4ms), 0ms);
  EXPECT_EQ(wakeup.set(start + 9ms, start + 4ms, 1ms), 5ms);
  EXPECT_EQ(wakeup.rang(start + 8ms), 0ms) << "on a clock that went slower meanwhile";
  EXPECT_EQ(wakeup.set(start + 20ms, start + 8ms, 1ms), std::nullopt);
}

TEST(alarm, a_timer_that_fires_a_moment_early_can_start_again_while_a_later_one_is_pending) {
  alarm wakeup;
  EXPECT_EQ(wakeup.set(start + 1h, start, 1ms), 1h);
  EXPECT_EQ(wakeup.set(start + 4ms, start, 1ms), 4ms);
  EXPECT_EQ(wakeup.rang(start + 4ms - 1ns), 0ms) << "on a clock that went slower meanwhile";
  EXPECT_EQ(wakeup.set(start + 4ms, start + 4ms - 1ns, 1ms), 1ms);
}

TEST(alarm, returns_how_late_a_timer_fired) {
  alarm wakeup;
  EXPECT_EQ(wakeup.set(start + 4ms, start, 1ms), 4ms);
  EXPECT_EQ(wakeup.rang(start + 9ms), 5ms);
  EXPECT_EQ(wakeup.set(start + 20ms, start + 9ms, 1ms), 11ms);
  EXPECT_EQ(wakeup.rang(start + 15ms), 0ms) << "on a clock that went slower meanwhile";
}

TEST(alarm, after_the_last_timer_a_new_one_can_start_whatever_the_clock_shows) {
  alarm wakeup;
  EXPECT_EQ(wakeup.set(start + 4ms, start, 1ms), 4ms);
  EXPECT_EQ(wakeup.rang(start + 1ms), 0ms);
  EXPECT_EQ(wakeup.set(start + 4ms, start + 1ms, 1ms), 3ms);
}

TEST(alarm, a_timer_that_it_has_not_started_is_not_late) {
  alarm wakeup;
  EXPECT_EQ(wakeup.rang(start), 0ms);
  EXPECT_EQ(wakeup.set(start + 4ms, start, 1ms), 4ms);
}

}  // namespace
}  // namespace troupe
