#include <gtest/gtest.h>

#include "runtime/routing/job_queue.hpp"
#include "runtime/routing/running_limit.hpp"

namespace troupe::routing::overload {
namespace {

using namespace std::chrono_literals;

TEST(callers_that_take_turns, keep_their_own_order_behind_awaited_and_lost_jobs) {
  constexpr placement lane = placement::pool;
  job_queue queue;
  for (const std::uint64_t job : {3U, 4U, 5U}) queue.add(lane, {job}, 1);
  queue.add(lane, {6}, 2);
  EXPECT_EQ(queue.ahead_of(lane, 3), 4U);
  queue.take_turns();
  EXPECT_EQ(queue.ahead_of(lane, 3), 2U);
  queue.add(lane, {7}, 2);
  queue.add_ahead(lane, {1}, false);
  queue.add_ahead(lane, {8}, true);
  std::vector<std::uint64_t> order;
  for (const job_queue::entry& queued : queue.jobs(lane)) order.push_back(queued.job.admission);
  EXPECT_EQ(order, (std::vector<std::uint64_t>{8, 1, 3, 6, 4, 7, 5}));
}

TEST(a_running_limit, grows_with_quick_jobs_and_ends_two_deadlines_after_the_last_wait) {
  const time_point start{1h};
  running_limit limit;
  ASSERT_TRUE(limit.begin(2, 1s, 1, start));
  EXPECT_FALSE(limit.allows(2, 2, start));
  limit.record_success(100ms, true, start + 1s);
  limit.record_success(100ms, false, start + 2s);
  EXPECT_TRUE(limit.allows(2, 2, start + 2s));
  EXPECT_FALSE(limit.allows(3, 3, start + 3s - 1ns));
  EXPECT_TRUE(limit.allows(1000, 1000, start + 3s));
  EXPECT_TRUE(limit.allows(1000, 2, start + 2s));  // The others are long polls.
}

TEST(a_running_limit, that_costs_goodput_ends_and_pauses) {
  const time_point start{1h};
  running_limit limit;
  ASSERT_TRUE(limit.begin(1, 1s, 100, start));
  for (int count = 0; count < 49; ++count) limit.record_success(100ms, true, start + 1s);
  limit.record_success(900ms, true, start + 1s);
  EXPECT_FALSE(limit.is_on(start + 2s));
  EXPECT_FALSE(limit.begin(1, 1s, 1, start + 10s - 1ns));
  EXPECT_TRUE(limit.begin(1, 1s, 1, start + 10s));
}

}  // namespace
}  // namespace troupe::routing::overload
