#include "runtime/service/worker/compute_gate.hpp"

#include <gtest/gtest.h>

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

/// It had eight requests when it began to compute.
class a_computing_worker : public testing::Test {
 protected:
  a_computing_worker() { EXPECT_TRUE(gate_.admits(8, false, now_)); }

  void compute(duration time) {
    gate_.record(now_, now_ + time);
    now_ += time;
  }

  compute_gate gate_;
  time_point now_ = time_point{} + 1h;
};

TEST_F(a_computing_worker, takes_any_number_of_requests_for_49_ms) {
  compute(49ms);
  EXPECT_TRUE(gate_.admits(1000, false, now_));
}

TEST_F(a_computing_worker, takes_four_more_after_50_ms_and_the_others_in_steps_after_a_pause) {
  compute(50ms);
  EXPECT_TRUE(gate_.admits(11, false, now_));
  EXPECT_FALSE(gate_.admits(12, false, now_ + 9ms));
  EXPECT_TRUE(gate_.admits(12, false, now_ + 10ms));
  EXPECT_TRUE(gate_.admits(21, false, now_ + 10ms));
  EXPECT_FALSE(gate_.admits(22, false, now_ + 59ms));
  EXPECT_TRUE(gate_.admits(22, false, now_ + 60ms));
  EXPECT_TRUE(gate_.admits(37, false, now_ + 208ms));
  EXPECT_FALSE(gate_.admits(1000, false, now_ + 208ms));
  EXPECT_TRUE(gate_.admits(1000, false, now_ + 209ms));
}

TEST_F(a_computing_worker, takes_half_as_many_again_for_each_50_ms_in_which_none_ends) {
  compute(50ms);
  EXPECT_FALSE(gate_.admits(12, true, now_));
  compute(1ms);
  EXPECT_TRUE(gate_.admits(12, true, now_));
  EXPECT_TRUE(gate_.admits(21, true, now_));
  EXPECT_FALSE(gate_.admits(22, true, now_));
}

TEST_F(a_computing_worker, has_not_stalled_within_200_ms_after_a_request_has_ended) {
  compute(50ms);
  EXPECT_FALSE(gate_.admits(13, false, now_));
  EXPECT_FALSE(gate_.admits(12, false, now_));
  compute(200ms);
  EXPECT_FALSE(gate_.admits(12, true, now_));
  EXPECT_TRUE(gate_.admits(12, true, now_ + 1ns));
}

TEST_F(a_computing_worker, takes_a_quarter_fewer_once_it_has_not_paused_for_over_100_ms) {
  EXPECT_TRUE(gate_.admits(16, false, now_));
  compute(100ms);
  EXPECT_TRUE(gate_.admits(15, false, now_));
  EXPECT_TRUE(gate_.admits(19, false, now_));
  compute(1ms);
  EXPECT_FALSE(gate_.admits(15, false, now_));
  EXPECT_TRUE(gate_.admits(14, false, now_));
}

TEST_F(a_computing_worker, takes_a_burst_in_steps_for_two_seconds_after_eight_costly_runs) {
  for (int run = 0; run < 7; ++run) compute(2ms);
  EXPECT_TRUE(gate_.admits(1000, false, now_));
  compute(2ms);
  EXPECT_TRUE(gate_.admits(2000, false, now_, false));
  EXPECT_TRUE(gate_.admits(31, false, now_));
  EXPECT_FALSE(gate_.admits(35, false, now_ + 49ms));
  EXPECT_TRUE(gate_.admits(35, false, now_ + 1999ms));
  EXPECT_FALSE(gate_.admits(56, false, now_ + 1999ms));
  EXPECT_TRUE(gate_.admits(1000, false, now_ + 2s));
}

}  // namespace
}  // namespace troupe::detail
