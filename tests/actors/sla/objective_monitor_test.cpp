#include "actors/sla/objective_monitor.hpp"

#include <gtest/gtest.h>

#include <array>
#include <cmath>
#include <limits>
#include <random>
#include <sstream>

namespace troupe::sla {
namespace {

using namespace std::chrono_literals;

constexpr time_point start{24h};

objective gauge_at_most(double threshold, duration window = 10min, double target = 0.9) {
  objective objective;
  objective.name = "memory";
  objective.metric = metric_selector{"m", {}};
  objective.threshold = threshold;
  objective.window = window;
  objective.target = target;
  objective.page_factor = 9;
  objective.ticket_factor = 5;
  return objective;
}

/// Sends one sample per second, on a clock that the test can change.
struct monitor_driver {
  explicit monitor_driver(const objective& objective) : monitor(objective) {}

  void run(duration time, double value) {
    for (const auto end = now + time; now < end; now += 1s) {
      monitor.add_sample(metric_sample{.value = value, .of = 0, .bounds = {}, .cumulative = {}},
                         now);
    }
  }
  void run_without(duration time) {
    for (const auto end = now + time; now < end; now += 1s) monitor.add_sample({}, now);
  }

  objective_monitor monitor;
  time_point now = start;
};

TEST(objective_monitor, is_ok_while_every_slice_is_good) {
  monitor_driver driver(gauge_at_most(5));
  driver.run(11min, 5);
  const auto status = driver.monitor.status();
  EXPECT_EQ(status.state, objective_state::ok);
  EXPECT_EQ(status.good, 60U);
  EXPECT_EQ(status.bad, 0U);
  EXPECT_EQ(status.covered, 10min);
  EXPECT_EQ(status.value, 5);
  EXPECT_EQ(status.compliance(), 1);
  EXPECT_TRUE(status.violations.empty());
}

TEST(objective_monitor, bad_events_count_at_once_and_not_again_when_their_slice_ends) {
  auto definition = gauge_at_most(0);
  definition.kind = metric_kind::counter;
  definition.by = aggregation::share;
  objective_monitor monitor(definition);
  const auto add = [&](double good, double all, duration time) {
    return monitor.add_sample(
        metric_sample{.value = good, .of = all, .bounds = {}, .cumulative = {}}, start + time);
  };
  EXPECT_FALSE(add(0, 0, 0s));
  EXPECT_FALSE(add(1, 1, 1s));
  EXPECT_TRUE(add(1, 101, 2s));
  EXPECT_EQ(monitor.status().bad, 100U);
  EXPECT_EQ(monitor.state(), objective_state::at_risk);
  add(3, 103, 3s);
  add(3, 103, 10s);
  EXPECT_EQ(monitor.status().bad, 100U);
  EXPECT_EQ(monitor.status().good, 3U);
  EXPECT_EQ(monitor.status().covered, 10s);
}

TEST(objective_monitor, is_at_risk_before_it_is_violated) {
  monitor_driver driver(gauge_at_most(5));
  driver.run(10min, 1);
  std::vector<objective_state> states{driver.monitor.state()};
  for (int i = 0; i < 90; ++i) {
    driver.run(1s, 7);
    if (driver.monitor.state() != states.back()) states.push_back(driver.monitor.state());
  }
  EXPECT_EQ(states, (std::vector{objective_state::ok, objective_state::at_risk,
                                 objective_state::violated}));
}

TEST(objective_monitor, a_violation_has_begin_end_and_worst_value) {
  monitor_driver driver(gauge_at_most(5));
  driver.run(10min, 1);
  driver.run(30s, 7);
  driver.run(10s, 42);
  driver.run(60s, 7);  // more than the 6 bad slices that 10 minutes allow
  const auto during = driver.monitor.status();
  ASSERT_EQ(during.state, objective_state::violated);
  ASSERT_EQ(during.violations.size(), 1U);
  EXPECT_FALSE(during.violations[0].end);
  EXPECT_EQ(during.violations[0].worst, 42);
  EXPECT_EQ(during.violations[0].begin, start + 10min + 70s);  // the end of the seventh bad slice
  driver.run(15min, 1);
  const auto after = driver.monitor.status();
  EXPECT_EQ(after.state, objective_state::ok);
  ASSERT_TRUE(after.violations[0].end);
  // There were ten bad slices. The fourth one leaves the window ten minutes after its end.
  EXPECT_EQ(*after.violations[0].end, start + 20min + 40s);
  EXPECT_EQ(after.violations_total, 1U);
}

TEST(objective_monitor, keeps_the_newest_violations_and_counts_all) {
  monitor_driver driver(gauge_at_most(5, 1min, 0.5));
  for (int i = 0; i < 40; ++i) {
    driver.run(1min, 9);
    driver.run(2min, 1);
  }
  const auto status = driver.monitor.status();
  EXPECT_EQ(status.violations.size(), violation_history::max_violations);
  EXPECT_EQ(status.violations_total, 40U);
}

TEST(objective_monitor, a_missing_metric_is_silent_after_a_minute) {
  monitor_driver driver(gauge_at_most(5));
  driver.run_without(60s);
  EXPECT_FALSE(driver.monitor.status().silent);
  driver.run_without(1s);
  const auto status = driver.monitor.status();
  EXPECT_TRUE(status.silent);
  EXPECT_EQ(status.missing, 61U);
  EXPECT_EQ(status.state, objective_state::ok);
  EXPECT_FALSE(status.value);
}

TEST(objective_monitor, samples_that_are_not_a_number_are_counted_but_not_used) {
  monitor_driver driver(gauge_at_most(5));
  driver.run(5min, 1);
  driver.run(61s, std::numeric_limits<double>::quiet_NaN());
  const auto status = driver.monitor.status();
  EXPECT_EQ(status.unusable, 61U);
  EXPECT_EQ(status.bad, 0U);
  EXPECT_EQ(status.good, 30U);
  EXPECT_TRUE(status.silent);
}

TEST(objective_monitor, clock_jumps_of_five_minutes_do_not_change_the_state) {
  for (const auto jump : {duration(-300s), duration(300s)}) {
    for (const auto value : {1.0, 9.0}) {
      monitor_driver driver(gauge_at_most(5, 1h));
      driver.run(59min, value);
      const auto before = driver.monitor.state();
      driver.now += jump;
      driver.run(20s, value);
      EXPECT_EQ(driver.monitor.state(), before) << jump.count() << ' ' << value;
      driver.now -= jump;
      driver.run(5min, value);
      EXPECT_EQ(driver.monitor.state(), before) << jump.count() << ' ' << value;
      EXPECT_EQ(value > 5, driver.monitor.status().good == 0);
      EXPECT_FALSE(driver.monitor.status().silent);
    }
  }
}

TEST(objective_monitor, a_clock_jump_does_not_distort_a_rate) {
  auto objective = gauge_at_most(0, 1h, 0.99);
  objective.kind = metric_kind::counter;
  objective.by = aggregation::rate;
  objective.op = comparison::at_least;
  objective.threshold = 0.9;  // the actual rate is one per second
  objective_monitor monitor(objective);
  double total = 0;
  auto now = start;
  for (int i = 0; i < 1'000; ++i) {
    if (i == 300) now += 300s;
    if (i == 600) now -= 300s;
    monitor.add_sample(metric_sample{.value = total++, .of = 0, .bounds = {}, .cumulative = {}},
                       now);
    now += 1s;
  }
  EXPECT_EQ(monitor.status().bad, 0U);
  EXPECT_GT(monitor.status().good, 90U);
}

TEST(objective_monitor, its_history_has_the_same_events_as_the_window) {
  const unsigned seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937_64 random(seed);
  monitor_driver driver(gauge_at_most(5, 24h));
  for (int i = 0; i < 2'000; ++i) {
    driver.monitor.add_sample(
        metric_sample{
            .value = static_cast<double>(random() % 8), .of = 0, .bounds = {}, .cumulative = {}},
        driver.now);
    driver.now += std::chrono::seconds(1 + random() % 40);
  }
  const auto status = driver.monitor.status();
  EXPECT_LE(status.history.size(), objective_monitor::max_stretches);
  std::uint64_t good = 0;
  std::uint64_t bad = 0;
  for (const auto& stretch : status.history) {
    good += stretch.good;
    bad += stretch.bad;
    EXPECT_EQ(stretch.bad > 0, stretch.worst && *stretch.worst > 5);
  }
  EXPECT_EQ(good, status.good);
  EXPECT_EQ(bad, status.bad);
}

TEST(objective_monitor, is_ok_again_exactly_a_minute_after_the_last_risk) {
  auto definition = gauge_at_most(5, 1h, 0.5);
  definition.page_factor = 0.1;  // It fires only while the newest slice is bad.
  monitor_driver driver(definition);
  driver.run(1h, 1);
  driver.run(10s, 9);
  EXPECT_EQ(driver.monitor.state(), objective_state::ok);
  driver.run(60s, 1);
  EXPECT_EQ(driver.monitor.state(), objective_state::at_risk);
  driver.run(1s, 1);
  EXPECT_EQ(driver.monitor.state(), objective_state::ok);
}

TEST(objective_monitor, is_not_at_risk_in_the_first_minute_of_its_clock) {
  monitor_driver driver(gauge_at_most(5));
  driver.now = {};
  driver.run(11s, 1);
  EXPECT_EQ(driver.monitor.state(), objective_state::ok);
}

TEST(objective_monitor, its_status_has_the_burn_rates_and_the_forecast_of_its_budget) {
  auto definition = gauge_at_most(5, 24h, 0.75);
  definition.page_factor = 3;
  definition.ticket_factor = 0.25;
  monitor_driver driver(definition);
  error_budget budget(definition);
  for (int slice = 0; slice < 80; ++slice) {
    const std::uint32_t bad = slice >= 76 || slice < 20 ? 1 : 0;
    driver.run(10s, 9 * bad);
    budget.add({.number = slice, .counts = {1 - bad, bad}, .value = {}}, driver.now);
  }
  driver.run_without(1s);
  const auto status = driver.monitor.status();
  EXPECT_EQ(status.definition, definition);
  EXPECT_EQ(status.time, start + 800s);
  EXPECT_EQ((std::array{status.samples, status.missing, status.unusable}),
            (std::array<std::uint64_t, 3>{800, 1, 0}));
  EXPECT_EQ(status.budget_spent, 24.0 / 2160);
  EXPECT_EQ((burn_reading{status.page_long, status.page_short, status.pages}),
            (burn_reading{16.0 / 12, 4, false}));
  EXPECT_EQ((burn_reading{status.ticket_long, status.ticket_short, status.tickets}),
            (burn_reading{64.0 / 72, 16.0 / 6, true}));
  const auto& expected = budget.forecast();
  ASSERT_TRUE(expected.p10);
  EXPECT_EQ(status.exhaustion_probability, expected.probability);
  EXPECT_EQ((std::array{status.exhausted_p10, status.exhausted_p50, status.exhausted_p90}),
            (std::array{expected.p10, expected.p50, expected.p90}));
}

TEST(objective_monitor, bad_events_weigh_the_same_in_the_forecast_early_and_late_in_their_slice) {
  auto definition = gauge_at_most(0, 24h, 0.945);
  definition.kind = metric_kind::counter;
  definition.by = aggregation::share;
  const auto probability_with_errors_at = [&](duration offset) {
    objective_monitor monitor(definition);
    metric_sample totals;
    for (auto time = 0s; time <= 10min; ++time) {
      totals.of += 100;
      totals.value += time % 20s == offset ? 0 : 100;
      monitor.add_sample(totals, start + time);
    }
    return monitor.status().exhaustion_probability;
  };
  EXPECT_EQ(probability_with_errors_at(1s), probability_with_errors_at(9s));
}

TEST(objective_monitor, its_value_is_that_of_the_newest_slice_that_had_one) {
  auto definition = gauge_at_most(0);
  definition.kind = metric_kind::counter;
  definition.by = aggregation::share;
  objective_monitor monitor(definition);
  EXPECT_FALSE(monitor.status().silent);
  monitor.add_sample(metric_sample{}, start);
  for (const auto time : {1s, 10s, 20s}) {
    EXPECT_TRUE(monitor.add_sample(metric_sample{.value = 3, .of = 4}, start + time));
    EXPECT_EQ(monitor.status().value, 0.75);
  }
}

TEST(objective_monitor, is_no_longer_silent_after_one_usable_sample) {
  monitor_driver driver(gauge_at_most(5));
  driver.run_without(2min);
  driver.run(1s, 1);
  driver.run_without(59s);
  EXPECT_FALSE(driver.monitor.status().silent);
}

TEST(objective_monitor, its_history_joins_slices_from_the_newest_on_if_there_are_more_than_144) {
  const auto history_for = [](duration window) {
    monitor_driver driver(gauge_at_most(5, window));
    for (const double value : {1, 7, 2}) driver.run(10s, value);
    driver.run_without(10s);
    driver.run(11s, 3);
    std::ostringstream text;
    for (const auto& [age, good, bad, worst] : driver.monitor.status().history)
      text << age / 1s << "s:" << good << '/' << bad << ':' << worst.value_or(-1) << ' ';
    return text.str();
  };
  EXPECT_EQ(history_for(1440s), "40s:1/0:1 30s:0/1:7 20s:1/0:2 10s:0/0:-1 0s:1/0:3 ");
  EXPECT_EQ(history_for(1450s), "40s:1/0:1 20s:1/1:7 0s:1/0:3 ");
}

}  // namespace
}  // namespace troupe::sla
