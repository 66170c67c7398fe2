#include "runtime/routing/autoscaler.hpp"

#include <gtest/gtest.h>

namespace troupe::routing {
namespace {

using namespace std::chrono_literals;

class an_autoscaler : public testing::Test {
 protected:
  /// Returns the target after this load has lasted for `time`.
  std::uint32_t after(duration time, const autoscaler::sample& load) {
    if (now_ == time_point{}) scaler_.record(load, now_);
    for (const time_point end = now_ + time; now_ < end;) scaler_.record(load, now_ += 100ms);
    return scaler_.target();
  }

  autoscaler scaler_{2, 12, 4};
  time_point now_;
};

TEST_F(an_autoscaler, begins_within_its_bounds) {
  EXPECT_EQ(autoscaler(2, 5, 1).target(), 2U);
  EXPECT_EQ(autoscaler(2, 5, 6).target(), 5U);
}

TEST_F(an_autoscaler, grows_after_two_seconds_above_three_quarters) {
  EXPECT_EQ(after(2min, {4, 3, 0}), 4U);
  EXPECT_EQ(after(1900ms, {4, 3.01, 0}), 4U);
  EXPECT_EQ(after(100ms, {4, 3.01, 0}), 5U);
}

TEST_F(an_autoscaler, at_most_doubles_the_workers_that_run_up_to_the_maximum) {
  EXPECT_EQ(after(2min, {4, 4, 1000}), 8U);
  EXPECT_EQ(after(2s, {8, 8, 1000}), 12U);
}

TEST_F(an_autoscaler, ignores_a_short_burst) {
  after(500ms, {4, 4, 1000});
  EXPECT_EQ(after(1500ms, {4, 1, 0}), 4U);
}

TEST_F(an_autoscaler, shrinks_to_the_highest_need_of_a_minute_and_not_below_the_minimum) {
  after(2s, {4, 2, 0});
  EXPECT_EQ(after(57'900ms, {4, 0, 0}), 4U);
  EXPECT_EQ(after(100ms, {4, 0, 0}), 3U);
  EXPECT_EQ(after(5min, {3, 0, 0}), 2U);
}

TEST_F(an_autoscaler, keeps_its_workers_for_a_load_that_returns_within_a_minute) {
  for (int round = 0; round < 3; ++round) {
    after(2s, {4, 3, 0});
    EXPECT_EQ(after(58s, {4, 0, 0}), 4U);
  }
}

TEST_F(an_autoscaler, changes_nothing_while_no_worker_runs) {
  EXPECT_EQ(after(5min, {0, 0, 1000}), 4U);
}

}  // namespace
}  // namespace troupe::routing
