#include <gtest/gtest.h>
#include <troupe/rng.hpp>

#include <algorithm>
#include <cmath>

#include "actors/modules/anomalies/escalation.hpp"
#include "actors/modules/anomalies/relation_monitor.hpp"
#include "actors/modules/anomalies/replay.hpp"
#include "actors/modules/anomalies/table_scores.hpp"

namespace troupe::anomalies {
namespace {

anomaly spike_of(const std::string& series, double time, severity level = severity::critical) {
  return {.series = series,
          .time = moment_at(time),
          .since = moment_at(time),
          .value = 9,
          .range = {0, 1, 2},
          .level = level};
}

TEST(a_correlator, joins_what_begins_within_its_window_and_puts_the_earliest_first) {
  correlator groups({});
  groups.add(spike_of("latency", 1000));
  EXPECT_EQ(groups.add(spike_of("queue", 990)).anomalies.front().series, "queue");
  EXPECT_EQ(groups.add(spike_of("errors", 1120)).id, 1);
  EXPECT_EQ(groups.add(spike_of("memory", 1241)).id, 2);
}

TEST(a_correlator, closes_an_incident_after_the_quiet_time_with_its_highest_severity) {
  correlator groups({});
  groups.add(spike_of("latency", 0, severity::low));
  groups.add(spike_of("latency", 10, severity::high));
  groups.extend("latency", moment_at(100));
  EXPECT_TRUE(groups.advance(moment_at(399)).empty());
  EXPECT_EQ(groups.advance(moment_at(400)).at(0).anomalies.at(0).level, severity::high);
}

TEST(an_escalation, is_low_at_the_first_point_high_at_the_second_and_critical_at_the_sixth) {
  escalation severities(relevance{});
  std::map<int, severity> reports;
  for (int point = 1; point <= 361; ++point) {
    const auto raised = point == 1 ? std::optional(spike_of("latency", 1)) : std::nullopt;
    if (const auto report = severities.push(moment_at(point), 9, raised))
      reports[point] = report->level;
    ASSERT_EQ(severities.is_active(), point <= 360);
  }
  EXPECT_EQ(reports, (std::map<int, severity>{
                         {1, severity::low}, {2, severity::high}, {6, severity::critical}}));
}

TEST(an_escalation, outlasts_a_pause_of_31_points_but_not_of_32) {
  for (const int pause : {31, 32}) {
    escalation severities(relevance{});
    bool has_risen = severities.push({}, 9, spike_of("crashes", 0)).value().level > severity::low;
    for (int point = 0; point <= pause; ++point)
      has_risen |= severities.push({}, point < pause ? 2 : 9, {}).has_value();
    EXPECT_FALSE(has_risen);
    EXPECT_EQ(severities.push({}, 9, {}).has_value(), pause == 31);
  }
}

/// From row 1500 on the orders no longer follow the visits, though each series looks as before.
recording visits_and_orders(std::size_t rows) {
  recording out{.series = {{"visits"}, {"orders"}}};
  rng random(3);
  for (std::size_t row = 0; row < rows; ++row) {
    const double visits = 100 + 100 * random.uniform();
    out.seconds.push_back(60 * static_cast<double>(row));
    out.series[0].points.push_back({row, visits});
    out.series[1].points.push_back({row, (row < 1500 ? visits : 300 - visits) + random.uniform()});
  }
  return out;
}

TEST(a_replay, reports_a_relation_that_breaks_once) {
  const replay_result found = replay(visits_and_orders(1700), {});
  EXPECT_EQ(found.incidents.back().anomalies.at(0).kind, symptom::broken_relation);
  EXPECT_NEAR(found.incidents.back().since.time_since_epoch().count(), 1500 * 60, 300);
  EXPECT_EQ(std::count_if(found.scores.begin() + 1500, found.scores.end(),
                          [](double score) { return score >= alarm_score; }),
            1);
}

TEST(a_replay, gives_a_prefix_the_scores_that_it_has_in_the_whole) {
  const std::vector<double> whole = replay(visits_and_orders(1700), {}).scores;
  for (std::size_t rows = 1; rows < whole.size(); rows += 79)
    EXPECT_TRUE(std::ranges::equal(replay(visits_and_orders(rows), {}).scores,
                                   std::span(whole).first(rows)))
        << rows;
}

TEST(a_relation_monitor, is_restored_only_for_the_same_series) {
  relation_monitor relations({"a", "b"});
  EXPECT_TRUE(relations.push({}, std::array{1.0, 2.0}).empty());
  EXPECT_EQ(relation_monitor::load({"a", "b"}, relations.save())->save(), relations.save());
  EXPECT_EQ(relation_monitor::load({"a", "c"}, relations.save())->save(),
            relation_monitor({"a", "c"}).save());
  EXPECT_FALSE(relation_monitor::load({"a", "b"}, relations.save() + "x"));
}

TEST(table_scores, mark_an_extreme_value_and_an_odd_combination_but_no_missing_cell) {
  std::vector<std::vector<double>> columns(4);
  rng random(4);
  for (int row = 0; row < 500; ++row) {
    columns[0].push_back(random.uniform());
    columns[1].push_back(1e6 * (columns[0].back() + 0.05 * random.uniform()));
    columns[2].push_back(row == 30 ? NAN : random.uniform());
    columns[3].push_back(0.1);
  }
  columns[2][10] = 5;
  columns[0][20] = 0.1;
  columns[1][20] = 9e5;
  const std::vector<row_score> scores = score_rows(columns);
  for (std::size_t row = 0; row < scores.size(); ++row)
    EXPECT_EQ(scores[row].score >= alarm_score, row == 10 || row == 20) << row;
  EXPECT_EQ(scores[10].column, 2);
}

TEST(table_scores, mark_nothing_in_noise_that_has_many_columns_for_its_rows) {
  rng random(5);
  for (int table = 0; table < 5; ++table) {
    std::vector<std::vector<double>> columns(50, std::vector<double>(100));
    for (std::vector<double>& column : columns)
      std::ranges::generate(column, [&] { return random.uniform() + random.uniform(); });
    EXPECT_LT(std::ranges::max(score_rows(columns), {}, &row_score::score).score, alarm_score);
  }
}

TEST(table_scores, mark_nothing_among_equal_rows) {
  for (const std::size_t rows : {1U, 3U, 50U})
    EXPECT_LT(score_rows({std::vector<double>(rows, 0.1)}).at(rows - 1).score, alarm_score);
}

}  // namespace
}  // namespace troupe::anomalies
