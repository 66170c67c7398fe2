#include <fmt/core.h>
#include <gtest/gtest.h>
#include <troupe/rng.hpp>

#include <algorithm>
#include <set>

#include "actors/apps/detection/base/incident.hpp"
#include "actors/apps/detection/rules/rule_file.hpp"
#include "actors/modules/learning/ranking.hpp"
#include "actors/modules/learning/report.hpp"
#include "tests/support/contains.hpp"

namespace troupe::learning {
namespace {

struct a_project : testing::Test {
  unix_seconds now = 1'709'510'400;  // Monday, 2024-03-04, 00:00
  std::vector<judged_finding> records;
  threshold_table thresholds;

  /// Adds findings, each of its own host unless `item` names one.
  void add(int count, const finding& item, std::optional<verdict> value = {},
           const char* person = "a") {
    for (int index = 0; index < count; ++index) {
      judged_finding record{
          .id = std::to_string(records.size()), .item = item, .created = now, .updated = now};
      if (item.source.empty()) record.item.source = fmt::format("fd00::{}", record.id);
      record.group = group_key(record.item);
      if (value) record.judgements.push_back({person, *value, now});
      records.push_back(record);
    }
  }

  void add_drawn(rng& random) {
    add(1, {.rule = std::to_string(random.below(40)),
            .level = severities.at(random.below(5)),
            .confidence = random.uniform(),
            .source = std::to_string(random.below(3)),
            .count = random.between(1, 4)});
    for (const char* person : {"a", "b", "c"})
      if (random.chance(0.3))
        records.back().judgements.push_back(
            {person, verdicts.at(random.below(4)), now - random.between(0, 20'000'000)});
  }

  [[nodiscard]] tallies sums() const {
    tallies all;
    for (const judged_finding& record : records) add_tallies(all, record);
    return all;
  }
  [[nodiscard]] knowledge learned() const { return {sums(), now}; }
  [[nodiscard]] insights figures(const time_assumptions& assumed = {}) const {
    const auto example = [](const std::string& rule) {
      return finding{.origin = "detection", .help = rule};
    };
    return compute_insights(sums(), learned(), assumed, example, now);
  }
  [[nodiscard]] std::vector<ranked_finding> ranked() const {
    std::vector<candidate> all;
    std::ranges::transform(records, std::back_inserter(all), candidate::of);
    return rank(all, learned(), thresholds, now);
  }
  [[nodiscard]] std::int64_t position_of(std::size_t index) const {
    const std::vector<ranked_finding> all = ranked();
    return std::ranges::find(all, index, &ranked_finding::index) - all.begin();
  }
  [[nodiscard]] std::string reason_of(std::size_t index) const {
    return reason_for(ranked().at(static_cast<std::size_t>(position_of(index))),
                      candidate::of(records[index]), learned());
  }
  [[nodiscard]] std::string everything() const {
    std::string text = insights_text(figures()) + precision_text(learned()) +
                       patterns_text(find_patterns(records, now));
    for (const ranked_finding& each : ranked())
      text += fmt::format("{} {:a}\n", records[each.index].id, each.score);
    return text;
  }
  int step_after(unix_seconds seconds) {
    now += seconds;
    for (const threshold_step& step : next_threshold_steps(learned(), thresholds, now))
      thresholds[step.rule] = {step.to_percent, now};
    return thresholds["r"].percent;
  }
};

TEST(a_repeat, may_move_and_change_its_text_but_not_its_severity) {
  const finding first{.rule = "r", .location = "a.c:1:2", .identity = "x", .last_seen = 5};
  finding second{
      .rule = "r", .summary = "new", .location = "a.c:9", .identity = "x", .last_seen = 6};
  EXPECT_EQ(fingerprint(first), fingerprint(second));
  merge(second, first);
  EXPECT_EQ(second.count, 2);
  EXPECT_EQ(second.location, "a.c:9");
  second.level = severity::critical;
  EXPECT_NE(fingerprint(first), fingerprint(second));
  EXPECT_EQ(group_key(first), group_key(second));
  EXPECT_EQ(group_key({.summary = "took 1.5 s"}), group_key({.summary = "took 20 s"}));
}

TEST(a_repeat, has_the_same_summary_unless_it_has_a_line) {
  EXPECT_NE(fingerprint({.summary = "CVE-1", .location = "a"}),
            fingerprint({.summary = "CVE-2", .location = "a"}));
  EXPECT_EQ(fingerprint({.summary = "1 s", .location = "a:1"}),
            fingerprint({.summary = "2 s", .location = "a:1"}));
}

TEST(a_long_name, is_cut_between_characters) {
  finding item{.rule = std::string(max_name_bytes - 1, 'a') + "ä"};
  normalize(item);
  EXPECT_EQ(item.rule, std::string(max_name_bytes - 1, 'a'));
}

TEST_F(a_project, has_wilsons_interval_by_rule_category_and_severity) {
  add(8, {.rule = "r", .category = "c"}, verdict::right);
  add(1, {.rule = "r", .category = "c"}, verdict::wrong);
  add(1, {.rule = "r", .category = "c"}, verdict::not_worth_it);
  add(5, {.rule = "r", .category = "c"}, verdict::duplicate);
  records[0].judgements.push_back({"b", verdict::right, now});  // It is still one finding.
  for (const precision counts : {learned().of_rule("r"), learned().by_category().at("c"),
                                 learned().by_severity().at("medium")}) {
    EXPECT_NEAR(counts.low(), 0.4902, 1e-3);
    EXPECT_NEAR(counts.high(), 0.9433, 1e-3);
  }
}

TEST_F(a_project, halves_feedback_in_ninety_days_across_eras) {
  double expected = 0;
  for (int quarter = 0; quarter < 40; ++quarter) {
    add(1, {.rule = "r"}, verdict::wrong);
    now += 90 * day_in_seconds;
    expected = (expected + 1) / 2;
    EXPECT_NEAR(learned().of_rule("r").rejected, expected, 1e-3);
  }
}

TEST_F(a_project, calibrates_each_range_of_stated_confidence) {
  EXPECT_DOUBLE_EQ(learned().confidence_of({.rule = "r", .confidence = 0.95}), 0.95);
  add(60, {.rule = "r", .confidence = 1}, verdict::right);
  add(40, {.rule = "r", .confidence = 0.9}, verdict::wrong);
  add(100, {.rule = "r", .confidence = 0.6}, verdict::wrong);
  EXPECT_NEAR(learned().confidence_of({.rule = "r", .confidence = 0.95}), 0.6, 0.02);
  EXPECT_NEAR(learned().confidence_of({.rule = "r", .confidence = 0.65}), 0, 0.02);
}

TEST_F(a_project, gets_the_same_figures_from_any_order_of_arrival) {
  const int seed = testing::UnitTest::GetInstance()->random_seed();
  SCOPED_TRACE(fmt::format("--gtest_random_seed={}", seed));
  rng random(static_cast<std::uint64_t>(seed));
  for (int count = 0; count < 600; ++count) add_drawn(random);
  const std::string expected = everything();
  std::vector<std::pair<judged_finding*, judgement>> arrivals;
  std::shuffle(records.begin(), records.end(), random);
  for (judged_finding& record : records)
    for (const judgement& each : std::exchange(record.judgements, {}))
      arrivals.emplace_back(&record, each);
  std::shuffle(arrivals.begin(), arrivals.end(), random);
  tallies kept = sums();
  for (const auto& [record, each] : arrivals) {
    add_tallies(kept, *record, -1);
    record->judgements.push_back(each);
    add_tallies(kept, *record);
  }
  EXPECT_TRUE(kept == sums());
  EXPECT_EQ(everything(), expected);
}

TEST_F(a_project, ranks_each_finding_once_with_scores_that_never_rise) {
  rng random(1);
  while (records.size() < 150) {
    const std::vector<ranked_finding> all = ranked();
    std::set<std::size_t> indices;
    for (const ranked_finding& each : all) indices.insert(each.index);
    ASSERT_TRUE(all.size() == records.size() && indices.size() == records.size());
    ASSERT_TRUE(std::ranges::is_sorted(all, std::greater(), &ranked_finding::score));
    add_drawn(random);
  }
}

TEST_F(a_project, ranks_by_severity_until_feedback_says_otherwise) {
  add(1, {.rule = "good"});
  add(1, {.rule = "noisy", .level = severity::high});
  EXPECT_EQ(position_of(1), 0);
  add(3, {.rule = "noisy", .level = severity::high}, verdict::wrong);
  EXPECT_EQ(position_of(1), 1);
  EXPECT_EQ(reason_of(1), "high severity; 20 % likely right; 0 of 3 accepted in its rule; new");
}

TEST_F(a_project, prefers_what_is_new_and_what_differs) {
  add(1, {.rule = "old"});
  now += 30 * day_in_seconds;
  add(5, {.rule = "r", .source = "10.0.0.1"});
  EXPECT_EQ(position_of(0), 1);
  EXPECT_PRED2(contains, reason_of(5), "behind 4 of its near repeats");
}

TEST_F(a_project, lets_no_single_person_bury_a_critical_kind) {
  const finding grave{.rule = "r", .level = severity::critical};
  add(1, grave);
  add(50, {.rule = "other", .level = severity::critical}, verdict::right);
  add(500, grave, verdict::wrong);
  EXPECT_EQ(step_after(0), 5);
  EXPECT_EQ(position_of(0), 1);
  EXPECT_TRUE(std::ranges::all_of(find_patterns(records, now), &pattern::is_accepted));
  add(11, grave, verdict::wrong, "b");
  EXPECT_FALSE(learned().is_refuted("r"));
  add(1, grave, verdict::wrong, "c");
  EXPECT_PRED2(contains, reason_of(0), "several people reject its kind");
}

TEST_F(a_project, moves_a_critical_rule_down_only_once_two_people_reject_it) {
  for (int rule = 0; rule < 26; ++rule)
    add(1, {.rule = std::to_string(rule), .level = severity::critical});
  add(9, {.rule = "0"}, verdict::wrong);
  add(9, {.rule = "0", .level = severity::critical}, verdict::wrong);
  EXPECT_EQ(position_of(0), 0);
  add(1, {.rule = "0", .level = severity::critical}, verdict::wrong, "b");
  EXPECT_EQ(position_of(0), 25);
}

TEST_F(a_project, counts_findings_in_the_weeks_of_their_dates_and_others_when_stored) {
  const unix_seconds week = 7 * day_in_seconds;
  add(1, {.rule = "r", .first_seen = now - 11 * week, .last_seen = now - week, .count = 2});
  add(1, {.rule = "r", .first_seen = now - 11 * week - 1});
  add(1, {.rule = "r", .first_seen = now + week});
  EXPECT_EQ(figures().weeks[0].counts.findings, 1);
  EXPECT_EQ(figures().weeks[10].counts.repeats, 1);
  EXPECT_EQ(figures().weeks[11].counts.findings, 2);
  EXPECT_EQ(figures().recurring.at(0).weeks, 3);
}

TEST_F(a_project, shows_uncertain_findings_but_not_instead_of_critical_ones) {
  add(1, {.rule = "unknown", .level = severity::info});
  add(1, {.rule = "r"});
  add(100, {.rule = "r"}, verdict::wrong);
  add(100, {.rule = "loud", .level = severity::high});
  step_after(0);
  EXPECT_EQ(position_of(0), 9);
  EXPECT_EQ(position_of(1), 19);
  EXPECT_PRED2(contains, reason_of(1), "needs more feedback; held back");
  add(20, {.rule = "loud", .level = severity::critical});
  EXPECT_EQ(position_of(0), 20);
  add(1, {.rule = "loud", .level = severity::critical});
  EXPECT_EQ(position_of(0), 9) << "they overflow the page anyway";
}

TEST_F(a_project, moves_a_threshold_one_step_a_week_and_back) {
  add(100, {.rule = "r"}, verdict::wrong);
  EXPECT_EQ(step_after(0), 5);
  EXPECT_EQ(step_after(7 * day_in_seconds - 1), 5);
  EXPECT_EQ(step_after(1), 10);
  records.clear();
  EXPECT_EQ(step_after(70 * day_in_seconds), 5);
}

TEST_F(a_project, is_offered_a_silence_with_what_it_would_have_hidden) {
  const finding scan{.origin = "detection", .rule = "r", .category = "scan", .source = "10.0.0.1"};
  add(1, scan, verdict::right);
  add(2, scan);
  add(5, scan, verdict::wrong);
  EXPECT_TRUE(find_patterns(records, now).empty());
  add(7, scan, verdict::wrong);
  const std::vector<pattern> patterns = find_patterns(records, now);
  ASSERT_EQ(patterns.size(), 1U);
  EXPECT_EQ(patterns[0].offer, "kind=scan source=10.0.0.1");
  EXPECT_TRUE(detection::silence::parse(patterns[0].offer));
  EXPECT_PRED2(contains, patterns_text(patterns),
               "hidden 15 findings (15 with repeats): 1 accepted, 12 rejected; such as 0, 1, 2");
  EXPECT_TRUE(find_patterns(records, now + 365 * day_in_seconds).empty());
}

TEST_F(a_project, is_offered_a_rule_that_detection_reads) {
  add(3, {.origin = "detection", .category = "malware", .target = "2001:db8::"}, verdict::right);
  const auto rules = detection::parse_rules(fmt::format("version: 1\nshipped: false\nrules:\n{}",
                                                        find_patterns(records, now).at(0).offer));
  ASSERT_TRUE(rules) << rules.error().text;
  EXPECT_EQ((*rules)->rules.at(0).reason.kind, detection::threat::beacon);
}

TEST_F(a_project, puts_nothing_but_an_address_into_an_offer) {
  add(1, {.origin = "suricata", .rule = "1:7", .source = "10.0.0.1", .count = 3}, verdict::wrong);
  EXPECT_EQ(find_patterns(records, now).at(0).offer,
            "suppress gen_id 1, sig_id 7, track by_src, ip 10.0.0.1");
  records[0].item.source = "0.0.0.0/0";
  EXPECT_EQ(find_patterns(records, now).at(0).offer, "");
}

TEST_F(a_project, has_no_figure_for_a_week_without_data) {
  add(1, {.rule = "r"}, verdict::right);
  records[0].judgements[0].time += 3600;
  now += 84 * day_in_seconds - 1;
  EXPECT_EQ(figures().weeks.at(0).acceptance, 1.0);
  EXPECT_NEAR(figures().total.median_seconds_to_judge.value(), 3600, 360);
  EXPECT_FALSE(figures().weeks.at(1).acceptance);
  EXPECT_EQ(figures().acceptance_trend, "unknown");
  ++now;
  EXPECT_TRUE(figures().total.counts == tally{});
}

TEST_F(a_project, sees_trends_and_recurring_problems) {
  for (int week = 0; week < 12; ++week) {
    add(10, {.rule = "r"}, week < 6 ? verdict::wrong : verdict::right);
    now += 7 * day_in_seconds;
  }
  --now;
  add(1, {.rule = "once"});
  EXPECT_EQ(figures().acceptance_trend, "rising");
  EXPECT_EQ(figures().findings_trend, "steady");
  ASSERT_EQ(figures().recurring.size(), 1U);
  EXPECT_EQ(figures().recurring[0].weeks, 12);
}

TEST_F(a_project, computes_time_and_paths_from_its_assumptions) {
  add(10, {.rule = "noisy"}, verdict::wrong);
  add(4, {.rule = "noisy", .count = 1000});
  add(2, {.rule = "real"}, verdict::right);
  EXPECT_EQ(figures().minutes_saved, 50 * 0.5 + 4 * 5);
  EXPECT_EQ(figures({.minutes_per_finding = 1, .max_repeats = 0}).minutes_saved, 4);
  EXPECT_EQ(figures().paths.at(0).cost_minutes, 2 * (5 + 30));
  EXPECT_EQ(figures({.minutes_per_fix = 0}).paths.at(0).reading,
            (std::vector<std::string>{"noisy", "troupe help detection: Silence an alert"}));
}

}  // namespace
}  // namespace troupe::learning
