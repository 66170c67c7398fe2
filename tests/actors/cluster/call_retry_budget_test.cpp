#include "actors/cluster/calls/call_retry_budget.hpp"

#include <gtest/gtest.h>

#include <string>

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

class a_budget_of_calls : public testing::Test {
 protected:
  /// Returns how many of a thousand retries the caller gets.
  int retries_of(const std::string& caller) {
    int taken = 0;
    for (int index = 0; index < 1000; ++index)
      taken += budget_.try_take(call_retry_budget::extra::retry, caller, now_) ? 1 : 0;
    return taken;
  }

  call_retry_budget budget_;
  time_point now_ = time_point(1h);
};

TEST_F(a_budget_of_calls, gives_a_lone_caller_its_reserve_once_in_ten_seconds) {
  EXPECT_EQ(retries_of(""), 200);
  now_ += 9999ms;
  EXPECT_EQ(retries_of(""), 0);
  now_ += 1ms;
  EXPECT_EQ(retries_of(""), 200);
}

TEST_F(a_budget_of_calls, leaves_each_caller_its_part_when_another_has_spent_all) {
  EXPECT_EQ(retries_of("noisy"), 200);
  EXPECT_EQ(retries_of("second"), 100);
  EXPECT_EQ(retries_of("third"), 66);
  EXPECT_EQ(retries_of("noisy"), 0);
}

TEST_F(a_budget_of_calls, is_at_most_doubled_by_many_callers) {
  int taken = 0;
  for (int caller = 0; caller < 100; ++caller) taken += retries_of(std::to_string(caller));
  EXPECT_EQ(taken, 400);
}

}  // namespace
}  // namespace troupe::cluster
