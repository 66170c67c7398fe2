#include "actors/sla/violation_history.hpp"

#include <gtest/gtest.h>

namespace troupe::sla {
namespace {

using namespace std::chrono_literals;

constexpr time_point start{24h};

/// The violations of an objective whose values should be at most 5.
class violation_history_test : public ::testing::Test {
 protected:
  void add(float value, bool exhausted) {
    now_ += slice_window::resolution;
    window_.add(++last_slice_, {value <= 5 ? 1U : 0U, value > 5 ? 1U : 0U}, value);
    history_.update(exhausted, window_, now_);
  }

  slice_window window_{10min};
  violation_history history_{comparison::at_most, 5};
  std::int64_t last_slice_ = 0;
  time_point now_ = start;
};

TEST_F(violation_history_test, a_violation_lasts_while_the_budget_is_exhausted) {
  add(9, false);
  EXPECT_TRUE(history_.newest().empty());
  add(9, true);
  add(9, true);
  ASSERT_EQ(history_.newest().size(), 1U);
  EXPECT_EQ(history_.newest().back().begin, start + 20s);
  EXPECT_FALSE(history_.newest().back().end);
  add(1, false);
  add(1, false);
  EXPECT_EQ(history_.newest().back().end, start + 40s);
  EXPECT_EQ(history_.total(), 1U);
}

TEST_F(violation_history_test, its_worst_value_can_be_older_than_the_violation) {
  add(42, false);
  add(7, true);
  EXPECT_EQ(history_.newest().back().worst, 42);
  add(43, true);
  EXPECT_EQ(history_.newest().back().worst, 43);
  add(8, true);
  EXPECT_EQ(history_.newest().back().worst, 43);
}

TEST_F(violation_history_test, a_slice_without_a_value_does_not_change_the_worst_one) {
  add(7, true);
  add(slice_window::no_value, true);
  EXPECT_EQ(history_.newest().back().worst, 7);
}

TEST_F(violation_history_test, keeps_the_newest_violations_and_counts_all) {
  for (int i = 0; i < 33; ++i) {
    add(9, true);
    add(1, false);
  }
  EXPECT_EQ(history_.newest().size(), violation_history::max_violations);
  EXPECT_EQ(history_.newest().front().begin, start + 30s) << "the first one was removed";
  EXPECT_EQ(history_.total(), 33U);
}

TEST_F(violation_history_test, one_that_begins_in_an_empty_slice_has_the_worst_value_of_a_bad_one) {
  add(8, false);
  add(7, false);
  window_.add(++last_slice_, {0, 1});
  add(slice_window::no_value, true);
  EXPECT_EQ(history_.newest().back().worst, 8);
}

TEST_F(violation_history_test, values_of_slices_without_bad_events_do_not_begin_a_violation) {
  window_.add(++last_slice_, {1, 0}, 99);
  add(7, true);
  EXPECT_EQ(history_.newest().back().worst, 7);
}

TEST(violation_history, the_worst_value_of_a_lower_limit_is_the_lowest) {
  slice_window window(1min);
  violation_history history(comparison::at_least, 5);
  window.add(1, {0, 1}, 2);
  window.add(2, {0, 1}, 3);
  history.update(true, window, start);
  EXPECT_EQ(history.newest().back().worst, 2);
  window.add(3, {0, 1}, 1);
  history.update(true, window, start);
  EXPECT_EQ(history.newest().back().worst, 1);
}

}  // namespace
}  // namespace troupe::sla
