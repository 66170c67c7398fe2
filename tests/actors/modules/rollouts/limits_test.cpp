#include <gtest/gtest.h>

#include <cmath>

#include "actors/modules/rollouts/judge.hpp"
#include "tests/actors/modules/rollouts/played_rollout.hpp"

namespace troupe::rollouts {
namespace {

constexpr rollout_kind experiment = rollout_kind::experiment;

std::vector<std::string> numbered(std::size_t count) {
  std::vector<std::string> names;
  while (names.size() < count) names.push_back(std::to_string(names.size()));
  return names;
}

result<rollout_options> accepted(const rollout_options& options, std::size_t versions = 1) {
  plan fresh{"1.0"};
  const result<change> started = start(fresh, numbered(versions), options, {});
  if (!started) return started.error();
  return fresh.latest.options;
}

TEST(the_options_of_a_rollout, take_their_last_value_and_not_the_next) {
  const auto steps = [](std::size_t count) {
    rollout_options options{.steps = {}};
    while (options.steps.size() < count)
      options.steps.push_back({static_cast<double>(options.steps.size() + 1)});
    return options;
  };
  const duration longest = std::chrono::days(100);
  int row = 0;
  for (const auto& [last, next] : std::vector<std::pair<rollout_options, rollout_options>>{
           {steps(20), steps(21)},
           {{.steps = {{0.01}}}, {.steps = {{0}}}},
           {{.steps = {{1, longest}}}, {.steps = {{1, longest + 1ns}}}},
           {{.steps = {{1, 0s}}}, {.steps = {{1, -1ns}}}},
           {{.slow = longest}, {.slow = longest + 1ns}},
           {{.criteria = {{0.99}}}, {.criteria = {{1}}}},
           {{.alerts = numbered(16)}, {.objectives = numbered(17)}},
           {{.steps = {{100}}}, {.steps = {{100}}, .alerts = {"a"}}},
           {{.needs_approval = true}, {.steps = {{100}}, .needs_approval = true}},
           {{.kind = rollout_kind::shadow, .lasts = 1s}, {.lasts = 1s}},
           {{.rewards = rollout_rewards{0, 1, longest}}, {.rewards = rollout_rewards{0, 1, -1s}}},
           {{.rewards = rollout_rewards{-1, 0}}, {.rewards = rollout_rewards{0, HUGE_VAL}}},
           {{.kind = experiment, .percents = {99.99}, .lasts = longest},
            {.kind = experiment, .percents = {0}, .lasts = 1h}},
           {{.kind = experiment, .lasts = 2s, .rewards = rollout_rewards{0, 1, 1s}},
            {.kind = experiment, .lasts = 1s, .rewards = rollout_rewards{0, 1, 1s}}}}) {
    EXPECT_TRUE(accepted(last)) << row;
    EXPECT_FALSE(accepted(next)) << row++;
  }
  EXPECT_TRUE(accepted({.kind = experiment, .lasts = 1h}, 7));
  EXPECT_FALSE(accepted({.kind = experiment, .lasts = 1h}, 8));
  EXPECT_FALSE(accepted({.kind = rollout_kind::shadow}, 2));
}

TEST(the_options_of_a_rollout, have_the_documented_defaults) {
  EXPECT_EQ(accepted({.kind = experiment, .lasts = 1h})->rewards->wait, 10min);
  EXPECT_EQ(accepted({.kind = experiment, .lasts = 8min})->rewards->wait, 2min);
  EXPECT_EQ(accepted({.rewards = rollout_rewards{}})->rewards->wait, 1min);
  EXPECT_EQ(accepted({.kind = experiment, .lasts = 1h}, 2)->percents, std::vector(2, 33.33));
  EXPECT_EQ(*accepted({.kind = rollout_kind::shadow, .rewards = rollout_rewards{}}),
            (rollout_options{.kind = rollout_kind::shadow, .steps = {}, .percents = {100}}));
}

TEST(a_plan, remembers_100_withdrawn_versions_and_the_last_failure_without_its_course) {
  plan current{"1.0"};
  for (const std::string& version : numbered(101)) {
    ASSERT_TRUE(start(current, {version}, {}, {}));
    current.latest.course.emplace_back();
    ASSERT_TRUE(abort(current, {}));
  }
  EXPECT_EQ(current.withdrawn.size(), 100U);
  EXPECT_EQ(current.withdrawn.front(), "1");
  EXPECT_EQ(current.earlier_failure->versions.at(0), "99");
  EXPECT_TRUE(current.earlier_failure->course.empty());
  ASSERT_TRUE(activate(current, "50", {}));
  EXPECT_EQ(advance(current, {true}, {}, 5s, 1min).action, "promoted");
  EXPECT_EQ(std::ranges::count(current.withdrawn, "50"), 0);
  EXPECT_EQ(current.primary_since, 5s);
}

TEST(a_canary_that_no_node_runs, fails_after_the_ready_time_without_a_break) {
  plan current = played_rollout({}).current;
  for (const auto& [time, is_anywhere, action] : {std::tuple(10s, false, ""),
                                                  {20s, true, ""},
                                                  {70s, false, ""},
                                                  {129s, false, ""},
                                                  {130s, false, "rolled_back"}})
    EXPECT_EQ(advance(current, {is_anywhere}, current.latest.empty_tally(), time, 1min).action,
              action);
}

TEST(a_verdict, says_what_it_waits_for) {
  played_rollout played({.rewards = rollout_rewards{}});
  EXPECT_EQ(played.verdict().reason, "the new version has had no call yet");
  played.succeed(100);
  EXPECT_EQ(played.verdict().reason, "no reward was reported yet");
  played.recorder->tally().arms[0].reported_rewards = 1;
  EXPECT_TRUE(played.verdict().reason.starts_with("more evidence is needed: 2.0 has "));
}

}  // namespace
}  // namespace troupe::rollouts
