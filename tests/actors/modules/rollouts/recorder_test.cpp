#include "actors/modules/rollouts/buckets.hpp"
#include "tests/actors/modules/rollouts/played_rollout.hpp"

namespace troupe::rollouts {
namespace {

TEST(a_routing_key, has_the_same_bucket_in_every_release) {
  EXPECT_EQ(bucket_of(unit_of("alice", 1)), 6241U);
  EXPECT_EQ(bucket_of(unit_of("alice", 2)), 6662U);
}

TEST(a_routing_key, stays_with_the_new_version_when_an_operator_raises_the_share) {
  played_rollout small({.steps = {{10}}});
  plan wider = small.current;
  ASSERT_TRUE(start(wider, {"2.0"}, {.steps = {{25}}}, {{}, 99}));
  step_recorder large(wider.latest, 5);
  int in_large = 0;
  for (int number = 0; number < 10'000; ++number) {
    const std::string key = std::to_string(number);
    const std::uint32_t arm = large.assign({key}, {}).arm;
    EXPECT_GE(arm, small.recorder->assign({key}, {}).arm);
    in_large += static_cast<int>(arm);
  }
  EXPECT_NEAR(in_large, 2500, 150);
}

TEST(a_recorder, counts_a_call_only_when_all_before_it_have_ended) {
  played_rollout played({.steps = {{50}}});
  const auto slow = played.recorder->assign({}, {});
  played.succeed(10);
  const auto units = [&] {
    return played.recorder->tally().arms[0].errors.units +
           played.recorder->tally().arms[1].errors.units;
  };
  EXPECT_EQ(units(), 0U);
  played.recorder->finish(slow.serial, {});
  EXPECT_EQ(units(), 11U);
}

TEST(a_recorder, counts_a_key_once_and_its_first_loss_whenever_it_comes) {
  played_rollout played({.steps = {{50}}});
  std::uint32_t arm = 0;
  for (const bool has_failed : {false, false, true, true})
    arm = played.call("alice", [&](std::uint32_t) { return step_recorder::outcome{has_failed}; });
  EXPECT_EQ(played.recorder->tally().arms[arm].errors, (loss_counts{1, 0, 1}));
}

TEST(a_recorder, leaves_each_key_to_one_of_the_nodes) {
  const rollout running = played_rollout({.steps = {{50}}}).current.latest;
  step_tally sum = running.empty_tally();
  for (std::uint32_t rank = 0; rank < 3; ++rank) {
    step_recorder node(running, rank);
    node.set_rank(rank, 3);
    for (int number = 0; number < 300; ++number)
      node.finish(node.assign({std::to_string(number)}, {}).serial, {});
    sum.add(node.tally());
  }
  EXPECT_EQ(sum.arms[0].errors.units + sum.arms[1].errors.units, 300U);
}

/// Each key succeeds and then fails on the first `called` of three nodes. Returns the sum over nodes and versions.
loss_counts errors_after_passing(int keys, std::uint32_t called, std::uint32_t later_members = 7) {
  const rollout running = played_rollout({.steps = {{50}}}).current.latest;
  std::vector<step_recorder> nodes(3, step_recorder(running, 1));
  step_tally passed = running.empty_tally();
  for (std::uint32_t rank = 0; rank < called; ++rank) {
    step_recorder& node = nodes[rank];
    node.set_rank(rank, 3, 7);
    for (int call = 0; call < 2 * keys; ++call)
      node.finish(node.assign({std::to_string(call % keys)}, {}).serial, {call >= keys});
    EXPECT_LE(node.tally().passed_keys.size(), 256U);
    passed.add(node.tally());
  }
  loss_counts sum;
  for (std::uint32_t rank = 0; rank < 3; ++rank) {
    nodes[rank].set_rank(rank, 3, later_members);
    nodes[rank].adopt_keys(passed);
    nodes[rank].adopt_keys(passed);
    for (const arm_tally& arm : nodes[rank].tally().arms)
      sum = {sum.units + arm.errors.units, sum.losses + arm.errors.losses,
             sum.later_losses + arm.errors.later_losses};
  }
  return sum;
}

TEST(a_routing_key, counts_once_on_however_many_nodes_its_calls_arrive) {
  EXPECT_EQ(errors_after_passing(100, 1), (loss_counts{100, 0, 100}));
  EXPECT_EQ(errors_after_passing(1000, 3), (loss_counts{1000, 0, 1000}));
  EXPECT_LT(errors_after_passing(100, 1, 8).units, 50U) << "other members take none over";
}

std::string key_of_canary(played_rollout& played) {
  std::string key = "k";
  while (played.call(key, [](std::uint32_t) { return step_recorder::outcome{}; }) == 0) key += 'k';
  return key;
}

step_recorder::outcome fault_if(bool fails) { return {.has_failed = fails, .is_fault = fails}; }

TEST(a_cross_check, rolls_back_a_canary_that_fails_some_calls_of_one_key) {
  played_rollout played({.steps = {{10}}});
  const std::string key = key_of_canary(played);
  int faults = 0;
  for (int call = 0; call < 2000; ++call) {
    const bool is_hard = call % 10 == 0;
    const std::uint32_t chosen =
        played.call(key, [&](std::uint32_t arm) { return fault_if(is_hard && arm == 1); });
    EXPECT_TRUE(chosen == 1 || faults >= 30);
    faults += is_hard && chosen == 1 ? 1 : 0;
  }
  EXPECT_EQ(faults, 30 + 21);
  EXPECT_EQ(played.judge().action, "rolled_back");
}

TEST(a_cross_check, is_not_due_while_the_active_version_fails_as_often) {
  cross_check check(0.005);
  for (int call = 0; call < 30; ++call) check.count_usual(5, 1, true);
  EXPECT_TRUE(check.is_due(5));
  check.count_usual(7, 0, true);
  EXPECT_FALSE(check.is_due(5));
}

TEST(a_cross_check, does_not_blame_the_canary_for_a_bad_key_and_gives_it_back) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    played_rollout played({.steps = {{10}}}, seed);
    const std::string key = key_of_canary(played);
    for (int call = 0; call < 500; ++call) {
      const std::uint32_t arm =
          played.call(key, [&](std::uint32_t) { return fault_if(call % 2 == 1); });
      ASSERT_TRUE(arm == 1 || (call >= 2 * 30 && call < 2 * 230)) << seed;
    }
    EXPECT_EQ(played.judge().action, "") << seed;
  }
}

TEST(a_recorder, takes_no_repeated_content_as_evidence_while_other_evidence_is_open) {
  played_rollout played({.steps = {{50}}});
  EXPECT_NE(played.recorder->assign({.content = 7}, {}).serial, 0U);
  EXPECT_EQ(played.recorder->assign({.content = 7}, {}).serial, 0U);
  EXPECT_NE(played.recorder->assign({.content = 8}, {}).serial, 0U);
}

TEST(a_recorder, takes_a_thousand_repeats_as_evidence) {
  played_rollout played({.steps = {{50}}});
  int evidence = 0;
  for (int call = 0; call < 2000; ++call) {
    const std::uint64_t serial = played.recorder->assign({.content = 7}, {}).serial;
    if (serial != 0) played.recorder->finish(serial, {});
    evidence += serial != 0 ? 1 : 0;
  }
  EXPECT_EQ(evidence, 1001);
}

TEST(a_recorder, does_not_wait_long_for_one_call_and_counts_it_later) {
  played_rollout played({.steps = {{50}}});
  const std::uint64_t serial = played.recorder->assign({}, {}).serial;
  const auto units = [&arms = played.recorder->tally().arms] {
    return arms[0].errors.units + arms[1].errors.units;
  };
  played.succeed(10);
  played.judge(2s);
  EXPECT_EQ(units(), 0U);
  played.judge(2s);
  EXPECT_EQ(units(), 10U);
  played.recorder->finish(serial, {});
  EXPECT_EQ(units(), 11U);
}

TEST(a_recorder, gives_up_a_version_that_fails_all_calls_of_its_few_keys) {
  played_rollout played({.steps = {{50}}});
  for (int round = 0; round < 100; ++round) {
    for (const char* key : {"a", "b", "c", "d", "e", "f"}) played.call(key, new_version_fails);
  }
  EXPECT_EQ(played.new_calls, 30U);
  EXPECT_EQ(played.judge().action, "rolled_back");
}

TEST(a_canary, with_rewards_does_not_pass_while_none_is_reported) {
  played_rollout played({.steps = {{50}}, .rewards = rollout_rewards{.wait = 1s}});
  played.succeed(30'000);
  played.judge(2s);
  EXPECT_EQ(played.verdict().reason, "no reward was reported yet");
}

TEST(a_recorder, calls_slow_what_is_clearly_above_the_95th_percentile_of_the_active_version) {
  played_rollout played({.steps = {{0.01}}});
  for (int number = 0; number < 200; ++number)
    played.call({}, [&](std::uint32_t) { return step_recorder::outcome{false, number * 4ms}; });
  EXPECT_EQ(played.recorder->slow(), 951ms);
  for (const duration time : {duration(951ms), 951ms + 1ns})
    played.call({}, [&](std::uint32_t) { return step_recorder::outcome{false, time}; });
  EXPECT_EQ(played.recorder->tally().arms[0].slow, (loss_counts{2, 1, 0}));
}

TEST(a_reward, counts_once_and_only_within_its_time) {
  reward_window window(10s);
  window.add_call({1}, 5, 1, time_point(0s));
  window.add_call({2}, 5, 1, time_point(9s));
  window.add_call({3}, 0, 0, time_point(9s));
  EXPECT_TRUE(window.add_reward({1}, 1));
  EXPECT_FALSE(window.add_reward({1}, 1));
  EXPECT_TRUE(window.add_reward({2}, 0.5));
  EXPECT_FALSE(window.take_due(time_point(10s - 1ns)));
  EXPECT_EQ(window.take_due(time_point(10s))->mean, 0.75);
  window.add_call({4}, 5, 1, time_point(11s));
  EXPECT_FALSE(window.add_reward({4}, 1)) << "the key has had its time";
  EXPECT_EQ(window.take_due(time_point(19s))->mean, std::nullopt);
  EXPECT_FALSE(window.add_reward({3}, 1));
}

}  // namespace
}  // namespace troupe::rollouts
