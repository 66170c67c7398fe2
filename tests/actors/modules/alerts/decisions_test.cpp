#include <troupe/rng.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "actors/modules/alerts/ledger.hpp"
#include "actors/modules/alerts/metric_window.hpp"
#include "actors/modules/alerts/retry_policy.hpp"
#include "actors/modules/alerts/rule_state.hpp"

namespace troupe::alerts {
namespace {

using namespace std::chrono_literals;

class timed_rule : public testing::Test {
 protected:
  std::string step(duration time, bool holds_now) {
    state_.update(rule_, time_point(time),
                  holds_now ? finding_map{{label_map(), "high"}} : finding_map());
    const std::vector<alert> all = state_.alerts(rule_);
    if (all.empty()) return "none";
    return all[0].is_firing ? "firing" : "pending";
  }

  rule rule_{.name = "backlog", .pending_for = 10s, .keep_firing = 5s};
  rule_state state_;
};

TEST_F(timed_rule, fires_after_its_duration_and_ends_after_keep_firing) {
  EXPECT_EQ(step(0s, true), "pending");
  EXPECT_EQ(step(9999ms, true), "pending");
  EXPECT_EQ(step(10s, true), "firing");
  EXPECT_EQ(step(14999ms, false), "firing");
  EXPECT_EQ(step(15s, false), "none");
}

TEST_F(timed_rule, a_flapping_value_fires_never_or_once) {
  for (int i = 0; i < 100; ++i) EXPECT_NE(step(i * 1s, i % 2 == 0), "firing");
  rule_.pending_for = 0s;
  for (int i = 100; i < 200; ++i) EXPECT_EQ(step(i * 1s, i % 2 == 0), "firing");
}

TEST(alert_window, counts_from_zero_after_a_reset_and_forgets_what_is_older) {
  metric_window window({.aggregation = rule_aggregation::increase, .window = 10s}, time_point());
  const auto add = [&](duration time, double total) {
    return window.add(time_point(time), {{label_map(), {.value = total}}}).at({});
  };
  EXPECT_EQ(add(10s, 100), 100);
  EXPECT_EQ(add(20s, 130), 30);
  EXPECT_EQ(add(30s, 7), 7);
  EXPECT_EQ(add(40s, 7), 0);
}

TEST(alert_window, has_a_quantile_from_min_events_on) {
  metric_window window(
      {.aggregation = rule_aggregation::quantile, .quantile = 0.75, .min_events = 20},
      time_point());
  const auto add = [&](duration time, const std::vector<double>& counts) {
    return window.add(time_point(time), {{label_map(), {.bounds = {1, 2}, .cumulative = counts}}});
  };
  EXPECT_TRUE(add(1s, {10, 19, 19}).empty());
  EXPECT_EQ(add(2s, {10, 20, 20}).at({}), 1.5);
  EXPECT_GT(add(3s, {10, 20, 100}).at({}), 2);
}

alert firing_alert(const std::string& name, const std::string& zone = "a") {
  return {.rule = name, .labels = {{"zone", zone}}, .group = name, .is_firing = true};
}

class alert_ledger : public testing::Test {
 protected:
  std::vector<notification> report(store_time now, const std::vector<alert>& own,
                                   const std::string& name = "n1") {
    static_cast<void>(ledger_.update(name, {name, now, own}, now - 60s));
    return ledger_.notify(route_, now, 0);
  }

  ledger ledger_;
  channel_route route_{.channel = "team", .severities = {alert_severity::warning}};
  alert slow_ = firing_alert("slow");
};

TEST_F(alert_ledger, a_group_waits_for_its_members_and_is_repeated_as_one_incident) {
  route_.group_wait = 20s;
  route_.repeat = 1h;
  const std::vector both{slow_, firing_alert("slow", "b")};
  EXPECT_TRUE(report(1s, {slow_}).empty());
  EXPECT_TRUE(report(20999ms, both).empty());
  const notification first = report(21s, both).at(0);
  EXPECT_EQ(first.alerts.size(), 2U);
  EXPECT_TRUE(report(1h + 20999ms, both).empty());
  EXPECT_EQ(report(1h + 21s, both).at(0).incident, first.incident);
}

alert threat_from(const std::string& host) {
  alert threat = firing_alert("threat", host);
  threat.is_resolved_by_person = true;
  return threat;
}

TEST_F(alert_ledger, an_alert_that_a_person_resolves_has_its_own_incident_and_no_end) {
  route_.has_incidents = true;
  const notification first = report(1s, {threat_from("a")}).at(0);
  const auto second = report(2s, {threat_from("a"), threat_from("b"), threat_from("c")});
  ASSERT_EQ(second.size(), 2U);
  EXPECT_EQ(std::set({first.incident, second[0].incident, second[1].incident}).size(), 3U);
  EXPECT_NE(second[0].id, second[1].id);
  EXPECT_EQ(first.group, "threat");
  EXPECT_TRUE(report(3s, {}).empty());
  EXPECT_TRUE(ledger_.is_idle());
  EXPECT_EQ(report(1h, {threat_from("a")}).at(0).incident, first.incident);
  ledger_ = {};
  route_.cluster = "other";
  EXPECT_NE(report(1h, {threat_from("a")}).at(0).incident, first.incident);
}

TEST_F(alert_ledger, a_channel_without_incidents_gets_such_alerts_as_a_group_with_an_end) {
  EXPECT_EQ(report(1s, {threat_from("a"), threat_from("b")}).at(0).alerts.size(), 2U);
  EXPECT_TRUE(report(2s, {}).at(0).is_resolved());
}

TEST_F(alert_ledger, the_incident_of_an_older_node_ends_under_its_key_and_no_other_does) {
  route_.has_incidents = true;
  const notification older = report(1s, {firing_alert("threat")}).at(0);
  EXPECT_NE(report(2s, {threat_from("a")}).at(0).incident, older.incident);
  EXPECT_EQ(ledger_.groups.at("team").size(), 1U);  // all that an older node works on
  const auto ends = report(3s, {});
  ASSERT_EQ(ends.size(), 1U);
  EXPECT_TRUE(ends[0].is_resolved());
  EXPECT_EQ(ends[0].incident, older.incident);
}

TEST_F(alert_ledger,
       own_incidents_that_wait_for_a_channel_have_a_limit_past_which_the_group_takes_them) {
  route_.has_incidents = true;
  for (int i = 0; i < 1002; ++i) {
    static_cast<void>(ledger_.update("n1", {"n1", 1s, {threat_from(std::to_string(i))}}, 0s));
    ASSERT_TRUE(ledger_.notify(route_, 1s, ledger::max_waiting).empty());
  }
  EXPECT_EQ(report(2s, {}).at(0).alerts.size(), 2U);
}

TEST_F(alert_ledger, a_cause_inhibits_only_alerts_with_its_labels_and_only_while_it_fires) {
  slow_.inhibited_by = {"down"};
  alert cause = firing_alert("down");
  cause.severity = alert_severity::critical;  // The channel does not get it.
  alert other = slow_;
  other.labels["zone"] = "b";
  EXPECT_EQ(report(1s, {cause, slow_, other}).at(0).alerts.size(), 1U);
  EXPECT_EQ(report(2s, {slow_, other}).at(0).alerts.size(), 2U);
}

TEST_F(alert_ledger, a_silence_delays_the_firing_but_not_the_end_of_what_was_notified) {
  ASSERT_FALSE(ledger_.add_silence({.rule = "s*w", .labels = {{"zone", "a"}}, .until = 10s}, 0s));
  EXPECT_TRUE(report(9999ms, {slow_}).empty());
  EXPECT_EQ(report(10s, {slow_}).size(), 1U);
  ASSERT_FALSE(ledger_.add_silence({.rule = "*", .until = 1h}, 10s));
  EXPECT_TRUE(report(11s, {}).at(0).is_resolved());
}

TEST_F(alert_ledger, the_alert_of_a_lost_node_ends_after_the_timeout) {
  report(1s, {slow_}, "lost");
  EXPECT_TRUE(report(61s, {}).empty());
  EXPECT_TRUE(report(61001ms, {}).at(0).is_resolved());
}

TEST_F(alert_ledger, a_node_that_restarts_before_each_timeout_leaves_only_its_latest_reports) {
  report(1s, {slow_}, "other");
  for (int start = 2; start <= 200; ++start)
    EXPECT_TRUE(ledger_.update(std::to_string(start), {"n1", start * 1s, {slow_}}, 0s).empty());
  EXPECT_EQ(ledger_.reports.size(), 65U);
  EXPECT_TRUE(ledger_.reports.contains("other") && ledger_.reports.contains("137"));
}

TEST_F(alert_ledger, a_flood_of_one_rule_hides_no_other) {
  std::vector<alert> flood(600);
  for (std::size_t i = 0; i < flood.size(); ++i)
    flood[i] = firing_alert("flood", std::to_string(i));
  EXPECT_EQ(report(1s, flood).at(0).alerts.size(), ledger::max_alerts);
  EXPECT_EQ(report(2s, {slow_}, "n2").at(0).group, "slow");
}

TEST_F(alert_ledger, firing_and_resolved_alternate_whatever_three_nodes_report) {
  route_.group_wait = route_.group_interval = 3s;
  rng random(1);
  std::vector<notification> sent;
  for (int second = 1; second < 5100; ++second) {
    const std::vector own(second < 5000 && random.chance(0.2) ? 1U : 0U, slow_);
    std::ranges::move(report(second * 1s, own, std::to_string(random.below(3))),
                      std::back_inserter(sent));
  }
  std::set<std::string> open;
  const auto alternates = [&](const notification& each) {
    return each.is_resolved() ? open.erase(each.incident) == 1
                              : open.empty() && open.insert(each.incident).second;
  };
  EXPECT_GT(sent.size(), 100U);
  EXPECT_TRUE(std::ranges::all_of(sent, alternates));
  EXPECT_TRUE(open.empty() && ledger_.is_idle());
}

TEST(alert_retries, follow_the_rules_of_each_receiver) {
  using enum channel_kind;
  EXPECT_EQ(decide_delivery(slack, {}, 0, 0).pause, 1s);
  EXPECT_EQ(decide_delivery(slack, {"no", 429, 30s}, 0, 0).pause, 30s);
  EXPECT_EQ(decide_delivery(slack, {"no", 404}, 0, 0).pause, 15min);
  EXPECT_EQ(decide_delivery(pagerduty, {"no", 429}, 0, 0).pause, 2min);
  EXPECT_EQ(decide_delivery(pagerduty, {"no", 400}, 0, 0).outcome, delivery_outcome::rejected);
  EXPECT_EQ(decide_delivery(webhook, {"no", 503}, 3, 1).pause, 10s);
  EXPECT_EQ(decide_delivery(webhook, {"no"}, 1000, 0).pause, 5min);
  EXPECT_EQ(decide_delivery(mail, {"no relay", 554}, 0, 0).outcome, delivery_outcome::failed);
  EXPECT_EQ(decide_delivery(mail, {"spam", 554, 0s, true}, 0, 0).outcome,
            delivery_outcome::rejected);
}

}  // namespace
}  // namespace troupe::alerts
