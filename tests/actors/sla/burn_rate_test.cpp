#include "actors/sla/burn_rate.hpp"

#include <gtest/gtest.h>

namespace troupe::sla {
namespace {

using namespace std::chrono_literals;

objective make_objective(duration window, double target) {
  objective objective;
  objective.window = window;
  objective.target = target;
  return objective;
}

TEST(burn_windows, the_windows_of_the_workbook_are_scaled_from_30_days_to_one) {
  EXPECT_EQ(page_windows(make_objective(24h, 0.999)), (burn_windows{2min, 10s, 14.4}));
  EXPECT_EQ(ticket_windows(make_objective(24h, 0.999)), (burn_windows{12min, 1min, 6}));
}

TEST(burn_windows, are_never_shorter_than_a_minute_and_a_slice) {
  EXPECT_EQ(page_windows(make_objective(1h, 0.999)), (burn_windows{1min, 10s, 14.4}));
  EXPECT_EQ(ticket_windows(make_objective(5min, 0.999)), (burn_windows{1min, 10s, 6}));
}

TEST(burn_windows, are_whole_slices) {
  EXPECT_EQ(ticket_windows(make_objective(23h, 0.999)).long_window, 11min + 30s);
  EXPECT_EQ(ticket_windows(make_objective(22h + 59min, 0.999)).short_window, 1min);
}

TEST(why_never, a_factor_that_even_a_total_failure_cannot_reach_is_rejected) {
  auto objective = make_objective(24h, 0.9);
  objective.page_factor = 9.99;
  EXPECT_EQ(unreachable_reason(page_windows(objective), objective), "");
  objective.page_factor = 10;
  EXPECT_EQ(unreachable_reason(page_windows(objective), objective),
            "a burn rate above 10 never comes: with target 0.9 it is at most 10, when every event "
            "is bad; set a smaller factor");
}

TEST(why_never, a_factor_that_fires_only_after_the_budget_is_exhausted_is_rejected) {
  auto objective = make_objective(10min, 0.999);
  objective.page_factor = 10;  // one minute at factor 10 uses the whole budget of ten minutes
  EXPECT_EQ(unreachable_reason(page_windows(objective), objective), "");
  objective.page_factor = 10.1;
  EXPECT_EQ(unreachable_reason(page_windows(objective), objective),
            "the budget is gone before 10.1 fires: its long window is 10 % of the objective's; "
            "set a factor of at most 10, or a longer window");
}

TEST(read_burn, fires_only_while_both_windows_burn_faster_than_the_factor) {
  const burn_windows windows{1min, 10s, 10};
  slice_window history(1h);
  std::int64_t slice = 0;
  const auto add = [&](int slices, slice_counts counts) {
    for (int i = 0; i < slices; ++i) history.add(slice++, counts);
  };
  add(60, {1000, 0});
  EXPECT_EQ(read_burn(history, windows, 0.99), burn_reading{});
  add(1, {800, 200});  // the short window burns at 20, the long one not yet at 10
  EXPECT_NEAR(read_burn(history, windows, 0.99).short_rate, 20, 1e-9);
  EXPECT_FALSE(read_burn(history, windows, 0.99).fires);
  add(3, {800, 200});
  EXPECT_TRUE(read_burn(history, windows, 0.99).fires);
  add(1, {1000, 0});  // the errors have ended, but the long window still burns
  EXPECT_GT(read_burn(history, windows, 0.99).long_rate, 10);
  EXPECT_FALSE(read_burn(history, windows, 0.99).fires);
}

TEST(read_burn, empty_windows_have_a_burn_rate_of_zero) {
  slice_window history(1h);
  EXPECT_EQ(read_burn(history, {1min, 10s, 2}, 0.99), burn_reading{});
  history.add(0, {});
  EXPECT_EQ(read_burn(history, {1min, 10s, 2}, 0.99), burn_reading{});
}

TEST(read_burn, a_rate_that_equals_the_factor_does_not_fire_in_either_window) {
  const auto read = [](slice_counts older, slice_counts newer) {
    slice_window history(1h);
    history.add(0, {0, 100});  // It is older than both windows.
    history.add(1, older);
    history.add(2, newer);
    return read_burn(history, {20s, 10s, 2}, 0.75);
  };
  EXPECT_EQ(read({3, 1}, {1, 3}), (burn_reading{2, 3, false}));
  EXPECT_EQ(read({0, 4}, {2, 2}), (burn_reading{3, 2, false}));
  EXPECT_EQ(read({2, 2}, {1, 3}), (burn_reading{2.5, 3, true}));
}

TEST(burn_windows, get_another_slice_as_soon_as_the_scaled_window_is_longer) {
  EXPECT_EQ(page_windows(make_objective(24h + 1ms, 0.999)), (burn_windows{130s, 20s, 14.4}));
  EXPECT_EQ(ticket_windows(make_objective(24h + 1ms, 0.999)), (burn_windows{730s, 70s, 6}));
}

TEST(why_never, numbers_have_four_digits) {
  const auto objective = make_objective(7min, 0.912345);
  EXPECT_EQ(unreachable_reason({1min, 10s, 12.3412}, objective),
            "a burn rate above 12.34 never comes: with target 0.9123 it is at most 11.41, when "
            "every event is bad; set a smaller factor");
  EXPECT_EQ(unreachable_reason({3min, 10s, 3.14159}, objective),
            "the budget is gone before 3.142 fires: its long window is 42.86 % of the objective's; "
            "set a factor of at most 2.333, or a longer window");
}

}  // namespace
}  // namespace troupe::sla
