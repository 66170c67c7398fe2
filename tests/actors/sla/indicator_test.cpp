#include "actors/sla/indicator.hpp"

#include <gtest/gtest.h>

#include <cmath>
#include <limits>

namespace troupe::sla {
namespace {

using namespace std::chrono_literals;

constexpr time_point start{1h};

objective make_objective(metric_kind kind, aggregation by, comparison op, double threshold) {
  objective objective;
  objective.metric = metric_selector{"m", {}};
  objective.kind = kind;
  objective.by = by;
  objective.op = op;
  objective.threshold = threshold;
  return objective;
}

metric_sample total_sample(double value, double denominator = 0) {
  return {.value = value, .of = denominator, .bounds = {}, .cumulative = {}};
}

/// Returns the slice that contains these samples, taken once a second.
indicator::slice slice_of(const objective& objective, const std::vector<metric_sample>& samples) {
  indicator sli(objective);
  auto now = start;
  for (const auto& sample : samples) {
    EXPECT_FALSE(sli.add_sample(sample, now));
    now += 1s;
  }
  const auto finished = sli.advance(start + 10s);
  EXPECT_TRUE(finished);
  return finished.value_or(indicator::slice{});
}

TEST(indicator, a_gauge_counts_by_its_worst_sample) {
  const auto at_most =
      make_objective(metric_kind::gauge, aggregation::value, comparison::at_most, 5);
  EXPECT_EQ(slice_of(at_most, {total_sample(1), total_sample(5)}).counts, (slice_counts{1, 0}));
  EXPECT_EQ(slice_of(at_most, {total_sample(1), total_sample(6), total_sample(2)}).counts,
            (slice_counts{0, 1}));
  const auto at_least =
      make_objective(metric_kind::gauge, aggregation::value, comparison::at_least, 5);
  EXPECT_EQ(slice_of(at_least, {total_sample(9), total_sample(4), total_sample(8)}).value, 4);
}

TEST(indicator, a_slice_ends_exactly_ten_seconds_after_it_began) {
  indicator sli(make_objective(metric_kind::gauge, aggregation::value, comparison::at_most, 5));
  EXPECT_FALSE(sli.add_sample(total_sample(1), start));
  EXPECT_FALSE(sli.add_sample(total_sample(2), start + 10s - 1ns));
  const auto finished = sli.add_sample(total_sample(9), start + 10s);
  ASSERT_TRUE(finished);
  EXPECT_EQ(finished->value, 2);
  EXPECT_EQ(finished->number, 360);
}

TEST(indicator, a_rate_is_the_increase_per_second_between_samples) {
  const auto objective =
      make_objective(metric_kind::counter, aggregation::rate, comparison::below, 3);
  EXPECT_EQ(slice_of(objective, {total_sample(100), total_sample(103), total_sample(106)}).value,
            3);
  EXPECT_EQ(slice_of(objective, {total_sample(100), total_sample(103), total_sample(106)}).counts,
            (slice_counts{0, 1}));
}

TEST(indicator, the_first_total_of_a_counter_is_only_the_starting_point) {
  const auto objective =
      make_objective(metric_kind::counter, aggregation::rate, comparison::below, 3);
  const auto first = slice_of(objective, {total_sample(1e6)});
  EXPECT_FALSE(first.value);
  EXPECT_EQ(first.counts, slice_counts{});
}

TEST(indicator, a_counter_that_was_reset_counts_from_zero) {
  const auto objective =
      make_objective(metric_kind::counter, aggregation::rate, comparison::below, 100);
  EXPECT_EQ(slice_of(objective, {total_sample(1000), total_sample(4)}).value, 4);
  const auto good_ratio =
      make_objective(metric_kind::counter, aggregation::share, comparison::at_least, 0);
  EXPECT_EQ(
      slice_of(good_ratio, {total_sample(990, 1000), total_sample(995, 1005), total_sample(2, 5)})
          .counts,
      (slice_counts{7, 3}));
}

TEST(indicator, after_a_gap_of_more_than_a_minute_there_is_no_rate_but_events_count) {
  indicator rate(make_objective(metric_kind::counter, aggregation::rate, comparison::at_least, 1));
  EXPECT_FALSE(rate.add_sample(total_sample(0), start));
  const auto before = rate.add_sample(total_sample(100), start + 301s);
  ASSERT_TRUE(before);
  const auto finished = rate.advance(start + 320s);
  ASSERT_TRUE(finished);
  EXPECT_FALSE(finished->value);

  indicator good_ratio(
      make_objective(metric_kind::counter, aggregation::share, comparison::at_least, 0));
  EXPECT_FALSE(good_ratio.add_sample(total_sample(0, 0), start));
  EXPECT_TRUE(good_ratio.add_sample(total_sample(90, 100), start + 301s));
  EXPECT_EQ(good_ratio.advance(start + 320s)->counts, (slice_counts{90, 10}));
}

TEST(indicator, after_a_gap_of_exactly_a_minute_there_is_a_rate) {
  indicator rate(make_objective(metric_kind::counter, aggregation::rate, comparison::at_least, 1));
  EXPECT_FALSE(rate.add_sample(total_sample(0), start));
  EXPECT_TRUE(rate.add_sample(total_sample(120), start + 60s));
  EXPECT_EQ(rate.advance(start + 70s)->value, 2);
}

TEST(indicator, there_is_no_ratio_if_the_denominator_did_not_change) {
  const auto objective =
      make_objective(metric_kind::counter, aggregation::ratio, comparison::at_least, 0.5);
  EXPECT_EQ(slice_of(objective, {total_sample(0, 0), total_sample(1, 2)}).counts,
            (slice_counts{1, 0}));
  EXPECT_EQ(slice_of(objective, {total_sample(0, 0), total_sample(0, 2)}).counts,
            (slice_counts{0, 1}));
  EXPECT_EQ(slice_of(objective, {total_sample(5, 9), total_sample(5, 9)}).counts, slice_counts{});
}

TEST(indicator, an_event_seen_by_one_counter_a_moment_before_the_other_is_counted_once) {
  const auto objective =
      make_objective(metric_kind::counter, aggregation::share, comparison::at_least, 0);
  // 10 events, all good; the denominator is a step ahead, then behind.
  EXPECT_EQ(slice_of(objective, {total_sample(0, 0), total_sample(3, 4), total_sample(6, 6),
                                 total_sample(8, 7), total_sample(10, 10)})
                .counts.bad,
            1U);
  // An event that only seemed bad is not counted again later.
  EXPECT_EQ(slice_of(objective, {total_sample(0, 0), total_sample(3, 4), total_sample(4, 4),
                                 total_sample(4, 5), total_sample(5, 5)})
                .counts.bad,
            1U);
}

metric_sample histogram_sample(double fast, double slow, double slower) {
  return {.value = 0,
          .of = 0,
          .bounds = {0.1, 1},
          .cumulative = {fast, fast + slow, fast + slow + slower}};
}

TEST(indicator, a_quantile_is_linear_inside_its_bucket) {
  auto objective =
      make_objective(metric_kind::histogram, aggregation::quantile, comparison::at_most, 0.5);
  objective.quantile = 0.5;
  EXPECT_DOUBLE_EQ(
      *slice_of(objective, {histogram_sample(0, 0, 0), histogram_sample(10, 0, 0)}).value, 0.05);
  EXPECT_DOUBLE_EQ(
      *slice_of(objective, {histogram_sample(0, 0, 0), histogram_sample(0, 10, 0)}).value, 0.55);
  EXPECT_DOUBLE_EQ(
      *slice_of(objective, {histogram_sample(0, 0, 0), histogram_sample(5, 5, 0)}).value, 0.1);
}

TEST(indicator, a_quantile_beyond_the_last_bound_is_that_bound) {
  auto objective =
      make_objective(metric_kind::histogram, aggregation::quantile, comparison::at_most, 0.5);
  EXPECT_DOUBLE_EQ(
      *slice_of(objective, {histogram_sample(0, 0, 0), histogram_sample(0, 0, 10)}).value, 1);
}

TEST(indicator, a_histogram_without_observations_has_no_quantile) {
  const auto objective =
      make_objective(metric_kind::histogram, aggregation::quantile, comparison::at_most, 0.5);
  const auto finished = slice_of(objective, {histogram_sample(3, 0, 0), histogram_sample(3, 0, 0)});
  EXPECT_FALSE(finished.value);
  EXPECT_EQ(finished.counts, slice_counts{});
}

TEST(indicator, good_observations_of_a_histogram_are_in_buckets_up_to_the_threshold) {
  auto objective =
      make_objective(metric_kind::histogram, aggregation::share, comparison::at_most, 0.1);
  const std::vector samples{histogram_sample(0, 0, 0), histogram_sample(6, 3, 1)};
  EXPECT_EQ(slice_of(objective, samples).counts, (slice_counts{6, 4}));
  objective.threshold = 0.99;  // inside the second bucket: only the first one is certainly below
  EXPECT_EQ(slice_of(objective, samples).counts, (slice_counts{6, 4}));
  objective.threshold = 1;
  EXPECT_EQ(slice_of(objective, samples).counts, (slice_counts{9, 1}));
  objective.threshold = 0.05;
  EXPECT_EQ(slice_of(objective, samples).counts, (slice_counts{0, 10}));
}

TEST(indicator, a_histogram_that_was_reset_counts_from_zero) {
  const auto objective =
      make_objective(metric_kind::histogram, aggregation::share, comparison::at_most, 0.1);
  EXPECT_EQ(slice_of(objective, {histogram_sample(50, 9, 9), histogram_sample(2, 1, 0)}).counts,
            (slice_counts{2, 1}));
}

TEST(indicator, a_summary_provides_its_own_quantile) {
  const auto objective =
      make_objective(metric_kind::summary, aggregation::quantile, comparison::below, 3);
  EXPECT_EQ(slice_of(objective, {total_sample(1), total_sample(2)}).counts, (slice_counts{1, 0}));
  EXPECT_EQ(slice_of(objective, {total_sample(1), total_sample(3), total_sample(1)}).counts,
            (slice_counts{0, 1}));
}

TEST(indicator, samples_with_infinity_nan_or_missing_buckets_are_not_usable) {
  const double nan = std::numeric_limits<double>::quiet_NaN();
  const double infinity = std::numeric_limits<double>::infinity();
  EXPECT_TRUE(indicator::is_usable(total_sample(1, 2)));
  EXPECT_FALSE(indicator::is_usable(total_sample(nan)));
  EXPECT_FALSE(indicator::is_usable(total_sample(infinity)));
  EXPECT_FALSE(indicator::is_usable(total_sample(1, nan)));
  EXPECT_FALSE(indicator::is_usable({.value = 0, .of = 0, .bounds = {1}, .cumulative = {1, nan}}));
  EXPECT_FALSE(indicator::is_usable({.value = 0, .of = 0, .bounds = {1, 2}, .cumulative = {1, 2}}));
  EXPECT_TRUE(
      indicator::is_usable({.value = 0, .of = 0, .bounds = {1, 2}, .cumulative = {1, 2, 3}}));
}

objective good_events() {
  return make_objective(metric_kind::counter, aggregation::share, comparison::at_least, 0);
}

TEST(indicator, a_share_is_the_fraction_of_good_events_since_the_first_sample) {
  const auto finished = slice_of(good_events(), {total_sample(10, 50), total_sample(13, 54)});
  EXPECT_EQ(finished.counts, (slice_counts{3, 1}));
  EXPECT_EQ(finished.value, 0.75);
  EXPECT_EQ(slice_of(good_events(), {total_sample(10, 50), total_sample(11, 51)}).value, 1);
  EXPECT_FALSE(slice_of(good_events(), {total_sample(10, 50), total_sample(10, 50)}).value);
}

TEST(indicator, a_reset_is_noticed_if_only_one_of_the_two_totals_is_lower) {
  EXPECT_EQ(slice_of(good_events(), {total_sample(1, 10), total_sample(3, 5)}).counts,
            (slice_counts{3, 2}));
  EXPECT_EQ(slice_of(good_events(), {total_sample(9, 10), total_sample(8, 15)}).counts,
            (slice_counts{0, 5}))
      << "no more events are bad than there were";
}

TEST(indicator, totals_that_stand_still_are_no_reset) {
  EXPECT_EQ(slice_of(good_events(), {total_sample(5, 9), total_sample(5, 9), total_sample(15, 19)})
                .counts,
            (slice_counts{10, 0}));
}

TEST(indicator, counts_are_rounded_and_limited_to_32_bits) {
  EXPECT_EQ(slice_of(good_events(), {total_sample(0, 0), total_sample(2.75, 4)}).counts,
            (slice_counts{3, 1}));
  EXPECT_EQ(slice_of(good_events(), {total_sample(0, 0), total_sample(1e10, 1e10)}).counts,
            (slice_counts{4'294'967'295, 0}));
}

TEST(indicator, the_open_slice_shows_only_if_events_are_counted_and_one_was_bad) {
  auto by_ratio = good_events();
  by_ratio.by = aggregation::ratio;
  indicator events(good_events());
  indicator ratio(by_ratio);
  const auto add = [&](double good, double all, duration time) {
    for (auto* sli : {&events, &ratio})
      EXPECT_FALSE(sli->add_sample(total_sample(good, all), start + time));
  };
  EXPECT_FALSE(events.bad_open_slice());
  add(0, 0, 0s);
  add(3, 3, 1s);
  EXPECT_FALSE(events.bad_open_slice());
  add(3, 4, 2s);
  EXPECT_EQ(events.bad_open_slice().value().counts, (slice_counts{3, 1}));
  EXPECT_FALSE(ratio.bad_open_slice());
  EXPECT_TRUE(events.advance(start + 10s));
  EXPECT_FALSE(events.bad_open_slice());
  EXPECT_FALSE(events.advance(start + 20s)) << "a slice ends only once";
}

TEST(indicator, a_second_sample_at_the_same_time_waits_for_the_next_one) {
  indicator rate(make_objective(metric_kind::counter, aggregation::rate, comparison::at_least, 1));
  EXPECT_FALSE(rate.add_sample(total_sample(0), start + 9s));
  EXPECT_FALSE(rate.add_sample(total_sample(5), start + 9s));
  EXPECT_TRUE(rate.add_sample(total_sample(6), start + 11s));
  EXPECT_EQ(rate.advance(start + 20s)->value, 3);
}

TEST(indicator, the_increase_during_a_gap_is_part_of_a_ratio_but_not_of_the_next_rate) {
  const auto value_after_gap = [](aggregation by) {
    indicator sli(make_objective(metric_kind::counter, by, comparison::at_least, 1));
    EXPECT_FALSE(sli.add_sample(total_sample(0, 0), start));
    EXPECT_TRUE(sli.add_sample(total_sample(99, 100), start + 60s + 1ns));
    EXPECT_FALSE(sli.add_sample(total_sample(100, 400), start + 60s + 500ms + 1ns));
    return sli.advance(start + 70s)->value;
  };
  EXPECT_EQ(value_after_gap(aggregation::rate), 2);
  EXPECT_EQ(value_after_gap(aggregation::ratio), 0.25);
}

TEST(indicator, a_ratio_needs_only_one_event) {
  const auto objective =
      make_objective(metric_kind::counter, aggregation::ratio, comparison::at_least, 0.5);
  EXPECT_EQ(slice_of(objective, {total_sample(0, 0), total_sample(3, 1)}).value, 3);
}

TEST(indicator, a_quantile_covers_the_observations_of_all_samples_of_its_slice) {
  auto objective =
      make_objective(metric_kind::histogram, aggregation::quantile, comparison::at_most, 0.5);
  objective.quantile = 0.75;
  EXPECT_DOUBLE_EQ(slice_of(objective, {histogram_sample(7, 7, 7), histogram_sample(11, 7, 7),
                                        histogram_sample(11, 11, 7)})
                       .value.value(),
                   0.55);
  EXPECT_DOUBLE_EQ(
      slice_of(objective, {histogram_sample(0, 0, 0), histogram_sample(1, 0, 0)}).value.value(),
      0.075);
}

TEST(indicator, a_histogram_has_no_value_after_its_first_sample_and_no_quantile_without_bounds) {
  auto objective =
      make_objective(metric_kind::histogram, aggregation::quantile, comparison::at_most, 0.5);
  EXPECT_FALSE(slice_of(objective, {histogram_sample(1, 2, 3)}).value);
  EXPECT_FALSE(slice_of(objective, {{.cumulative = {1}}, {.cumulative = {5}}}).value);
  objective.by = aggregation::share;
  EXPECT_FALSE(slice_of(objective, {histogram_sample(1, 2, 3)}).value);
}

TEST(indicator, a_bound_that_exceeds_the_threshold_by_a_rounding_error_is_within_it) {
  const auto objective =
      make_objective(metric_kind::histogram, aggregation::share, comparison::at_most, 1 - 1e-12);
  EXPECT_EQ(slice_of(objective, {histogram_sample(0, 0, 0), histogram_sample(6, 3, 1)}).counts,
            (slice_counts{9, 1}));
}

TEST(indicator, a_histogram_whose_buckets_change_starts_again) {
  const auto objective =
      make_objective(metric_kind::histogram, aggregation::share, comparison::at_most, 1);
  const metric_sample finer{.bounds = {0.1, 0.5, 1, 2}, .cumulative = {10, 10, 10, 10, 10}};
  auto later = finer;
  later.cumulative = {11, 11, 11, 12, 13};
  EXPECT_EQ(
      slice_of(objective, {histogram_sample(0, 0, 0), histogram_sample(6, 3, 1), finer, later})
          .counts,
      (slice_counts{1, 2}));
}

TEST(indicator, a_histogram_with_as_many_other_buckets_starts_again_too) {
  const auto objective =
      make_objective(metric_kind::histogram, aggregation::share, comparison::at_most, 1);
  const metric_sample moved{.bounds = {1, 2}, .cumulative = {10, 10, 10}};
  auto later = moved;
  later.cumulative = {11, 12, 13};
  EXPECT_EQ(
      slice_of(objective, {histogram_sample(0, 0, 0), histogram_sample(6, 3, 1), moved, later})
          .counts,
      (slice_counts{1, 2}));
}

TEST(indicator, a_bound_that_is_not_finite_makes_a_sample_unusable) {
  EXPECT_FALSE(indicator::is_usable({.bounds = {HUGE_VAL}, .cumulative = {1, 2}}));
}

}  // namespace
}  // namespace troupe::sla
