#include "actors/sla/error_budget.hpp"

#include <gtest/gtest.h>

#include <cmath>
#include <random>
#include <set>

namespace troupe::sla {
namespace {

using namespace std::chrono_literals;

constexpr time_point start{24h};

/// A budget of 6 bad slices in a window of 60. Both alerts look at the last 6 slices.
class error_budget_test : public ::testing::Test {
 protected:
  static objective ten_minutes() {
    objective objective;
    objective.window = 10min;
    objective.target = 0.9;
    objective.page_factor = 9;
    objective.ticket_factor = 6;
    return objective;
  }

  void add(int slices, bool good, time_point now = start) {
    for (int i = 0; i < slices; ++i) {
      budget_.add({.number = ++last_slice_, .counts = {good ? 1U : 0U, good ? 0U : 1U}, .value = 1},
                  now);
    }
  }

  error_budget budget_{ten_minutes()};
  std::int64_t last_slice_ = 0;
};

TEST_F(error_budget_test, is_exhausted_by_one_bad_slice_more_than_allowed) {
  add(60, true);
  EXPECT_FALSE(budget_.is_at_risk());
  add(6, false);
  EXPECT_FALSE(budget_.state().exhausted());
  add(1, false);
  EXPECT_TRUE(budget_.state().exhausted());
}

TEST_F(error_budget_test, a_budget_that_is_spent_exactly_reports_no_more_than_all_of_it) {
  add(60, true);
  add(6, false);
  EXPECT_EQ(budget_.state().spent_ratio(), 1);
}

TEST_F(error_budget_test, an_unfinished_slice_that_exhausts_the_budget_ends_the_forecast) {
  add(60, true);
  budget_.add_unfinished({.number = ++last_slice_, .counts = {0, 100}, .value = 0});
  ASSERT_TRUE(budget_.state().exhausted());
  EXPECT_EQ(budget_.forecast().probability, 1);
}

TEST_F(error_budget_test, a_budget_that_is_no_longer_exhausted_gets_a_new_forecast_at_once) {
  add(60, true);
  budget_.add_unfinished({.number = ++last_slice_, .counts = {0, 100}, .value = 0});
  budget_.add_unfinished({.number = last_slice_, .counts = {100'000, 100}, .value = 1});
  ASSERT_FALSE(budget_.state().exhausted());
  EXPECT_LT(budget_.forecast().probability, 1);
}

TEST(error_budget, rounding_never_lifts_the_probability_of_exhaustion_above_one) {
  objective definition;
  definition.window = 3min;
  definition.target = 0.93;
  std::mt19937 random(1);
  for (int history = 0; history < 100; ++history) {
    error_budget budget(definition);
    for (int slice = 1; slice <= 25; ++slice) {
      // When the events end, good ones leave the window before the bad ones, so exhaustion is certain.
      const std::uint32_t events = slice < 19 ? 10 : 0;
      const auto bad = static_cast<std::uint32_t>(slice > 12 ? random() % 5 * events / 10 : 0);
      budget.add({.number = slice, .counts = {events - bad, bad}, .value = 0}, start + slice * 30s);
      ASSERT_LE(budget.forecast().probability, 1) << "history " << history << ", slice " << slice;
    }
  }
}

TEST_F(error_budget_test, a_burn_rate_above_its_factor_is_a_risk) {
  add(60, true);
  add(3, false);
  EXPECT_FALSE(budget_.ticket_burn().fires) << "the burn rate is 5";
  EXPECT_FALSE(budget_.is_at_risk());
  add(1, false);
  EXPECT_TRUE(budget_.ticket_burn().fires);
  EXPECT_FALSE(budget_.page_burn().fires);
  EXPECT_TRUE(budget_.is_at_risk());
}

TEST_F(error_budget_test, the_forecast_is_renewed_exactly_after_its_period) {
  add(60, true);
  add(3, false, start + 30s - 1ns);
  EXPECT_EQ(budget_.forecast().probability, 0);
  add(1, false, start + 30s);
  EXPECT_GT(budget_.forecast().probability, 0);
}

TEST_F(error_budget_test, the_forecast_is_renewed_at_once_when_the_budget_is_exhausted) {
  add(60, true);
  add(6, false);
  EXPECT_EQ(budget_.forecast().probability, 0);
  add(1, false);
  EXPECT_EQ(budget_.forecast().probability, 1);
  EXPECT_EQ(budget_.forecast().p50, duration{0});
}

TEST_F(error_budget_test, each_renewal_of_the_forecast_begins_a_new_period) {
  add(60, true);
  add(1, false, start + 30s);
  const auto renewed = budget_.forecast().probability;
  add(1, false, start + 60s - 1ns);
  EXPECT_EQ(budget_.forecast().probability, renewed);
  add(1, false, start + 60s);
  EXPECT_GT(budget_.forecast().probability, renewed);
}

TEST(error_budget, the_forecast_learns_from_finished_slices_only_and_is_a_risk_from_one_half_on) {
  objective definition;  // The factors of its alerts are far above the burn rates of this test.
  definition.window = 1h;
  std::set<bool> outcomes;
  for (std::uint32_t bad = 80; bad < 130; ++bad) {
    error_budget budget(definition);
    error_rate_estimator error_rate(1 - definition.target);
    const indicator::slice slice{.number = 1, .counts = {10'000 - bad, bad}, .value = {}};
    budget.add_unfinished(slice);
    EXPECT_EQ(budget.forecast().probability, 0);
    budget.add(slice, start);
    error_rate.add(slice.counts);
    const auto expected = forecast(budget.window(), error_rate, definition.target).probability;
    EXPECT_EQ(budget.forecast().probability, expected);
    EXPECT_EQ(budget.is_at_risk(), expected >= 0.5) << bad;
    EXPECT_TRUE(std::isnan(budget.window().value_at(0)));
    outcomes.insert(budget.is_at_risk());
  }
  EXPECT_EQ(outcomes.size(), 2U);
}

TEST(error_budget, a_page_is_a_risk_without_a_ticket) {
  objective definition;
  definition.page_factor = 2;
  error_budget budget(definition);
  budget.add_unfinished({.number = 1, .counts = {97, 3}, .value = 0.97});
  EXPECT_TRUE(budget.page_burn().fires);
  EXPECT_FALSE(budget.ticket_burn().fires);
  EXPECT_TRUE(budget.is_at_risk());
}

}  // namespace
}  // namespace troupe::sla
