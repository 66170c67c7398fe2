#include "runtime/telemetry/metric_reader.hpp"

#include <gtest/gtest.h>

#include <cmath>
#include <limits>

#include "runtime/telemetry/custom_metrics.hpp"

namespace troupe::telemetry {
namespace {

objective make_objective(metric_kind kind, const std::string& metric,
                         const std::string& denominator = "") {
  objective objective;
  objective.kind = kind;
  objective.metric = *parse_selector(metric);
  if (!denominator.empty()) objective.of = parse_selector(denominator);
  objective.quantile = 0.9;
  return objective;
}

class metric_reading : public testing::Test {
 protected:
  std::shared_ptr<metrics> metrics_ = std::make_shared<metrics>();
  custom_metrics custom_metrics_{metrics_->registry()};
  metric_reader reader_{metrics_};
};

TEST_F(metric_reading, series_that_carry_the_labels_are_added_up) {
  metrics_->counter("hits_total", "h", {{"outcome", "hit"}, {"shard", "1"}}).Increment(3);
  metrics_->counter("hits_total", "h", {{"outcome", "hit"}, {"shard", "2"}}).Increment(4);
  metrics_->counter("hits_total", "h", {{"outcome", "miss"}, {"shard", "1"}}).Increment(5);
  const auto sample = reader_.read(
      make_objective(metric_kind::counter, "hits_total{outcome=\"hit\"}", "hits_total"));
  ASSERT_TRUE(sample);
  EXPECT_EQ(sample->value, 7);
  EXPECT_EQ(sample->of, 12);
}

TEST_F(metric_reading, a_counter_without_series_is_zero_and_a_gauge_without_series_is_missing) {
  metrics_->counter("errors_total", "e", {{"code", "1"}}).Increment();
  metrics_->gauge("depth", "d", {{"queue", "a"}}).Set(2);
  EXPECT_EQ(reader_.read(make_objective(metric_kind::counter, "errors_total{code=\"2\"}"))->value,
            0);
  EXPECT_FALSE(reader_.read(make_objective(metric_kind::gauge, "depth{queue=\"b\"}")));
}

TEST_F(metric_reading, a_callback_is_called_at_each_read) {
  double value = 1;
  metrics_->observable_gauge("now", "n", [&] { return value; });
  EXPECT_EQ(reader_.read(make_objective(metric_kind::gauge, "now"))->value, 1);
  value = 2;
  EXPECT_EQ(reader_.read(make_objective(metric_kind::gauge, "now"))->value, 2);
  metrics_->remove_callbacks();
  EXPECT_FALSE(reader_.read(make_objective(metric_kind::gauge, "now")));
}

TEST_F(metric_reading, a_metric_that_is_added_later_is_found_within_64_reads) {
  const auto objective = make_objective(metric_kind::gauge, "late");
  EXPECT_FALSE(reader_.read(objective));
  custom_metrics_.gauge("late", "l", {})(5);
  int first = 1;
  while (!reader_.read(objective) && first < 10) ++first;
  EXPECT_EQ(first, 4);

  const auto later_objective = make_objective(metric_kind::gauge, "later");
  for (int look = 0; look < 1'000; ++look) EXPECT_FALSE(reader_.read(later_objective));
  custom_metrics_.gauge("later", "l", {})(5);
  int looks = 1;
  while (!reader_.read(later_objective) && looks < 1'000) ++looks;
  EXPECT_LE(looks, 64);
}

TEST_F(metric_reading, values_are_current_while_series_come_and_go) {
  auto& first = metrics_->counter("served_total", "s", {{"by", "1"}});
  const auto objective = make_objective(metric_kind::counter, "served_total");
  EXPECT_EQ(reader_.read(objective)->value, 0);
  first.Increment(2);
  EXPECT_EQ(reader_.read(objective)->value, 2);
  auto& second = metrics_->counter("served_total", "s", {{"by", "2"}});
  second.Increment(3);
  EXPECT_EQ(reader_.read(objective)->value, 5);
  metrics_->remove_series("served", {{"by", "1"}});
  EXPECT_EQ(reader_.read(objective)->value, 3);
}

TEST_F(metric_reading, a_metric_of_another_kind_is_missing) {
  custom_metrics_.gauge("depth", "d", {})(5);
  EXPECT_FALSE(reader_.read(make_objective(metric_kind::counter, "depth")));
}

TEST_F(metric_reading, a_histogram_is_read_with_its_bounds) {
  const auto observe = custom_metrics_.histogram("size", "s", {1, 2}, {});
  for (const auto value : {0.5, 1.0, 1.5, 9.0}) observe(value);
  const auto sample = reader_.read(make_objective(metric_kind::histogram, "size"));
  ASSERT_TRUE(sample);
  EXPECT_EQ(sample->bounds, (std::vector<double>{1, 2}));
  EXPECT_EQ(sample->cumulative, (std::vector<double>{2, 3, 4}));
}

TEST_F(metric_reading, a_summary_is_read_at_its_quantile_and_any_other_quantile_is_nan) {
  const auto observe = custom_metrics_.summary("wait", "w", {0.9}, {});
  for (int i = 1; i <= 100; ++i) observe(i);
  auto objective = make_objective(metric_kind::summary, "wait");
  EXPECT_NEAR(reader_.read(objective)->value, 90, 3);
  objective.quantile = 0.5;
  EXPECT_TRUE(std::isnan(reader_.read(objective)->value));
}

TEST_F(metric_reading, invalid_custom_metrics_are_rejected) {
  EXPECT_THROW((void)custom_metrics_.gauge("troupe_mine", "m", {}), std::invalid_argument);
  EXPECT_THROW((void)custom_metrics_.gauge("9", "m", {}), std::invalid_argument);
  EXPECT_THROW((void)custom_metrics_.histogram("h", "m", {2, 1}, {}), std::invalid_argument);
  EXPECT_THROW((void)custom_metrics_.histogram("h", "m", {}, {}), std::invalid_argument);
  EXPECT_THROW((void)custom_metrics_.summary("s", "m", {1}, {}), std::invalid_argument);
  EXPECT_THROW((void)custom_metrics_.summary("s", "m", {}, {}), std::invalid_argument);
  const auto twice = custom_metrics_.counter("c_total", "m", {});
  twice(1);
  custom_metrics_.counter("c_total", "m", {})(1);
  twice(-5);
  twice(std::numeric_limits<double>::quiet_NaN());
  EXPECT_EQ(reader_.read(make_objective(metric_kind::counter, "c_total"))->value, 2);
}

TEST_F(metric_reading, the_number_of_custom_metrics_is_limited) {
  for (std::size_t i = 0; i < custom_metrics::max_series; ++i) {
    (void)custom_metrics_.gauge("many", "m", {{"n", std::to_string(i)}});
  }
  EXPECT_THROW((void)custom_metrics_.gauge("one_more", "m", {}), std::invalid_argument);
  EXPECT_NO_THROW((void)custom_metrics_.gauge("many", "m", {{"n", "7"}}));
}

}  // namespace
}  // namespace troupe::telemetry
