#include <cmath>

#include "actors/modules/rollouts/gate_rule.hpp"
#include "tests/actors/modules/rollouts/played_rollout.hpp"

namespace troupe::rollouts {
namespace {

constexpr rollout_criteria wide_margins{{0.2}, {0.2}, {0.2}};

TEST(a_canary, moves_on_only_when_it_has_passed_and_its_step_has_lasted) {
  played_rollout played({.steps = {{25, 60s}, {50, 10s}, {100}}, .criteria = wide_margins});
  played.succeed(2000);
  EXPECT_EQ(played.judge(59'999ms).action, "");
  EXPECT_EQ(played.judge(1ms).detail, "2.0 at 50 %");
  EXPECT_EQ(played.judge(1h).action, "") << "the new step has no evidence yet";
  played.succeed(2000);
  EXPECT_EQ(played.judge().action, "promoted");
  EXPECT_EQ(std::tie(played.current.primary, played.current.previous),
            std::make_tuple("2.0", "1.0"));
}

TEST(a_canary, uses_the_criteria_of_its_step) {
  played_rollout played({.steps = {{25, 0s, wide_margins}, {50, 0s}, {100}}});
  played.succeed(1000);
  EXPECT_EQ(played.judge().action, "step");
  played.succeed(1000);
  EXPECT_EQ(played.judge().action, "");
}

TEST(a_canary, is_still_judged_while_it_waits_for_approval) {
  played_rollout played(
      {.steps = {{25, 0s}, {100}}, .criteria = wide_margins, .needs_approval = true});
  played.succeed(2000);
  EXPECT_EQ(played.judge().action, "waiting");
  EXPECT_EQ(played.judge(1h).action, "");
  for (int count = 0; count < 100; ++count) played.call({}, new_version_fails);
  EXPECT_EQ(played.judge().action, "rolled_back");
  EXPECT_EQ(played.current.primary, "1.0");
}

TEST(a_canary, that_holds_keeps_its_share_and_is_promoted_only_by_its_name) {
  played_rollout played({.steps = {{50}, {100}}, .holds = true});
  for (int count = 0; count < 400; ++count) played.call({}, new_version_fails);
  EXPECT_EQ(played.judge().action, "held");
  EXPECT_GT(played.new_calls, 150U);
  EXPECT_FALSE(promote(played.current, {}, played.recorder->tally(), {}));
  EXPECT_EQ(activate(played.current, "2.0", {})->action, "promoted");
}

TEST(a_canary, is_not_stopped_by_a_criterion_that_only_reports) {
  played_rollout played({.steps = {{50, 0s}, {100}}, .criteria = {{0.2, true}, {0.2}}});
  for (int count = 0; count < 2000; ++count) played.call({}, new_version_fails);
  EXPECT_EQ(played.verdict().criteria.at(0).verdict, rollout_verdict::fail);
  EXPECT_EQ(played.judge().action, "promoted");
}

TEST(a_canary, gets_no_verdict_while_the_calls_are_not_divided_as_planned) {
  played_rollout played({.steps = {{50, 0s}, {100}}, .criteria = wide_margins});
  played.succeed(2000);
  ASSERT_EQ(played.verdict().verdict, rollout_verdict::pass);
  std::vector<arm_tally>& arms = played.recorder->tally().arms;
  arms[0].errors.units = 1073;  // The statistic is 10.66, and one unit more makes it 10.95.
  arms[1].errors.units = 927;
  EXPECT_FALSE(played.verdict().has_ratio_mismatch);
  ++arms[0].errors.units;
  --arms[1].errors.units;
  EXPECT_TRUE(played.verdict().has_ratio_mismatch);
  EXPECT_EQ(played.judge().action, "");
}

TEST(a_canary, keeps_a_bounded_course_from_its_beginning) {
  played_rollout played({.steps = {{25}}});
  for (int second = 0; second < 5000; ++second) played.judge(1s);
  EXPECT_LE(played.current.latest.course.size(), 120U);
  EXPECT_EQ(played.current.latest.course.front().time, 1001s);
}

TEST(a_rollout, waits_for_all_nodes_and_gives_up_after_the_ready_time) {
  const auto node_with = [](const char* name, version_state state) {
    return node_report{
        name, {}, {{"s", {"1.0", false, false, {{"2.0", {state, "broken", true}}}}}}};
  };
  node_reports nodes{{"a", node_with("alpha", version_state::ready)},
                     {"b", node_with("beta", version_state::loading)}};
  plan current{"1.0"};
  ASSERT_TRUE(activate(current, "2.0", {}));
  const auto judge_at = [&](plan copy, store_time now) {
    return advance(copy, readiness_of(nodes, "s", copy.latest), copy.latest.empty_tally(), now, 60s)
        .detail;
  };
  EXPECT_EQ(judge_at(current, 59'999ms), "");
  EXPECT_EQ(judge_at(current, 60s),
            "activation of 2.0: it did not get ready on beta within rollouts.ready_time");
  nodes["b"].services["s"].versions.clear();
  EXPECT_EQ(judge_at(current, 1s), "") << "it has not read the registry yet";
  nodes["b"] = node_with("beta", version_state::failed);
  EXPECT_EQ(judge_at(current, 1s), "activation of 2.0: 2.0 cannot run on beta: broken");
  nodes["b"] = node_with("beta", version_state::ready);
  EXPECT_EQ(judge_at(current, 1s), "activation of 2.0: 2.0 has replaced 1.0, by order");
}

TEST(a_rollback, goes_back_once) {
  plan current{"2.0", "1.0"};
  ASSERT_TRUE(roll_back(current, {}));
  EXPECT_EQ(advance(current, {true, "a slow node"}, {}, {}, 1min).action, "promoted");
  EXPECT_EQ(current.primary, "1.0");
  EXPECT_FALSE(roll_back(current, {}));
}

TEST(a_rollback, that_comes_after_the_end_of_a_canary_leaves_the_active_version) {
  plan current{"2.0", "1.0"};
  ASSERT_TRUE(start(current, {"3.0"}, {}, {}));
  ASSERT_TRUE(roll_back(current, {}));
  EXPECT_FALSE(roll_back(current, {}));
  EXPECT_EQ(current.withdrawn, std::vector<std::string>{"3.0"});
}

TEST(a_canary, that_holds_does_so_also_if_a_node_cannot_load_it) {
  played_rollout played({.holds = true});
  EXPECT_EQ(advance(played.current, {true, "", "no memory"}, {}, {}, 1min).action, "held");
}

TEST(an_order, that_is_rejected_changes_nothing) {
  const plan before = played_rollout({.steps = {{25}}}).current;
  for (const rollout_options& options :
       std::vector<rollout_options>{{.steps = {{25}}},
                                    {.steps = {{10}}},
                                    {.steps = {}},
                                    {.steps = {{50}, {50}}},
                                    {.steps = {{100.01}}},
                                    {.steps = {{50.005}}},
                                    {.steps = {{50}}, .criteria = {{0}}},
                                    {.kind = rollout_kind::shadow},
                                    {.steps = {{50}}, .rewards = rollout_rewards{1, 1}}}) {
    plan current = before;
    EXPECT_FALSE(start(current, {"2.0"}, options, {}));
    EXPECT_EQ(current, before);
  }
  plan fresh{"1.0"};
  EXPECT_FALSE(start(fresh, {"1.0"}, {}, {}));
  EXPECT_FALSE(start(fresh, {"2", "3"},
                     {.kind = rollout_kind::experiment, .percents = {50, 50}, .lasts = 1h}, {}));
  EXPECT_FALSE(start(fresh, {"2"}, {.kind = rollout_kind::experiment}, {}));
  EXPECT_FALSE(abort(fresh, {}));
  EXPECT_EQ(fresh, plan{"1.0"});
}

std::string end_of_experiment(const std::array<double, 3>& rates) {
  played_rollout played({.kind = rollout_kind::experiment, .lasts = 1h}, 1, {"2.0", "3.0"});
  for (int count = 0; count < 6000; ++count) {
    const std::uint32_t arm =
        played.call({}, [](std::uint32_t) { return step_recorder::outcome{}; });
    if (played.random.chance(rates.at(arm))) played.recorder->add_reward({played.calls}, 1);
  }
  EXPECT_EQ(played.judge(59min).action, "");
  const assessment result = played.verdict();
  for (std::size_t arm = 0; arm < rates.size(); ++arm) {
    const variant_result& variant = result.variants.at(arm);
    EXPECT_NEAR(variant.reward, rates.at(arm), variant.high - variant.low);
    EXPECT_NEAR(variant.high - variant.low,
                3.92 * std::sqrt(rates.at(arm) * (1 - rates.at(arm)) / 2000), 0.003);
  }
  played.judge(1min);
  return played.current.latest.reason;
}

TEST(an_experiment, chooses_at_its_end_the_variant_that_is_clearly_best) {
  EXPECT_EQ(end_of_experiment({0.2, 0.2, 0.3}),
            "3.0 has replaced 1.0, as 3.0 has the highest rewards");
  EXPECT_EQ(end_of_experiment({0.3, 0.2, 0.2}), "1.0 has the highest rewards, and stays");
  EXPECT_EQ(end_of_experiment({0.2, 0.3, 0.3}), "no variant has clearly the highest rewards");
  EXPECT_EQ(end_of_experiment({0, 0, 0}), "no reward was reported");
}

TEST(a_gate, is_closed_for_all_while_it_is_off_and_keeps_its_lists) {
  using action = gate_order::action;
  gate_rule rule;
  const auto open_for = [&] {
    std::string names;
    for (const char* tenant : {"a", "b", "c"})
      names += rule.decide(1, tenant, {}).is_open ? tenant : "";
    return names;
  };
  for (const auto& [order, expected] :
       std::vector<std::pair<gate_order, std::string>>{{{action::on, 0, {"a"}}, "a"},
                                                       {{action::on}, "abc"},
                                                       {{action::off, 0, {"b"}}, "ac"},
                                                       {{action::off}, ""},
                                                       {{action::on, 0, {"c"}}, ""},
                                                       {{action::share, 0}, "ac"}}) {
    ASSERT_FALSE(rule.apply(order));
    EXPECT_EQ(open_for(), expected);
  }
  EXPECT_TRUE(rule.apply({action::share, 100.1}));
  EXPECT_TRUE(rule.apply({action::on, 0, {"line\nend"}}));
}

TEST(a_gate, with_a_growing_share_closes_for_nobody) {
  int open = 0;
  for (int number = 0; number < 10'000; ++number) {
    const std::string key = std::to_string(number);
    if (!gate_rule{.percent = 10}.decide(7, "tenant", key).is_open) continue;
    ++open;
    EXPECT_TRUE(gate_rule{.percent = 25}.decide(7, "tenant", key).is_open);
  }
  EXPECT_NEAR(open, 1000, 100);
}

}  // namespace
}  // namespace troupe::rollouts
