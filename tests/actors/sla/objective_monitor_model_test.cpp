// Random objectives get random samples, and each report is compared with the model of the simulator.
// This adds what a simulated node cannot do: resets, summaries, other buckets, jumps of the clock.

#include <gtest/gtest.h>

#include "actors/sla/objective_monitor.hpp"
#include "tests/actors/sla/monitor_model.hpp"
#include "tests/actors/resilience/seeded_rng.hpp"

namespace troupe::sla {
namespace {

using namespace std::chrono_literals;
using test::seeded_rng;

constexpr std::array<std::pair<metric_kind, aggregation>, 7> methods{
    {{metric_kind::gauge, aggregation::value},
     {metric_kind::summary, aggregation::quantile},
     {metric_kind::counter, aggregation::rate},
     {metric_kind::counter, aggregation::ratio},
     {metric_kind::counter, aggregation::share},
     {metric_kind::histogram, aggregation::quantile},
     {metric_kind::histogram, aggregation::share}}};

objective random_objective(std::size_t method, seeded_rng& rng) {
  objective rules;
  std::tie(rules.kind, rules.by) = methods[method];
  const bool is_share = rules.by == aggregation::share;
  rules.quantile = rng.pick({0.01, 0.5, 0.75, 0.9, 0.999});
  rules.op = is_share && rules.kind == metric_kind::histogram
                 ? comparison::at_most
                 : static_cast<comparison>(rng.below(5));
  rules.threshold = is_share ? rng.pick({0.0, 0.1, 0.3, 0.7, 1.0, 50.0})
                             : rng.pick({-18.3, 0.0, 1e-12, 0.1, 0.7, 1.0, 2.5, 5e9 + 1});
  rules.window = rng.pick<duration>({1min, 61s, 125s, 10min, 1440s, 1441s, 1h, 7h, 24h});
  // No count lies exactly at the edge of such a target.
  rules.target = 1 - rng.pick({0.9, 0.3, 0.03, 0.0001}) * (0.5 + rng.uniform() / 2);
  rules.page_factor = 0.5 + rng.uniform() * rng.pick({2, 20});
  rules.ticket_factor = 0.5 + rng.uniform() * rng.pick({2, 20});
  return rules;
}

/// A metric of any kind that has calm, bad, idle and broken phases.
class random_metric {
 public:
  random_metric(const objective& rules, seeded_rng& rng) : rules_(rules), rng_(rng) {
    totals_.of = rng.pick({0.0, 1000.0, 1e13});
    totals_.value = totals_.of * rng.pick({0.0, 0.5, 1.0});
    if (rules.kind == metric_kind::histogram) choose_buckets();
    choose_phase();
  }

  std::optional<metric_sample> next() {
    if (rng_.one_in(30)) choose_phase();
    if (rules_.kind == metric_kind::counter) {
      count_events();
    } else if (rules_.kind == metric_kind::histogram) {
      observe();
    } else {
      totals_ = {.value = rng_.uniform() < error_rate_ ? random_level() : usual_level_};
    }
    if (!is_broken_ && !rng_.one_in(30)) return totals_;
    if (rng_.one_in(2)) return std::nullopt;
    auto broken = totals_;
    (rng_.one_in(2) ? broken.value : broken.of) = rng_.pick({std::nan(""), HUGE_VAL, -HUGE_VAL});
    return broken;
  }

 private:
  double random_level() {
    return rules_.threshold + rng_.pick({0.0, 0.0, 1e-12, 0.3, 7.0, 1e19}) * rng_.pick({-1, 1});
  }

  void choose_phase() {
    is_broken_ = rng_.one_in(8);
    max_events_ = rng_.pick<std::uint64_t>({0, 1, 10, 10, 100'000});
    error_rate_ = rng_.pick({0.0, 0.0, 0.02, 0.3, 1.0});
    usual_level_ = random_level();
  }

  void choose_buckets() {
    totals_.bounds = rng_.pick<std::vector<double>>({{0.1, 0.3, 1, 2.5},
                                                     {0.1, 0.5, 1, 2.5},
                                                     {0.1, 0.3, 1, 9},
                                                     {0.1, 0.3},
                                                     {1},
                                                     {0, 1},
                                                     {-20, -5, 0.7}});
    totals_.cumulative.assign(totals_.bounds.size() + 1, 0);
  }

  void count_events() {
    if (rng_.one_in(60)) totals_ = {};
    if (rng_.one_in(200)) (rng_.one_in(2) ? totals_.value : totals_.of) = 0;
    // Only a share counts whole events. Other counters may count seconds, for example.
    const double unit = rules_.by != aggregation::share && max_events_ == 1 ? 0.125 : 1;
    const auto all = static_cast<double>(rng_.below(max_events_ + 1));
    const double good = all - std::floor(all * error_rate_ + rng_.uniform());
    totals_.value += unit * good;
    totals_.of += unit * all;
    // One of the counters sees an event a sample before the other.
    if (late_counter_ != nullptr) ++*std::exchange(late_counter_, nullptr);
    if (!rng_.one_in(20)) return;
    late_counter_ = rng_.one_in(2) ? &totals_.value : &totals_.of;
    ++(late_counter_ == &totals_.of ? totals_.value : totals_.of);
  }

  void observe() {
    auto& sums = totals_.cumulative;
    // A reset can only be seen while the total is lower, so a sample follows it at once.
    if (rng_.one_in(60) && !is_broken_) return sums.assign(sums.size(), 0);
    if (rng_.one_in(80)) choose_buckets();
    const auto count = static_cast<double>(rng_.below(max_events_ + 1));
    const auto first = rng_.uniform() < error_rate_ ? rng_.below(sums.size()) : 0;
    for (auto bucket = first; bucket < sums.size(); ++bucket) sums[bucket] += count;
  }

  const objective& rules_;
  seeded_rng& rng_;
  metric_sample totals_;
  double* late_counter_ = nullptr;
  bool is_broken_ = false;
  std::uint64_t max_events_ = 0;  // between two samples
  double error_rate_ = 0;
  double usual_level_ = 0;
};

void compare_window(const chaos::monitor_model& model, const objective_status& status) {
  auto left = model.window();
  EXPECT_EQ(status.covered, 10s * static_cast<int>(left.size()));
  EXPECT_EQ(static_cast<double>(status.good), sum_of(left).good);
  EXPECT_EQ(static_cast<double>(status.bad), sum_of(left).bad);
  const auto length = static_cast<std::size_t>((status.definition.window - 1ns) / 1440s + 1);
  ASSERT_EQ(status.history.size(), (left.size() + length - 1) / length);
  for (auto stretch = status.history.rbegin(); stretch != status.history.rend(); ++stretch) {
    const auto slices = left.last(std::min(length, left.size()));
    std::optional<double> worst;
    for (auto slice = slices.rbegin(); slice != slices.rend(); ++slice)
      model.keep_worst(worst, slice->value);
    ASSERT_EQ(stretch->age, status.covered - 10s * static_cast<int>(left.size()));
    ASSERT_EQ(static_cast<double>(stretch->good), sum_of(slices).good);
    ASSERT_EQ(static_cast<double>(stretch->bad), sum_of(slices).bad);
    ASSERT_EQ(stretch->worst, worst);
    left = left.first(left.size() - slices.size());
  }
}

void compare(const chaos::monitor_model& model, const objective_status& status) {
  const auto& expected = model.status;
  const auto exact_fields = [](const objective_status& report) {
    return std::tie(report.state, report.time, report.silent, report.value, report.pages,
                    report.tickets, report.samples, report.missing, report.unusable,
                    report.violations_total);
  };
  EXPECT_EQ(exact_fields(status), exact_fields(expected));
  EXPECT_TRUE(status.definition == expected.definition);
  EXPECT_TRUE(status.violations == expected.violations);
  for (const auto rate : {&objective_status::page_long, &objective_status::page_short,
                          &objective_status::ticket_long, &objective_status::ticket_short})
    EXPECT_DOUBLE_EQ(status.*rate, expected.*rate);
  EXPECT_NEAR(status.budget_spent, model.budget_spent(), 1e-9 * model.budget_spent());
  EXPECT_NEAR(status.exhaustion_probability, model.forecast.probability, 1e-5);
  const std::array times{status.exhausted_p10, status.exhausted_p50, status.exhausted_p90};
  for (std::size_t index = 0; index < times.size(); ++index) {
    // Many events make the forecast a staircase with a step at exactly one half (0.7 of the best
    // model, which weighs 1 / 1.4). Rounding errors then decide about the median.
    if (index == 1 && status.bad > 10'000) continue;
    EXPECT_NEAR(std::chrono::duration<double>(times[index].value_or(-1s)).count(),
                model.forecast.seconds[index], 0.01);
  }
  compare_window(model, status);
}

void play(std::size_t method, std::uint64_t seed) {
  seeded_rng rng(seed * methods.size() + method);
  const auto rules = random_objective(method, rng);
  objective_monitor monitor(rules);
  chaos::monitor_model model(rules);
  random_metric metric(rules, rng);
  auto now = time_point{} + rng.pick<duration>({0s, 1h, 24h * 400}) + rng.up_to(20s) / 1s * 1s;
  duration set_back{0};
  for (int step = 0; step < 200 && !testing::Test::HasFailure(); ++step) {
    if (step > 0 && rng.one_in(60)) {
      set_back += rng.pick<duration>({2s, 5min});
    } else if (rng.one_in(30)) {
      now += rng.pick<duration>({0s, 1ns, 30s, 1min - 1ns, 1min, 1min + 1ns, 150s, 25min});
    } else {
      now += rng.pick<duration>({500ms, 500ms, 2s, 5s});
    }
    const auto sample = metric.next();
    EXPECT_EQ(monitor.add_sample(sample, now - set_back), model.add(sample, now));
    EXPECT_EQ(monitor.state(), model.status.state);
    compare(model, monitor.status());
    EXPECT_FALSE(testing::Test::HasFailure()) << "seed " << seed << ", step " << step;
  }
}

class objective_monitor_model : public testing::TestWithParam<std::size_t> {};

TEST_P(objective_monitor_model, predicts_each_report_for_any_samples) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) play(GetParam(), seed);
}

INSTANTIATE_TEST_SUITE_P(each_aggregation, objective_monitor_model,
                         testing::Range<std::size_t>(0, methods.size()));

TEST(indicator, a_quantile_in_a_first_bucket_below_zero_is_its_bound) {
  objective rules;
  rules.kind = metric_kind::histogram;
  rules.by = aggregation::quantile;
  rules.quantile = 0.5;
  indicator sli(rules);
  EXPECT_FALSE(sli.add_sample({.bounds = {-20, 0}, .cumulative = {0, 0, 0}}, time_point{1s}));
  EXPECT_FALSE(sli.add_sample({.bounds = {-20, 0}, .cumulative = {4, 4, 4}}, time_point{2s}));
  EXPECT_EQ(sli.advance(time_point{10s}).value().value, -20);
}

TEST(objective_monitor, the_worst_value_of_a_share_of_a_histogram_is_its_lowest) {
  objective rules;
  rules.kind = metric_kind::histogram;
  rules.by = aggregation::share;
  rules.threshold = 0.5;
  rules.window = 1h;
  rules.target = 0.9999;
  objective_monitor monitor(rules);
  monitor.add_sample(metric_sample{.bounds = {0.5}, .cumulative = {0, 0}}, time_point{1s});
  monitor.add_sample(metric_sample{.bounds = {0.5}, .cumulative = {1, 4}}, time_point{2s});
  monitor.add_sample(metric_sample{.bounds = {0.5}, .cumulative = {5, 8}}, time_point{12s});
  monitor.add_sample(metric_sample{.bounds = {0.5}, .cumulative = {5, 8}}, time_point{22s});
  EXPECT_EQ(monitor.status().violations.at(0).worst, 0.25);
  EXPECT_EQ(monitor.status().history.at(0).worst, 0.25);
}

TEST(objective_monitor, a_day_of_heavy_traffic_is_counted_exactly_and_leaves_its_window) {
  objective rules;
  rules.kind = metric_kind::counter;
  rules.by = aggregation::share;
  rules.target = 0.5;
  objective_monitor monitor(rules);
  // Each hour has more events than fit into 32 bits.
  constexpr std::uint64_t good = 3'000'000'001;
  constexpr std::uint64_t bad = 1'000'000'001;
  for (std::uint64_t sample = 0; sample <= 300; ++sample) {
    const metric_sample totals{.value = static_cast<double>(sample * good),
                               .of = static_cast<double>(sample * (good + bad))};
    monitor.add_sample(totals, time_point{10min * static_cast<int>(sample)});
  }
  const auto status = monitor.status();
  EXPECT_EQ(status.covered, 24h);
  EXPECT_EQ(status.good, 144 * good);
  EXPECT_EQ(status.bad, 144 * bad);
  EXPECT_NEAR(status.budget_spent, 0.5, 1e-6);
  EXPECT_NEAR(status.ticket_long, 0.5, 1e-6);
  EXPECT_EQ(status.history.size(), 144U);
}

}  // namespace
}  // namespace troupe::sla
