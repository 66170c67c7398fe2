#include "runtime/node/health.hpp"

#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace troupe::detail {
namespace {

tree_entry entry(const std::string& path, bool running, const std::string& reason = {}) {
  tree_entry out;
  out.path = path;
  out.running = running;
  out.last_reason = reason;
  return out;
}

TEST(judge_health, a_component_with_everything_running_is_healthy) {
  const auto report = evaluate_health({{entry("cache", true), entry("cache/shard-1", true)}}, true);
  ASSERT_EQ(report.size(), 1U);
  EXPECT_EQ(report[0].name, "cache");
  EXPECT_EQ(report[0].state, health::healthy);
  EXPECT_EQ(overall(report), health::healthy);
}

TEST(judge_health, an_actor_that_is_down_degrades_only_its_own_component) {
  const auto report = evaluate_health({{entry("cache", true), entry("cache/shard-1", false, "boom"),
                                        entry("compute", true), entry("compute/grammar", true)}},
                                      true);
  ASSERT_EQ(report.size(), 2U);
  EXPECT_EQ(report[0].state, health::degraded);
  EXPECT_EQ(report[0].reason, "cache/shard-1 is down: boom");
  EXPECT_EQ(report[1].state, health::healthy);
  EXPECT_EQ(overall(report), health::degraded);
}

TEST(judge_health, a_component_that_does_not_run_is_unhealthy) {
  const auto report =
      evaluate_health({{entry("cache", false), entry("cache/shard-1", false)}}, true);
  EXPECT_EQ(report[0].state, health::unhealthy);
  EXPECT_EQ(overall(report), health::unhealthy);
}

TEST(judge_health, a_supervisor_that_gave_up_is_down_but_an_actor_that_ended_normally_is_not) {
  const auto health_after = [](const std::string& reason) {
    return overall(
        evaluate_health({{entry("services", true), entry("services/pay", false, reason)}}, true));
  };
  EXPECT_EQ(health_after("stopping: gave up after 3 restarts"), health::degraded);
  EXPECT_EQ(health_after("normal"), health::healthy);
}

TEST(judge_health, components_whose_names_begin_alike_are_separate) {
  const auto report = evaluate_health({{entry("cache", true), entry("cache-2", false)}}, true);
  ASSERT_EQ(report.size(), 2U);
  EXPECT_EQ(report[0].state, health::healthy);
  EXPECT_EQ(report[1].state, health::unhealthy);
}

TEST(judge_health, a_node_that_is_not_ready_or_does_not_answer_is_unhealthy) {
  EXPECT_EQ(overall(evaluate_health({{entry("cache", true)}}, false)), health::unhealthy);
  EXPECT_EQ(overall(evaluate_health({}, true)), health::unhealthy);
}

objective_status status_with(objective_state state, bool silent = false) {
  objective_status out;
  out.definition = built_in_objectives().front();
  out.state = state;
  out.silent = silent;
  return out;
}

TEST(judge_objective, is_degraded_at_risk_and_unhealthy_when_violated) {
  EXPECT_EQ(evaluate_objective(status_with(objective_state::ok)).state, health::healthy);
  EXPECT_EQ(evaluate_objective(status_with(objective_state::at_risk)).state, health::degraded);
  EXPECT_EQ(evaluate_objective(status_with(objective_state::violated)).state, health::unhealthy);
  EXPECT_EQ(evaluate_objective(status_with(objective_state::ok)).name,
            "objective answered_in_time");
  EXPECT_EQ(evaluate_objective(status_with(objective_state::ok)).reason, "");
}

TEST(judge_objective, is_degraded_while_its_metric_is_missing) {
  const auto component = evaluate_objective(status_with(objective_state::ok, true));
  EXPECT_EQ(component.state, health::degraded);
  EXPECT_EQ(component.reason,
            "its metric does not come: share of troupe_sla_answers_total{in_time=\"yes\"} in "
            "troupe_sla_answers_total, 99.9 % of 24 h");
}

TEST(judge_objective, names_the_risk_to_its_budget_also_while_its_metric_is_missing) {
  EXPECT_EQ(evaluate_objective(status_with(objective_state::at_risk, true)).reason,
            evaluate_objective(status_with(objective_state::at_risk)).reason);
}

TEST(judge_breaker, is_degraded_unless_closed_and_connected) {
  const auto evaluate = [](breaker_state state, bool connected = true) {
    breaker_report report{"store", {}};
    report.status.view.state = state;
    report.status.connected = connected;
    return evaluate_breaker(report);
  };
  EXPECT_FALSE(evaluate(breaker_state::closed));
  EXPECT_FALSE(evaluate(breaker_state::forced_closed));
  for (const auto state :
       {breaker_state::open, breaker_state::half_open, breaker_state::forced_open}) {
    ASSERT_TRUE(evaluate(state));
    EXPECT_EQ(evaluate(state)->state, health::degraded);
    EXPECT_EQ(evaluate(state)->name, "breaker/store");
    EXPECT_EQ(evaluate(state)->reason, std::string("it is ").append(to_string(state)));
  }
  ASSERT_TRUE(evaluate(breaker_state::closed, false));
  EXPECT_EQ(evaluate(breaker_state::closed, false)->reason, "its dependency is not connected");
}

std::vector<std::string> names_of(const std::vector<component_health>& report) {
  std::vector<std::string> out;
  for (const auto& component : report) out.push_back(component.name);
  return out;
}

TEST(evaluate_node, lists_the_components_of_the_tree_before_objectives_and_breakers) {
  breaker_report breaker{"store", {}};
  breaker.status.connected = false;
  const node_condition condition{
      .tree = {{entry("cache", true)}},
      .ready = true,
      .objectives = {std::make_shared<objective_status>(status_with(objective_state::at_risk))},
      .breakers = {breaker}};
  EXPECT_EQ(names_of(evaluate_node(condition)),
            (std::vector<std::string>{"cache", "objective answered_in_time", "breaker/store"}));
  EXPECT_EQ(overall(evaluate_node(condition)), health::degraded);
}

TEST(evaluate_node, a_tree_that_gave_up_hides_the_components_of_the_tree) {
  const auto report = evaluate_node({.tree = {{entry("cache", true)}}, .live = false});
  EXPECT_EQ(report.at(0).name, "node");
  EXPECT_EQ(report.at(0).state, health::unhealthy);
  EXPECT_EQ(report.at(0).reason, "its tree of actors has given up");
}

std::vector<std::string> lines_of(const std::vector<component_health>& report) {
  std::vector<std::string> out;
  for (const auto& [name, state, reason] : report)
    out.push_back(concat({name, ", ", to_string(state), ", ", reason}));
  return out;
}

TEST(evaluate_health, names_the_first_actor_that_is_down_and_did_not_end_normally) {
  const tree_snapshot tree{{entry("", false), entry("orphan/first", false), entry("tasks", true),
                            entry("tasks/once", false, "normal"), entry("cache", true),
                            entry("cache/a", true, "boom"), entry("cache/b/c", false),
                            entry("cache/d", false, "boom"), entry("store", true),
                            entry("orphan/second", false)}};
  EXPECT_EQ(lines_of(evaluate_health(tree, true)),
            (std::vector<std::string>{"tasks, healthy, ", "cache, degraded, cache/b/c is down",
                                      "store, healthy, "}));
}

TEST(evaluate_objective, the_reason_tells_a_burn_rate_from_the_forecast_and_from_a_violation) {
  auto status = status_with(objective_state::at_risk, true);
  const auto reason = [&] {
    const auto text = evaluate_objective(status).reason;
    return text.substr(0, text.find(':'));
  };
  EXPECT_EQ(reason(), "the error budget is likely to be exhausted");
  status.pages = true;
  EXPECT_EQ(reason(), "the error budget burns too fast");
  std::swap(status.pages, status.tickets);
  EXPECT_EQ(reason(), "the error budget burns too fast");
  status.state = objective_state::violated;
  EXPECT_EQ(reason(), "the error budget is exhausted");
}

}  // namespace
}  // namespace troupe::detail
