#include "actors/sla/budget_forecast.hpp"

#include <gtest/gtest.h>

#include <random>
#include <set>
#include <sstream>

namespace troupe::sla {
namespace {

using namespace std::chrono_literals;

constexpr double target = 0.99;

/// A window, and the error rate that was estimated from the same slices.
struct traffic_history {
  explicit traffic_history(duration length = 24h) : window(length) {}

  void add(int slices, slice_counts counts) {
    for (int i = 0; i < slices; ++i) {
      window.add(next++, counts);
      error_rate.add(counts);
    }
  }
  [[nodiscard]] budget_forecast forecast_now() const {
    return forecast(window, error_rate, target);
  }

  slice_window window;
  error_rate_estimator error_rate{1 - target};
  std::int64_t next = 0;
};

TEST(budget_of, is_zero_without_data) {
  EXPECT_EQ(budget_of(slice_window(1h), target).spent_ratio(), 0);
  EXPECT_FALSE(budget_of(slice_window(1h), target).exhausted());
}

TEST(budget_of, a_partial_window_has_the_budget_of_a_full_one_with_the_same_traffic) {
  traffic_history history(1h);
  history.add(36, {90, 10});  // a tenth of the window; a full one would have a budget of 360 x 1
  const auto budget = budget_of(history.window, target);
  EXPECT_NEAR(budget.allowed, 360, 1e-6);
  EXPECT_EQ(budget.spent, 360);
}

TEST(budget_of, is_exhausted_by_the_first_event_above_it) {
  traffic_history history(1h);
  history.add(359, {99, 1});
  history.add(1, {99, 1});
  EXPECT_NEAR(budget_of(history.window, target).spent_ratio(), 1, 1e-9);
  history.add(1, {97, 3});
  EXPECT_TRUE(budget_of(history.window, target).exhausted());
}

TEST(forecast, is_empty_without_data) {
  const traffic_history empty;
  EXPECT_EQ(empty.forecast_now().probability, 0);
  EXPECT_FALSE(empty.forecast_now().p50);
}

TEST(forecast, predicts_no_exhaustion_for_a_service_without_errors) {
  traffic_history history;
  history.add(8640, {1000, 0});
  EXPECT_LT(history.forecast_now().probability, 0.01);
  EXPECT_FALSE(history.forecast_now().p10);
}

TEST(forecast, an_exhausted_budget_has_probability_one_and_no_time_left) {
  traffic_history history(1h);
  history.add(360, {90, 10});
  const auto prediction = history.forecast_now();
  EXPECT_EQ(prediction.probability, 1);
  EXPECT_EQ(prediction.p50, duration{0});
}

TEST(forecast, a_constant_burn_rate_of_four_exhausts_the_budget_after_a_quarter_of_the_window) {
  traffic_history history;
  history.add(360, {9600, 400});  // an hour, at four times the budget: five more hours are left
  const auto prediction = history.forecast_now();
  EXPECT_GT(prediction.probability, 0.8);
  ASSERT_TRUE(prediction.p10 && prediction.p50 && prediction.p90);
  EXPECT_GT(*prediction.p50, 4h);
  EXPECT_LT(*prediction.p50, 7h);
  EXPECT_LE(*prediction.p10, 5h);
  EXPECT_GE(*prediction.p90, 5h);
}

TEST(forecast, old_errors_that_leave_the_window_are_taken_into_account) {
  // 80 % of the budget was spent within one hour, 23 hours ago, and 14 % since then. At the current
  // rate the rest would last for nine hours, but the slices of the bad hour leave the window from
  // now on.
  traffic_history history;
  history.add(360, {8'080, 1'920});
  history.add(360 * 23, {9'985, 15});
  EXPECT_NEAR(budget_of(history.window, target).spent_ratio(), 0.94, 0.01);
  EXPECT_LT(history.forecast_now().probability, 0.1);
}

TEST(forecast, quantiles_are_in_order_and_within_one_window_for_random_histories) {
  const unsigned seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937_64 random(seed);
  for (int round = 0; round < 300; ++round) {
    traffic_history history(std::chrono::minutes(1 + random() % 1440));
    for (auto remaining_slices = 1 + random() % 2'000; remaining_slices > 0; --remaining_slices) {
      const auto events = static_cast<std::uint32_t>(random() % 3 == 0 ? 0 : random() % 2'000);
      const auto bad = static_cast<std::uint32_t>(
          random() % 50 == 0 ? events : events * (random() % 20) / 1'000);
      history.add(1, {events - bad, bad});
    }
    const auto prediction = history.forecast_now();
    ASSERT_GE(prediction.probability, 0);
    ASSERT_LE(prediction.probability, 1);
    if (!prediction.p10) continue;
    ASSERT_LE(*prediction.p10, *prediction.p50);
    ASSERT_LE(*prediction.p50, *prediction.p90);
    ASSERT_GE(*prediction.p10, duration{0});
    ASSERT_LE(*prediction.p90,
              slice_window::resolution * static_cast<int>(history.window.slices()));
  }
}

TEST(error_level, models_with_a_short_memory_adapt_faster_than_those_with_a_long_one) {
  traffic_history history;
  history.add(8640, {9'990, 10});
  history.add(60, {9'000, 1'000});
  const auto estimates = history.error_rate.estimates();
  EXPECT_NEAR(estimates.front().mean, 0.1, 0.02);
  EXPECT_LT(estimates.back().mean, 0.005);
  double weights = 0;
  for (const auto& estimate : estimates) weights += estimate.weight;
  EXPECT_NEAR(weights, 1, 1e-9);
}

TEST(error_level, a_day_without_errors_does_not_hide_an_outage_from_the_shortest_model) {
  traffic_history history;
  history.add(8640, {1'000, 0});
  history.add(12, {800, 200});
  EXPECT_GT(history.error_rate.estimates().front().mean, 0.05);
}

TEST(forecast, an_outage_after_a_day_without_errors_is_about_as_alarming_as_after_a_few) {
  const auto probability_after = [](slice_counts usual) {
    traffic_history history;
    history.add(8640, usual);
    history.add(30, {800, 200});
    return history.forecast_now().probability;
  };
  EXPECT_NEAR(probability_after({1'000, 0}), probability_after({999, 1}), 0.12);
}

TEST(error_level, events_that_come_in_bursts_are_more_dispersed_than_poisson) {
  traffic_history steady;
  traffic_history bursty;
  std::mt19937_64 random(7);
  std::poisson_distribution<std::uint32_t> poisson(10);
  for (int i = 0; i < 2'000; ++i) {
    steady.add(1, {1'000, poisson(random)});
    bursty.add(1, {1'000, i % 10 == 0 ? 100U : 0U});
  }
  EXPECT_LT(steady.error_rate.dispersion(), 2);
  EXPECT_GT(bursty.error_rate.dispersion(), 5);
}

TEST(error_level, each_model_begins_with_half_a_bad_event_at_the_expected_rate) {
  const error_rate_estimator error_rate(0.02);
  std::vector<double> memories;
  for (const auto& estimate : error_rate.estimates()) {
    memories.push_back(estimate.memory_slices);
    EXPECT_DOUBLE_EQ(estimate.weight, 0.2);
    EXPECT_DOUBLE_EQ(estimate.shape, 0.5);
    EXPECT_DOUBLE_EQ(estimate.mean, 0.02);
  }
  EXPECT_EQ(memories, (std::vector<double>{6, 30, 180, 1080, 8640}));
  EXPECT_EQ(error_rate.dispersion(), 1);
}

TEST(error_level, an_empty_slice_only_makes_each_model_forget_one_part_of_its_memory) {
  error_rate_estimator error_rate(0.01);
  error_rate.add({990, 10});
  error_rate.add({});
  for (const auto& estimate : error_rate.estimates()) {
    EXPECT_NEAR(estimate.shape, 0.5 + 10 * (1 - 1 / estimate.memory_slices), 1e-9);
    EXPECT_NEAR(estimate.mean, 0.01, 1e-9);
    EXPECT_DOUBLE_EQ(estimate.weight, 0.2);
  }
}

TEST(error_level, one_outlier_counts_as_a_dispersion_of_100_at_most) {
  error_rate_estimator error_rate(0.01);
  error_rate.add({0, 1'000});
  EXPECT_DOUBLE_EQ(error_rate.dispersion(), 1 + 99.0 / 360);
}

/// The accuracy that docs/guides/sla.md reports was measured with the formulas and constants that give
/// these numbers. Whoever changes them has to run bench_budget_forecast again.
class calibrated_forecast : public ::testing::Test {
 protected:
  /// Returns the probability, followed by the three quantiles in seconds if there are any.
  static std::string summary(const traffic_history& history) {
    const auto prediction = history.forecast_now();
    std::ostringstream text;
    text << prediction.probability;
    for (const auto& time : {prediction.p10, prediction.p50, prediction.p90}) {
      if (time) text << ' ' << std::chrono::duration<double>(*time).count();
    }
    return text.str();
  }
};

TEST_F(calibrated_forecast, for_a_steady_rate_in_a_window_that_is_not_full) {
  traffic_history history(6h);
  history.add(200, {985, 15});
  EXPECT_EQ(summary(history), "0.89907 10750.1 12373.8 13648.1");
}

TEST_F(calibrated_forecast, for_a_rising_rate_and_more_traffic_than_leaves_the_window) {
  traffic_history history(2h);
  history.add(700, {499, 1});
  for (std::uint32_t bad = 1; bad <= 40; ++bad) history.add(1, {1'000, bad});
  EXPECT_EQ(summary(history), "0.307905 650.295 1193.12 2911.78");
}

TEST_F(calibrated_forecast, for_a_rate_that_has_fallen_after_an_incident) {
  traffic_history history(2h);
  history.add(600, {997, 3});
  history.add(60, {940, 60});
  history.add(25, {990, 10});
  EXPECT_EQ(summary(history), "0.165565 415.601 765.075 3660.4");
}

TEST_F(calibrated_forecast, for_bursts_with_pauses_in_the_traffic) {
  traffic_history history(1h);
  for (int burst = 0; burst < 20; ++burst) {
    history.add(17, {100, 0});
    history.add(5, {});
    history.add(1, {85, 15});
  }
  EXPECT_EQ(summary(history), "0.267297 59.4111 256.546 1476.62");
  std::ostringstream models;
  models << history.error_rate.dispersion();
  for (const auto& estimate : history.error_rate.estimates())
    models << ", " << estimate.weight << ' ' << estimate.shape << ' ' << estimate.mean;
  EXPECT_EQ(models.str(),
            "4.46708, 0.334061 4.12675 0.0315994, 0.152314 7.2522 0.012519, 0.170425 36.8726 "
            "0.00907537, 0.171632 98.3975 0.00854994, 0.171568 121.877 0.00846864");
}

TEST_F(calibrated_forecast, for_a_budget_that_the_next_slice_may_exhaust) {
  traffic_history history(10min);
  history.add(58, {993, 7});
  history.add(2, {905, 95});
  EXPECT_EQ(summary(history), "0.999763 1.20373 6.01867 20.4628");
}

TEST_F(calibrated_forecast, for_a_single_bad_slice_in_a_window_that_is_not_full) {
  traffic_history history(20min);
  history.add(30, {1, 0});
  history.add(1, {0, 1});
  EXPECT_EQ(summary(history), "0.535089 46.2799 188.2 625.378");
}

TEST(forecast, has_times_only_from_a_probability_of_five_percent_on) {
  std::set<bool> outcomes;
  for (std::uint32_t bad = 20; bad < 100; ++bad) {
    traffic_history history(10min);
    history.add(20, {10'000 - bad, bad});
    const auto prediction = history.forecast_now();
    EXPECT_EQ(prediction.p50.has_value(), prediction.probability >= 0.05) << bad;
    outcomes.insert(prediction.p50.has_value());
  }
  EXPECT_EQ(outcomes.size(), 2U);
}

TEST(budget_state, the_spent_ratio_exceeds_one_only_if_the_budget_is_exhausted) {
  EXPECT_EQ((budget_state{.allowed = 0.5, .spent = 0.125}.spent_ratio()), 0.25);
  EXPECT_EQ((budget_state{.allowed = 1 - 1e-12, .spent = 1}.spent_ratio()), 1);
  EXPECT_GT((budget_state{.allowed = 1 - 1e-8, .spent = 1}.spent_ratio()), 1);
  EXPECT_EQ((budget_state{.allowed = 0.5, .spent = 1}.spent_ratio()), 2);
}

}  // namespace
}  // namespace troupe::sla
