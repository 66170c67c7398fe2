#include <gtest/gtest.h>
#include <troupe/rng.hpp>

#include <cmath>
#include <functional>
#include <numbers>

#include "actors/modules/anomalies/detector.hpp"
#include "actors/modules/anomalies/feed_reader.hpp"
#include "actors/modules/anomalies/series_monitor.hpp"

namespace troupe::anomalies {
namespace {

class a_series_monitor : public testing::Test {
 protected:
  double noise() { return random_.uniform() + random_.uniform() + random_.uniform() - 1.5; }
  double wave(double period) {
    return 100 + 50 * std::sin(2 * std::numbers::pi * time_ / period) + 2 * noise();
  }
  verdict push(double value) { return monitor_.push(moment_at(time_ += step_), value); }
  std::vector<anomaly> feed(int points, const std::function<double()>& value) {
    std::vector<anomaly> alarms;
    for (int i = 0; i < points; ++i)
      if (const verdict outcome = push(value()); outcome.alarm) alarms.push_back(*outcome.alarm);
    return alarms;
  }
  std::vector<anomaly> feed_level(int points, double level) {
    return feed(points, [&] { return level + noise(); });
  }

  series_monitor monitor_{"load"};
  rng random_{1};
  double time_ = 0;
  double step_ = 300;
};

TEST_F(a_series_monitor, says_what_it_saw_what_it_expected_and_who_agrees) {
  feed_level(3000, 100);
  const anomaly found = push(200).alarm.value();
  EXPECT_EQ(found.value, 200);
  EXPECT_NEAR(found.range.low, 98.5, 0.5);
  EXPECT_NEAR(found.range.high, 101.5, 0.5);
  EXPECT_EQ(found.since, moment_at(time_));
  EXPECT_EQ(found.level, severity::critical);
  EXPECT_NEAR(found.confidence, 0.87, 0.01);
  EXPECT_EQ(found.members,
            (std::vector{member::adaptive_threshold, member::season, member::quartile_fence}));
  EXPECT_TRUE(describe(found).starts_with("load is 200, above the expected 98."));
}

TEST_F(a_series_monitor, raises_its_first_alarm_at_point_101) {
  feed_level(99, 100);
  EXPECT_FALSE(push(200).range);
  EXPECT_TRUE(push(200).alarm);
}

TEST_F(a_series_monitor, suppresses_repeats_unless_they_are_much_worse) {
  feed_level(3000, 100);
  EXPECT_EQ(feed_level(20, 110).size(), 1);
  EXPECT_TRUE(push(1000).alarm);
  feed_level(600, 100);
  EXPECT_TRUE(push(120).alarm);
}

TEST_F(a_series_monitor, alarms_again_after_32_calm_points_or_after_4_hours_of_at_least_4) {
  for (const auto& [step, quiet] : {std::pair(300, 32), {1800, 8}, {86'400, 4}}) {
    for (const int calm : {quiet - 1, quiet}) {
      // The harmless direction keeps the points between the spikes calm.
      monitor_ = series_monitor("load", {.relevant = {relevance::direction::up, 20}});
      step_ = step;
      feed_level(3000, 100);
      EXPECT_TRUE(push(200).alarm);
      feed_level(calm, 100);
      EXPECT_EQ(push(200).alarm.has_value(), calm == quiet) << step << " s, " << calm;
    }
  }
}

TEST_F(a_series_monitor, forgets_the_incidents_of_a_feed_by_the_minute_within_five_days) {
  step_ = 60;
  feed_level(14 * 1440, 100);
  for (int incident = 0; incident < 4; ++incident) {
    feed_level(5, 200);
    feed_level(1440, 100);
  }
  feed_level(4 * 1440, 100);
  EXPECT_FALSE(feed_level(5, 120).empty());
}

TEST_F(a_series_monitor, lets_members_abstain_until_they_have_learned_when_the_vote_changes) {
  feed_level(7000, 100);
  monitor_ = *series_monitor::load("load", {.rule = vote::consensus}, monitor_.save());
  EXPECT_TRUE(feed_level(200, 100).empty());
  EXPECT_EQ(push(130).alarm.value().members.size(), 4);
  feed_level(7000, 100);
  EXPECT_EQ(push(130).alarm.value().members.size(), member_count);
}

TEST(a_fence_set, shortens_blocks_that_were_learned_under_a_higher_limit) {
  fence_set fences;
  for (int point = 0; point < 30'000; ++point) fences.learn(point, {}, 1024);
  EXPECT_EQ(fences.block_points(), 1024);
  for (int point = 0; point < 3000; ++point) fences.learn(point, {}, 128);
  EXPECT_EQ(fences.block_points(), 256);
}

TEST_F(a_series_monitor, finds_a_clear_spike_with_each_vote_and_mode) {
  for (const vote rule : all_votes) {
    for (const mode voters : all_modes) {
      SCOPED_TRACE(testing::Message() << to_string(rule) << ", " << to_string(voters));
      monitor_ = series_monitor("load", {.rule = rule, .voters = voters});
      feed_level(1000, 100);
      EXPECT_LE(feed_level(2000, 100).size(), 2);
      EXPECT_GE(push(130).score, alarm_score);
    }
  }
}

TEST(a_ballot, lets_one_statistic_decide_only_if_vote_and_mode_allow_it) {
  observation seen;
  seen.findings[signals::z_score] = {.evidence = 9, .support = 9};
  for (const vote rule : all_votes) {
    for (const mode voters : all_modes) {
      EXPECT_EQ(ballot().count(seen, {.rule = rule, .voters = voters}) >= 1,
                rule == vote::weighted && (voters == mode::statistics || voters == mode::either));
    }
  }
}

TEST_F(a_series_monitor, sees_a_usual_value_at_the_wrong_time_of_day) {
  feed(14 * 288 + 72, [&] { return wave(day_seconds); });
  EXPECT_EQ(push(100).alarm.value().kind, symptom::below);
}

TEST_F(a_series_monitor, expects_the_weekend) {
  const auto visitors = [&] {
    return (std::fmod(time_ / day_seconds, 7) < 5 ? 100 : 20) + noise();
  };
  feed(33 * 288 + 144, visitors);
  EXPECT_NEAR(push(20).range.value().expected, 20, 3);
}

TEST_F(a_series_monitor, finds_other_periods_in_the_data) {
  for (const double period : {37 * step_, 420 * step_}) {
    monitor_ = series_monitor("load");
    feed(8000, [&] { return wave(period); });
    EXPECT_NEAR(monitor_.period().value().count(), period, period / 50);
  }
}

TEST_F(a_series_monitor, stays_calm_on_a_flat_line_but_not_when_a_series_gets_stuck) {
  EXPECT_TRUE(feed(8000, [] { return 0.1; }).empty());
  monitor_ = series_monitor("load");
  feed_level(3000, 100);
  EXPECT_EQ(feed(20, [] { return 100.25; }).at(0).kind, symptom::stuck);
}

TEST_F(a_series_monitor, tells_a_burst_from_the_single_events_of_a_series_that_is_mostly_zero) {
  const auto errors = [&] { return random_.chance(0.02) ? 1 : 0; };
  feed(2000, errors);
  EXPECT_LE(feed(4000, errors).size(), 1);
  EXPECT_TRUE(push(15).alarm);
}

TEST_F(a_series_monitor, watches_the_rate_of_a_counter_over_resets_gaps_and_uneven_steps) {
  monitor_ = series_monitor("requests", {.kind = series_kind::automatic});
  double total = 0;
  const auto counter = [&] {
    step_ = random_.chance(0.01) ? 9000 : random_.between(250, 350);
    return total = random_.chance(0.003) ? 0 : total + step_ * (10 + noise());
  };
  feed(1000, counter);
  for (const anomaly& found : feed(2000, counter)) {
    EXPECT_EQ(found.level, severity::low) << describe(found);
    EXPECT_NEAR(found.value, 10, 1.5);
  }
  EXPECT_TRUE(monitor_.is_counter());
  step_ = 300;
  EXPECT_EQ(push(total).alarm.value().value, 0);
}

TEST(a_feed_reader,
     skips_what_is_not_finite_and_follows_a_clock_that_was_set_back_after_16_points) {
  feed_reader feed(series_kind::gauge);
  EXPECT_TRUE(feed.read(1000, 1));
  EXPECT_TRUE(feed.read(1000, 2));
  EXPECT_FALSE(feed.read(1001, NAN) || feed.read(1001, -INFINITY) || feed.read(NAN, 1));
  for (int time = 1; time <= 17; ++time) EXPECT_EQ(feed.read(time, 1).has_value(), time == 17);
}

TEST_F(a_series_monitor, sees_a_slow_leak_and_an_outage_in_a_fast_feed) {
  step_ = 10;
  feed_level(3 * 8640, 100);
  double leaked = 0;
  const std::vector<anomaly> alarms =
      feed(2 * 8640, [&] { return 100 + noise() + (leaked += 0.5 / 8640); });
  EXPECT_GT(std::ranges::count(alarms, seconds(300), &anomaly::resolution), 0);
  EXPECT_EQ(push(0).alarm.value().resolution, seconds(0));
}

TEST_F(a_series_monitor, remembers_the_last_weekend_in_a_fast_feed) {
  step_ = 25;
  constexpr int day = 86'400 / 25;
  const auto load = [&] {
    return wave(86'400) * (std::fmod(time_, 7 * 86'400) < 5 * 86'400 ? 1 : 1.6);
  };
  feed(21 * day, load);
  for (const anomaly& found : feed(7 * day, load))
    EXPECT_EQ(found.level, severity::low) << describe(found);
}

TEST_F(a_series_monitor, does_not_let_a_harmless_departure_hide_a_harmful_one) {
  monitor_ = series_monitor("latency", {.relevant = {relevance::direction::up, 0, 1.5}});
  feed_level(3000, 100);
  EXPECT_FALSE(push(0).alarm || push(140).alarm);
  EXPECT_TRUE(push(160).alarm);
}

TEST_F(a_series_monitor, goes_on_after_a_restart_as_it_would_have_without) {
  step_ = 10;
  feed(5000, [&] { return wave(400); });
  series_monitor restored = *series_monitor::load("load", {}, monitor_.save());
  for (int i = 0; i < 3000; ++i) {
    const double value = wave(400) * (i % 700 == 0 ? 3 : 1);
    const double score = push(value).score;
    ASSERT_EQ(restored.push(moment_at(time_), value).score, score) << i;
  }
  EXPECT_EQ(restored.save(), monitor_.save());
}

TEST_F(a_series_monitor, saves_the_layout_of_version_1_which_released_nodes_read) {
  feed_level(200, 100);
  const std::string bytes = monitor_.save();
  EXPECT_EQ(bytes.substr(0, 8), std::string("TRAS\1\0\0\0", 8));
  EXPECT_EQ(bytes.size(), 15'189);
}

TEST_F(a_series_monitor, rejects_a_state_that_is_damaged_or_of_another_kind) {
  std::string bytes = monitor_.save();
  EXPECT_FALSE(series_monitor::load("load", {.kind = series_kind::counter}, bytes));
  EXPECT_FALSE(series_monitor::load("load", {}, bytes.substr(0, 9)));
  ++bytes[500];
  EXPECT_FALSE(series_monitor::load("load", {}, bytes));
}

TEST_F(a_series_monitor, gives_scores_from_0_to_1_for_wild_values_and_times) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    random_ = rng(seed);
    monitor_ = series_monitor("load", {.kind = all_series_kinds.at(seed % 3)});
    for (int i = 0; i < 2000; ++i) {
      if (random_.chance(0.02)) step_ = (noise() + 0.5) * std::pow(10, random_.between(-8, 8));
      const verdict outcome = push(noise() * std::pow(10, random_.between(-40, 20)));
      ASSERT_TRUE(outcome.score >= 0 && outcome.score <= 1) << "seed " << seed;
      ASSERT_EQ(outcome.score >= alarm_score, outcome.alarm.has_value()) << "seed " << seed;
    }
  }
}

}  // namespace
}  // namespace troupe::anomalies
