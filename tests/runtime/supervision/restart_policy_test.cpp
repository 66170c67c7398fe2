#include "runtime/supervision/restart_policy.hpp"

#include <gtest/gtest.h>

#include "tests/runtime/supervision/policy_driver.hpp"

namespace troupe::supervision::test {
namespace {

using namespace std::chrono_literals;

std::vector<child_spec> three_children() { return {{.id = "a"}, {.id = "b"}, {.id = "c"}}; }

TEST(restart_policy, children_start_in_order_and_stop_in_reverse) {
  policy_driver tree({}, three_children());
  tree.launch();
  EXPECT_EQ(tree.take_events(), "+1 +2 +3 ready ");
  tree.stop();
  EXPECT_EQ(tree.take_events(), "asked -3 -2 -1 finished ");
}

TEST(restart_policy, a_child_starts_only_after_the_previous_one_has_started) {
  const time_point now;
  restart_policy policy({}, three_children());
  EXPECT_EQ(policy.begin(now), (commands{start{{1}, {1}}}));
  EXPECT_EQ(policy.wake(now), commands{});
  EXPECT_EQ(policy.started({1}, {1}, now), (commands{start{{2}, {1}}}));
}

TEST(restart_policy, one_for_one_restarts_only_the_child_that_ended) {
  policy_driver tree({}, three_children());
  tree.launch();
  tree.take_events();
  tree.end_child(2);
  EXPECT_EQ(tree.take_events(), "+2 ");
  EXPECT_EQ(tree.policy.view({2}).incarnation, incarnation_id{2});
  EXPECT_EQ(tree.policy.view({1}).incarnation, incarnation_id{1});
}

TEST(restart_policy, rest_for_one_also_restarts_the_children_started_after_it) {
  policy_driver tree({.restart_strategy = strategy::rest_for_one}, three_children());
  tree.launch();
  tree.take_events();
  tree.end_child(2);
  EXPECT_EQ(tree.take_events(), "-3 +2 +3 ");
}

TEST(restart_policy, one_for_all_restarts_all_children) {
  policy_driver tree({.restart_strategy = strategy::one_for_all}, three_children());
  tree.launch();
  tree.take_events();
  tree.end_child(2);
  EXPECT_EQ(tree.take_events(), "-3 -1 +1 +2 +3 ");
}

TEST(restart_policy, an_earlier_child_that_ends_during_a_group_stop_extends_the_group) {
  policy_driver tree({.restart_strategy = strategy::rest_for_one}, three_children());
  tree.launch();
  tree.take_events();
  tree.ignores_stop = true;
  tree.end_child(2);
  EXPECT_EQ(tree.take_events(), "-3 ");
  tree.end_child(1);
  EXPECT_EQ(tree.take_events(), "");
  tree.ignores_stop = false;
  tree.end_child(3, exit_kind::shutdown);
  EXPECT_EQ(tree.take_events(), "+1 +2 +3 ");
  EXPECT_EQ(tree.policy.restarts(), 2u);
}

TEST(restart_policy, a_child_that_ends_in_a_restarting_group_causes_no_further_restart) {
  policy_driver tree({.restart_strategy = strategy::rest_for_one}, three_children());
  tree.launch();
  tree.take_events();
  tree.ignores_stop = true;
  tree.end_child(1);
  EXPECT_EQ(tree.take_events(), "-3 ");
  tree.end_child(2);  // before it was asked to stop
  EXPECT_EQ(tree.take_events(), "");
  tree.end_child(3, exit_kind::shutdown);
  EXPECT_EQ(tree.take_events(), "+1 +2 +3 ");
  EXPECT_EQ(tree.policy.restarts(), 1u);
  EXPECT_EQ(tree.policy.deaths(), 2u);
}

TEST(restart_policy, a_transient_child_is_restarted_after_an_abnormal_end_only) {
  policy_driver tree({}, {{.id = "a", .restart = restart_type::transient}});
  tree.launch();
  tree.take_events();
  tree.end_child(1, exit_kind::abnormal);
  EXPECT_EQ(tree.take_events(), "+1 ");
  tree.end_child(1, exit_kind::killed);
  EXPECT_EQ(tree.take_events(), "+1 ");
  tree.end_child(1, exit_kind::shutdown);
  EXPECT_EQ(tree.take_events(), "");
  EXPECT_FALSE(tree.policy.view({1}).running);
}

TEST(restart_policy, a_temporary_child_is_never_restarted) {
  policy_driver tree({.restart_strategy = strategy::one_for_all},
                     {{.id = "a"}, {.id = "b", .restart = restart_type::temporary}});
  tree.launch();
  tree.take_events();
  tree.end_child(1);
  EXPECT_EQ(tree.take_events(), "-2 +1 ");
}

TEST(restart_policy, gives_up_on_the_restart_that_exceeds_the_limit_within_the_period) {
  policy_driver tree({.max_restarts = 2, .period = 10s}, three_children());
  tree.launch();
  tree.take_events();
  tree.end_child(1);
  tree.wait(10s);
  tree.end_child(1);  // the first restart is exactly one period old: it still counts
  EXPECT_EQ(tree.take_events(), "+1 +1 ");
  tree.end_child(1);
  EXPECT_EQ(tree.take_events(), "gives-up -3 -2 finished ");
}

TEST(restart_policy, restarts_older_than_the_period_do_not_count) {
  policy_driver tree({.max_restarts = 2, .period = 10s}, three_children());
  tree.launch();
  tree.take_events();
  for (int death = 0; death < 50; ++death) {
    tree.end_child(1);
    tree.wait(5s + 1ns);
    EXPECT_EQ(tree.take_events(), "+1 ");
  }
}

TEST(restart_policy, a_failed_start_counts_as_a_restart) {
  policy_driver tree({.max_restarts = 3}, three_children());
  tree.launch();
  tree.take_events();
  tree.fails_to_start = [](auto, auto incarnation) {
    return incarnation == 2 || incarnation == 3 || incarnation == 5;
  };
  tree.end_child(2);
  EXPECT_EQ(tree.take_events(), "+2 +2 +2 ");
  tree.end_child(2);
  EXPECT_EQ(tree.take_events(), "gives-up -3 -1 finished ");
}

TEST(restart_policy, a_child_that_fails_its_first_start_delays_those_after_it) {
  policy_driver tree({}, {{.id = "a", .restart_backoff = {.base = 100ms}}, {.id = "b"}});
  tree.fails_to_start = [](auto child, auto incarnation) { return child == 1 && incarnation == 1; };
  tree.launch();
  EXPECT_EQ(tree.take_events(), "+1 ");
  tree.wait(100ms);
  EXPECT_EQ(tree.take_events(), "+1 +2 ready ");
}

TEST(restart_policy, backoff_doubles_up_to_its_maximum_and_jitters) {
  const backoff pause{.base = 100ms, .max = 1s};
  EXPECT_EQ(pause.pause(1, 0.5), 100ms);
  EXPECT_EQ(pause.pause(2, 0.5), 200ms);
  EXPECT_EQ(pause.pause(4, 0.5), 800ms);
  EXPECT_EQ(pause.pause(5, 0.5), 1s);
  EXPECT_EQ(pause.pause(4'000'000'000, 0.5), 1s);
  EXPECT_EQ(pause.pause(1, 0.0), 80ms);
  EXPECT_EQ(pause.pause(1, 1.0), 120ms);
  EXPECT_EQ(backoff{}.pause(7, 1.0), 0ns);
}

TEST(restart_policy, the_pause_before_a_restart_doubles_and_is_reset_by_a_stable_run) {
  policy_driver tree({.max_restarts = 100},
                     {{.id = "a", .restart_backoff = {.base = 100ms, .reset_after = 30s}}});
  tree.launch();
  tree.take_events();
  tree.end_child(1);
  EXPECT_EQ(tree.wakes, (std::multiset<time_point>{tree.now + 100ms}));
  tree.wait(100ms - 1ns);
  EXPECT_EQ(tree.take_events(), "");
  tree.wait(1ns);
  EXPECT_EQ(tree.take_events(), "+1 ");
  tree.wait(30s - 1ns);
  tree.end_child(1);
  EXPECT_EQ(tree.wakes, (std::multiset<time_point>{tree.now + 200ms}));
  tree.wait(200ms);
  tree.wait(30s);
  tree.end_child(1);
  EXPECT_EQ(tree.wakes, (std::multiset<time_point>{tree.now + 100ms}));
}

TEST(restart_policy, a_child_that_ignores_a_stop_is_killed_after_its_shutdown_time) {
  policy_driver tree({}, {{.id = "a", .shutdown_time = 5s}, {.id = "b", .shutdown_time = 20ms}});
  tree.launch();
  tree.take_events();
  tree.ignores_stop = true;
  tree.stop();
  EXPECT_EQ(tree.take_events(), "asked -2 ");
  tree.wait(20ms - 1ns);
  EXPECT_EQ(tree.take_events(), "");
  tree.wait(1ns);
  EXPECT_EQ(tree.take_events(), "x2 -1 ");
  tree.wait(5s);
  EXPECT_EQ(tree.take_events(), "x1 finished ");
}

TEST(restart_policy, a_child_without_a_shutdown_time_is_never_killed) {
  policy_driver tree({}, {{.id = "a", .is_supervisor = true, .shutdown_time = std::nullopt}});
  tree.launch();
  tree.take_events();
  tree.ignores_stop = true;
  tree.stop();
  tree.wait(1h);
  EXPECT_EQ(tree.take_events(), "asked -1 ");
  tree.end_child(1, exit_kind::shutdown);
  EXPECT_EQ(tree.take_events(), "finished ");
}

TEST(restart_policy, the_end_of_any_significant_child_ends_the_supervisor) {
  policy_driver tree({.shutdown_on = auto_shutdown::any},
                     {{.id = "a"},
                      {.id = "b", .restart = restart_type::transient, .significant = true},
                      {.id = "c", .restart = restart_type::transient, .significant = true}});
  tree.launch();
  tree.take_events();
  tree.end_child(2);
  EXPECT_EQ(tree.take_events(), "+2 ") << "it is restarted, so it has not ended";
  tree.end_child(2, exit_kind::normal);
  EXPECT_EQ(tree.take_events(), "gives-up -3 -1 finished ");
}

TEST(restart_policy, the_end_of_all_significant_children_ends_the_supervisor) {
  policy_driver tree({.shutdown_on = auto_shutdown::all},
                     {{.id = "a"},
                      {.id = "b", .restart = restart_type::temporary, .significant = true},
                      {.id = "c", .restart = restart_type::temporary, .significant = true}});
  tree.launch();
  tree.take_events();
  tree.end_child(3);
  EXPECT_EQ(tree.take_events(), "");
  tree.end_child(2, exit_kind::normal);
  EXPECT_EQ(tree.take_events(), "gives-up -1 finished ");
}

TEST(restart_policy, events_of_an_earlier_incarnation_change_nothing) {
  policy_driver tree({}, three_children());
  tree.launch();
  tree.end_child(1);
  tree.take_events();
  tree.execute(tree.policy.ended({1}, {1}, exit_kind::abnormal, tree.now, 0));
  tree.execute(tree.policy.started({1}, {1}, tree.now));
  tree.execute(tree.policy.start_failed({9}, {1}, tree.now, 0));
  EXPECT_EQ(tree.take_events(), "");
}

TEST(restart_policy, simple_one_for_one_adds_and_removes_children_at_run_time) {
  policy_driver tree({.restart_strategy = strategy::simple_one_for_one}, {});
  tree.launch();
  EXPECT_EQ(tree.take_events(), "ready ");
  tree.execute(tree.policy.add({.id = "a"}, tree.now));
  tree.execute(tree.policy.add({.id = "b", .restart = restart_type::temporary}, tree.now));
  EXPECT_EQ(tree.take_events(), "+1 +2 ");
  tree.end_child(1);
  tree.end_child(2);
  EXPECT_EQ(tree.take_events(), "+1 f2 ");
  tree.execute(tree.policy.remove({1}, tree.now));
  EXPECT_EQ(tree.take_events(), "-1 f1 ");
  tree.stop();
  EXPECT_EQ(tree.take_events(), "asked finished ");
}

TEST(restart_policy, a_removed_child_is_not_restarted_with_its_group) {
  policy_driver tree({.restart_strategy = strategy::one_for_all}, three_children());
  tree.launch();
  tree.take_events();
  tree.ignores_stop = true;
  tree.execute(tree.policy.remove({2}, tree.now));
  tree.end_child(1);
  tree.ignores_stop = false;
  tree.end_child(2, exit_kind::shutdown);
  tree.end_child(3, exit_kind::shutdown);
  EXPECT_EQ(tree.take_events(), "-2 -3 f2 +1 +3 ");
}

TEST(restart_policy, a_child_stopped_with_its_group_will_restart_unless_it_is_temporary) {
  policy_driver tree({.restart_strategy = strategy::one_for_all},
                     {{.id = "a"}, {.id = "b"}, {.id = "c", .restart = restart_type::temporary}});
  tree.launch();
  tree.ignores_stop = true;
  tree.end_child(1);
  EXPECT_TRUE(tree.policy.may_restart({1}));
  EXPECT_TRUE(tree.policy.may_restart({2}));
  EXPECT_FALSE(tree.policy.may_restart({3}));
  EXPECT_FALSE(tree.policy.may_restart({4}));
}

TEST(restart_policy, nothing_starts_before_the_begin_and_an_end_before_it_finishes_once) {
  policy_driver tree({}, three_children());
  tree.execute(tree.policy.add({.id = "d"}, tree.now));
  tree.execute(tree.policy.wake(tree.now));
  EXPECT_EQ(tree.take_events(), "");
  tree.stop();
  tree.stop();
  EXPECT_EQ(tree.take_events(), "asked finished ");
  EXPECT_FALSE(tree.policy.has_been_ready());
}

TEST(restart_policy, a_wake_is_ordered_only_if_it_is_earlier_than_the_pending_one) {
  const auto pausing = [](const char* id, duration pause) {
    return child_spec{.id = id, .restart_backoff = {.base = pause}};
  };
  policy_driver tree({}, {pausing("a", 2s), pausing("b", 2s), pausing("c", 3s), pausing("d", 1s)});
  tree.launch().take_events();
  for (std::uint64_t child = 1; child <= 4; ++child) tree.end_child(child);
  EXPECT_EQ(tree.wakes, (std::multiset<time_point>{tree.now + 1s, tree.now + 2s}));
  tree.wait(3s);
  EXPECT_EQ(tree.take_events(), "+4 +1 +2 +3 ");
}

TEST(restart_policy, a_group_stops_at_once_and_starts_after_the_pause_of_the_child_that_ended) {
  policy_driver tree({.restart_strategy = strategy::one_for_all},
                     {{.id = "a"}, {.id = "b", .restart_backoff = {.base = 1s}}});
  tree.launch().take_events();
  tree.end_child(2);
  tree.execute(tree.policy.add({.id = "c"}, tree.now));
  tree.wait(1s - 1ns);
  EXPECT_EQ(tree.take_events(), "-1 ");
  tree.wait(1ns);
  EXPECT_EQ(tree.take_events(), "+1 +2 +3 ");
}

TEST(restart_policy, a_child_that_pauses_is_removed_at_once_and_one_that_runs_is_stopped_once) {
  policy_driver tree({}, {{.id = "a", .restart_backoff = {.base = 1s}}, {.id = "b"}});
  tree.launch().take_events();
  tree.ignores_stop = true;
  tree.end_child(1);
  for (const std::uint64_t child : {1U, 1U, 2U, 2U}) {
    tree.execute(tree.policy.remove({child}, tree.now));
  }
  EXPECT_EQ(tree.take_events(), "f1 -2 ");
  EXPECT_FALSE(tree.policy.may_restart({2}));
  tree.wait(5s);
  EXPECT_EQ(tree.take_events(), "x2 f2 ");
  EXPECT_EQ(tree.policy.deaths(), 1u);
}

TEST(restart_policy, a_child_that_has_ended_for_good_does_not_restart_unless_all_do) {
  policy_driver tree({}, {{.id = "a", .restart = restart_type::transient},
                          {.id = "b", .restart = restart_type::temporary}});
  tree.launch();
  tree.end_child(1, exit_kind::normal);
  EXPECT_FALSE(tree.policy.may_restart({1}));
  tree.ignores_stop = true;
  tree.stop();
  EXPECT_TRUE(tree.policy.may_restart({2})) << "the parent may start the supervisor again";
}

TEST(restart_policy, the_first_reason_to_give_up_counts_and_later_ends_restart_nothing) {
  policy_driver tree({.max_restarts = 0}, three_children());
  tree.launch().take_events();
  tree.ignores_stop = true;
  tree.end_child(2);
  tree.stop();
  EXPECT_FALSE(tree.policy.may_restart({1}));
  tree.end_child(1);
  tree.end_child(3, exit_kind::shutdown);
  EXPECT_EQ(tree.take_events(), "gives-up -3 finished ");
  EXPECT_EQ(tree.policy.restarts(), 1u);
  EXPECT_EQ(tree.policy.deaths(), 2u);
}

TEST(restart_policy, a_stop_cancels_the_pauses_of_children_and_of_groups) {
  for (const auto restart_strategy : {strategy::one_for_one, strategy::rest_for_one}) {
    restart_policy policy(
        {.restart_strategy = restart_strategy},
        {{.id = "a", .shutdown_time = std::nullopt}, {.id = "b", .restart_backoff = {.base = 1s}}});
    const time_point now;
    static_cast<void>(policy.begin(now));
    static_cast<void>(policy.started({1}, {1}, now));
    EXPECT_EQ(policy.start_failed({2}, {1}, now, 0.5), commands{wake_at{now + 1s}});
    EXPECT_EQ(policy.end(now), (commands{give_up{}, stop{{1}}}));
    EXPECT_EQ(policy.wake(now), commands{});
  }
}

TEST(restart_policy, the_end_of_a_child_that_is_not_significant_does_not_end_the_supervisor) {
  for (const auto shutdown_on : {auto_shutdown::any, auto_shutdown::all}) {
    policy_driver tree({.shutdown_on = shutdown_on},
                       {{.id = "a", .restart = restart_type::temporary}});
    tree.launch().end_child(1);
    EXPECT_EQ(tree.take_events(), "+1 ready ");
  }
}

}  // namespace
}  // namespace troupe::supervision::test
