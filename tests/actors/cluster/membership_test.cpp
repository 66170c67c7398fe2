#include "actors/cluster/membership/membership.hpp"

#include "tests/actors/cluster/cluster_fixture.hpp"

namespace troupe::cluster {
namespace {

TEST(failure_detector, irregular_heartbeats_get_more_time_but_never_more_than_seven_intervals) {
  const auto timeout_with = [](duration jitter) {
    time_point now;
    failure_detector detector(now, 200ms);
    for (int count = 0; count < 500; ++count)
      detector.heartbeat(now += 200ms + (count % 2 == 0 ? jitter : -jitter));
    return detector.timeout(200ms);
  };
  EXPECT_EQ(timeout_with(0ms), 1'048'800us);
  EXPECT_NEAR(in_milliseconds(timeout_with(120ms)), 600 + 5.61 * 120, 5);
  EXPECT_EQ(timeout_with(199ms), 1400ms);
}

using members = cluster_fixture;

TEST_F(members, records_give_the_same_table_in_any_order) {
  start(1);
  auto& context = nodes[0].state().context();
  const auto self = nodes[0].state().members().self().record;
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    rng random(seed);
    std::vector<wire::Member> records(20, self);
    for (auto& record : records) {
      record.set_name(std::to_string(random.below(4)));
      record.set_node_id(random.below(2));
      record.set_incarnation(1 + random.below(3));
      record.set_revision(random.below(3));
      record.set_state(static_cast<wire::Member::State>(random.below(4)));
    }
    const auto merged = [&] {
      std::shuffle(records.begin(), records.end(), random);
      member_table table(context, self);
      for (const auto& record : records) table.merge(record);
      return std::pair(table.digest(), table.size());
    };
    EXPECT_EQ(merged(), merged()) << "seed " << seed;
  }
}

TEST_F(members,
       a_closed_link_makes_a_suspect_at_once_and_a_majority_declares_it_after_14_intervals) {
  start(3);
  nodes.kill(2);
  wait(2ms);
  EXPECT_EQ(states(0), "up up suspect");
  wait(2797ms);
  EXPECT_EQ(states(0), "up up suspect");
  wait(210ms);
  EXPECT_EQ(states(0), "up up down");
  EXPECT_EQ(states(1), "up up down");
}

TEST_F(members, a_node_that_was_paused_suspects_nobody_for_that_time) {
  start(3);
  nodes[2].pause();
  wait(2s);
  nodes.isolate({2});
  nodes[2].resume();
  wait(1900ms);
  EXPECT_EQ(logged("node-2 member_suspect"), 0);
  EXPECT_EQ(logged("node-2 node_stalled"), 1);
  wait(200ms);
  EXPECT_EQ(logged("node-2 member_suspect"), 2);
}

TEST_F(members, of_two_equal_halves_the_one_with_the_oldest_member_goes_on) {
  start(4);
  nodes.isolate({1, 2});
  wait(6s);
  EXPECT_EQ(states(3), "up down down up");
  EXPECT_EQ(states(1), "suspect up up suspect");
  EXPECT_FALSE(view(3).partitioned);
  EXPECT_TRUE(view(1).partitioned);
}

TEST_F(members, a_member_that_only_a_minority_hears_stays_down_instead_of_flapping) {
  start(5);
  for (const auto host : {1U, 2U, 3U}) world.network.cut(4, host);
  wait(1min);
  EXPECT_EQ(states(0), "up up up up down");
  EXPECT_EQ(view(4).state, member_state::down);
  EXPECT_EQ(nodes.count(event::evicted), 1U);
}

TEST_F(members, the_sides_of_a_partition_find_each_other_after_one_has_forgotten_the_other) {
  start(3);
  nodes.isolate({2});
  wait(member_table::retention + 10s);
  EXPECT_EQ(states(0), "up up");
  world.network.heal();
  EXPECT_TRUE(come_to_agree());
}

TEST_F(members, an_operator_removes_suspects_when_no_majority_is_left) {
  start(3);
  on(2, [](cluster_state& state) {
    EXPECT_TRUE(contains(state.members().remove("node-0").text, "still responds"));
    EXPECT_EQ(state.members().remove("nobody").code, errc::bad_input);
  });
  nodes.kill(0);
  nodes.kill(1);
  wait(1min);
  EXPECT_TRUE(view(2).partitioned);
  for (const auto* name : {"node-0", "node-1"})
    on(2, [&](cluster_state& state) { EXPECT_FALSE(state.members().remove(name)); });
  EXPECT_TRUE(come_to_agree());
}

TEST_F(members, a_node_waits_for_a_seed_that_starts_later_and_logs_that_rarely) {
  nodes.start(1, {.seeds = {0, 1}});
  wait(2min);
  EXPECT_EQ(states(1), "joining");
  EXPECT_TRUE(contains(view(1).problem, "seed"));
  EXPECT_EQ(logged("connect_failed"), 3);
  nodes.start(0, {});
  EXPECT_TRUE(come_to_agree());
}

TEST_F(members, nodes_that_start_together_wait_for_the_slower_seed_that_is_up) {
  start(1);
  nodes[0].pause();
  for (const auto host : {1U, 2U}) nodes.start(host, {.seeds = {0, 1, 2}});
  wait(1s);
  EXPECT_EQ(states(1), "joining joining");
  nodes[0].resume();
  EXPECT_TRUE(come_to_agree());
}

TEST_F(members, nodes_start_a_cluster_only_with_more_than_half_of_their_seeds) {
  for (const auto host : {0U, 1U}) nodes.start(host, {.seeds = {0, 1, 2, 3}});
  wait(1min);
  EXPECT_EQ(states(1), "joining joining");
  nodes.start(2, {.seeds = {0, 1, 2, 3}});
  EXPECT_TRUE(come_to_agree());
}

TEST_F(members, a_new_node_whose_clock_is_behind_is_not_the_oldest) {
  start(1);
  nodes.start(1, {.seeds = {0}, .clock_error = -300s});
  ASSERT_TRUE(come_to_agree());
  nodes.isolate({1});
  wait(6s);
  EXPECT_EQ(states(0), "up down");
}

TEST_F(members, a_node_that_restarts_on_another_host_takes_over_its_name) {
  start(3);
  nodes.kill(2);
  nodes.start(7, {.name = "node-2", .seeds = {1}, .clock_error = -300s});
  EXPECT_TRUE(come_to_agree());
  EXPECT_EQ(view(0).members[2].address, "host-7:7000");
  EXPECT_EQ(nodes.count(event::clock_skew), 4U);
}

TEST_F(members, a_second_node_with_the_name_of_a_living_one_stays_outside) {
  start(3);
  nodes.start(7, {.name = "node-2", .seeds = {0, 2}});
  wait(30s);
  EXPECT_EQ(states(7), "joining");
  EXPECT_EQ(view(0).members[2].address, "host-2:7000");
  EXPECT_GT(rejections(0, rejection::duplicate_name), 0U);
  EXPECT_GT(
      logged("kind=by_peer reason=the nodes at host-2:7000 and host-7:7000 are both named node-2"),
      0);
}

TEST_F(members, of_two_nodes_that_both_got_in_with_one_name_the_younger_leaves) {
  start(3);
  world.network.cut(0, 2);
  wait(4s);
  nodes.start(7, {.name = "node-2", .seeds = {0}});
  for (const auto host : {1U, 2U}) world.network.cut(7, host);
  wait(20s);
  EXPECT_EQ(view(7).state, member_state::left);
  nodes.kill(7);
  world.network.heal();
  EXPECT_TRUE(come_to_agree());
}

TEST_F(members, nodes_that_leave_are_never_suspects_and_only_the_last_ones_are_remembered) {
  start(2);
  for (std::size_t host = 2; host < member_table::max_gone + 10; ++host) {
    nodes.start(host, {.seeds = {0}});
    ASSERT_TRUE(come_to_agree());
    on(host, [&](cluster_state& state) { state.leave(world.events.now() + 1min); });
    ASSERT_TRUE(nodes.run_until([&] { return nodes[host].state().has_departed(); }, 1s));
    nodes.kill(host);
  }
  wait(1s);
  EXPECT_EQ(nodes.count(event::suspected) + nodes.count(event::link_lost), 0U);
  EXPECT_EQ(view(0).members.size(), 2 + member_table::max_gone);
}

}  // namespace
}  // namespace troupe::cluster
