#include "runtime/routing/batch_planner.hpp"

#include <gtest/gtest.h>

#include <vector>

#include "runtime/routing/batch_costs.hpp"

namespace troupe::routing {
namespace {

using namespace std::chrono_literals;

TEST(batch_costs, are_lines_between_the_sizes_that_were_measured) {
  batch_costs costs;
  EXPECT_EQ(costs.estimate(8), 0ms);
  costs.record(4, 12ms);
  EXPECT_EQ(costs.estimate(1), 3ms);
  EXPECT_EQ(costs.estimate(8), 24ms);
  costs.record(16, 24ms);
  EXPECT_EQ(costs.estimate(8), 16ms);
  EXPECT_EQ(costs.estimate(max_batch_size), 1032ms);
  costs.record(16, 28ms);
  EXPECT_EQ(costs.estimate(16), 25ms);
}

TEST(batch_costs, a_slow_first_call_does_not_make_small_batches_dearer_than_large_ones) {
  batch_costs costs;
  costs.record(1, 5s);
  costs.record(max_batch_size, 10ms);
  EXPECT_EQ(costs.estimate(1), 10ms);
}

TEST(batch_costs, a_size_that_was_slow_once_is_forgotten) {
  batch_costs costs;
  costs.record(8, 5s);
  for (std::uint64_t count = 1; count < batch_costs::memory; ++count) costs.record(1, 1ms);
  EXPECT_EQ(costs.estimate(8), 5s);
  costs.record(1, 1ms);
  EXPECT_EQ(costs.estimate(8), 8ms);
}

/// A batch of n costs 4 ms and 4 ms for each job, so it is given 5 ms and 5 ms for each.
class batch_planner_test : public ::testing::Test {
 protected:
  using chosen = std::vector<std::size_t>;
  using times = std::vector<duration>;

  batch_planner_test() {
    planner.record(1, 8ms, 1, now);
    planner.record(4, 20ms, 4, now);
  }

  /// Ends a batch of four, and returns whether the worker then waits with one job.
  bool waits_after_batch(duration time_left = 1s) {
    planner.end_wait(now);
    planner.record(4, 20ms, 4, now);
    return planner.waits(times{time_left}, now);
  }

  batch_planner planner{4, 10ms};
  time_point now = time_point{} + 1h;
};

TEST_F(batch_planner_test, a_batch_is_full_if_all_of_it_is_in_time) {
  EXPECT_EQ(planner.choose(times{25ms, 1s, 1s, 1s, 1s}), (chosen{0, 1, 2, 3}));
  EXPECT_EQ(planner.choose(times{25ms - 1ns, 1s, 1s, 1s, 1s}), (chosen{0, 1, 2}));
  EXPECT_EQ(planner.choose(times{1s, 1s, 10ms, 1s}), (chosen{2}));
}

TEST_F(batch_planner_test, an_urgent_job_is_passed_over_if_it_would_make_others_late) {
  EXPECT_EQ(planner.choose(times{10ms, 35ms, 35ms, 35ms, 35ms}), (chosen{0}));
  EXPECT_EQ(planner.choose(times{10ms, 35ms - 1ns, 35ms, 35ms, 35ms}), (chosen{1, 2, 3, 4}));
}

TEST_F(batch_planner_test, jobs_without_a_chance_get_only_the_places_that_are_left) {
  EXPECT_EQ(planner.choose(times{1ms, 3ms, 2ms, 1s, 1s, 1s}), (chosen{1, 3, 4, 5}));
  EXPECT_EQ(planner.choose(times{1ms}), (chosen{0}));
}

TEST_F(batch_planner_test, a_worker_waits_for_half_of_what_one_batch_costs_less_than_two) {
  ASSERT_TRUE(waits_after_batch());
  EXPECT_EQ(planner.wait_end(), now + 2ms);
  EXPECT_TRUE(planner.waits(times{1s, 1s, 1s}, now + 2ms - 1ns));
  EXPECT_FALSE(planner.waits(times{1s, 1s, 1s, 1s}, now + 2ms - 1ns));
  EXPECT_EQ(planner.end_wait(now + 1ms), 1ms);
}

TEST_F(batch_planner_test, a_deadline_and_max_wait_shorten_the_wait) {
  ASSERT_TRUE(waits_after_batch(26ms));
  EXPECT_EQ(planner.wait_end(), now + 1ms);
  EXPECT_FALSE(waits_after_batch(25ms));
  planner = batch_planner(4, 100us);
  planner.record(1, 8ms, 1, now);
  ASSERT_TRUE(waits_after_batch());
  EXPECT_EQ(planner.wait_end(), now + 100us);
}

TEST_F(batch_planner_test, a_worker_does_not_wait_after_a_pause_or_if_a_batch_saves_nothing) {
  EXPECT_FALSE(planner.waits(times{1s}, now + 2ms));
  planner = batch_planner(4, 10ms);
  planner.record(1, 5ms, 1, now);
  EXPECT_FALSE(waits_after_batch());
}

TEST_F(batch_planner_test, each_wait_in_vain_doubles_the_waits_that_are_left_out) {
  std::vector<int> waited;
  for (int batch = 0; batch < 220; ++batch) {
    if (!waits_after_batch()) continue;
    waited.push_back(batch);
    EXPECT_FALSE(planner.waits(times{1s}, planner.wait_end()));
  }
  EXPECT_EQ(waited, (std::vector{0, 2, 5, 10, 19, 36, 69, 134, 199}));
}

}  // namespace
}  // namespace troupe::routing
