// A node serves a key in memory only while it knows that it owns it: in a minority, in a half, and after a restart.

#include <troupe/ids.hpp>
#include <troupe/rng.hpp>

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "actors/cluster/calls/open_call.hpp"
#include "actors/cluster/cluster_context.hpp"
#include "actors/cluster/membership/cluster_readiness.hpp"
#include "actors/cluster/membership/former_members.hpp"
#include "actors/cluster/membership/split_ledger.hpp"
#include "chaos/cluster/key_succession.hpp"
#include "chaos/cluster/simulated_cluster.hpp"
#include "chaos/cluster/simulated_member.hpp"
#include "messages/cluster.pb.h"
#include "runtime/cluster/cluster_state.hpp"
#include "tests/actors/cluster/cluster_fixture.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/sample_size.hpp"

namespace troupe::cluster {
namespace {

constexpr voter_id ann{.node_id = 1, .incarnation = 1};
constexpr voter_id bob{.node_id = UINT64_MAX, .incarnation = 1};
constexpr voter_id cat{.node_id = 3, .incarnation = 1};

split_claim claim_against(voter_id asker, voter_id other) {
  return {.asker = asker, .own_half = {asker}, .other_half = {other}, .time_ms = 100};
}

TEST(the_split_ledger, bars_the_other_half_for_the_time_of_a_claim) {
  split_ledger first("");
  EXPECT_EQ(first.decide(claim_against(ann, bob), 1000), split_verdict::granted);
  split_ledger ledger(first.text());
  EXPECT_EQ(ledger.decide(claim_against(bob, ann), 1099), split_verdict::denied);
  EXPECT_EQ(ledger.decide({.asker = cat, .own_half = {cat, bob}}, 1099), split_verdict::denied);
  EXPECT_EQ(ledger.decide(claim_against(bob, ann), 1100), split_verdict::granted);
  EXPECT_EQ(ledger.text(), "1 1 1200\n");
}

TEST(the_split_ledger, bars_an_evicted_incarnation_for_good) {
  split_ledger ledger("");
  split_claim eviction = claim_against(ann, bob);
  eviction.to_evict = {bob};
  EXPECT_EQ(ledger.decide(eviction, 0), split_verdict::granted);
  EXPECT_EQ(ledger.decide(claim_against(ann, bob), 1), split_verdict::granted);
  EXPECT_EQ(ledger.decide(claim_against(bob, ann), INT64_MAX / 2), split_verdict::evicted);
  EXPECT_EQ(ledger.decide(claim_against({bob.node_id, 2}, ann), INT64_MAX / 2),
            split_verdict::granted);
}

TEST(the_split_ledger, forgets_the_oldest_bar_beyond_its_limit) {
  split_ledger ledger("");
  for (std::uint64_t number = 0; number <= split_ledger::max_bars; ++number)
    std::ignore = ledger.decide({.to_evict = {{number, 1}}}, 0);
  EXPECT_EQ(ledger.decide({.asker = {0, 1}}, 0), split_verdict::granted);
  EXPECT_EQ(ledger.decide({.asker = {1, 1}}, 0), split_verdict::evicted);
}

class owners : public cluster_fixture {
 protected:
  /// The last `without_store` of them name no arbiter, like release 0.7.0. Each node has counted one key once.
  void start_with(std::size_t count, std::size_t without_store = 0) {
    nodes.add_service("memory", wire::Offer::KEYED_IN_MEMORY);
    for (std::size_t host = 0; host < count; ++host) {
      nodes.start(host, {.seeds = {0}, .shares_store = host + without_store < count});
      wait(10ms);
    }
    wait(2s);
    ASSERT_TRUE(come_to_agree());
    for (std::size_t host = 0; host < count; ++host) {
      keys[host] = key_of(host, "memory");
      ASSERT_EQ(count_at(host, host), "1");
    }
  }
  /// Calls the key that `first_owner` had at the start.
  std::string count_at(std::size_t caller, std::size_t first_owner, duration time = 50ms) {
    return call(caller, request_for("memory", keys.at(first_owner), time));
  }
  /// Returns how many calls have failed.
  int count_for(duration time, std::size_t host) {
    int failures = 0;
    for (const time_point end = world.events.now() + time; world.events.now() < end; wait(50ms))
      failures += count_at(host, host) == "unavailable" ? 1 : 0;
    return failures;
  }

  std::map<std::size_t, std::string> keys;
};

TEST_F(owners, a_minority_stops_as_soon_as_it_knows_and_keeps_its_states_for_a_short_partition) {
  start_with(3);
  nodes.isolate({2});
  ASSERT_TRUE(nodes.run_until([&] { return view(2).partitioned; }, 2s));
  EXPECT_EQ(count_at(2, 2), "unavailable");
  EXPECT_TRUE(contains(last_error.text, "partitioned from the majority"));
  world.network.heal();
  EXPECT_EQ(count_at(2, 2, 3s), "2");
}

TEST_F(owners, a_node_that_hears_all_but_is_not_heard_stops_before_it_is_declared_down) {
  start_with(3);
  nodes.isolate({2}, true, false);
  wait(3500ms);
  EXPECT_EQ(states(0), "up up suspect");
  EXPECT_EQ(count_at(2, 2), "unavailable");
}

TEST_F(owners, a_node_that_wakes_up_serves_no_call_with_a_state_that_was_replaced) {
  start_with(3);
  std::string outcome;
  call_request first = request_for("memory", keys[2], 10s);
  first.done = [&](const wire::Reply& reply) { outcome = reply.payload() + reply.error_code(); };
  nodes[2].pause();
  // It runs before the node's next tick.
  nodes[2].run([&] { nodes[2].state().outgoing().start(std::move(first)); });
  wait(6s);
  EXPECT_EQ(count_at(0, 2, 1s), "1");
  EXPECT_EQ(count_at(0, 2, 1s), "2");
  nodes.isolate({2});
  nodes[2].resume();
  wait(6s);
  EXPECT_EQ(outcome, "unavailable");
}

TEST_F(owners, the_keys_of_a_removed_member_begin_only_when_it_must_have_stopped) {
  start_with(3);
  nodes.isolate({2});
  ASSERT_TRUE(nodes.run_until([&] { return states(0) == "up up suspect"; }, 2s));
  on(0, [](cluster_state& state) { EXPECT_FALSE(state.remove("node-2")); });
  EXPECT_EQ(count_at(0, 2, 2s), "unavailable");
  EXPECT_EQ(count_at(0, 2, 2s), "1");
}

TEST_F(owners, a_node_that_joins_a_minority_does_not_make_it_a_second_majority) {
  start_with(2, 2);
  nodes.isolate({1});
  wait(6s);
  world.network.cut(0, 2);
  world.network.cut(2, 0);
  nodes.start(2, {.seeds = {1}, .shares_store = false});
  wait(20s);
  EXPECT_EQ(states(1), "suspect up joining");
  EXPECT_EQ(count_at(1, 1), "unavailable");
}

class owners_of_which_one_misses_an_eviction : public owners {
 protected:
  /// Node 0 evicts node 1 with the vote of node 2, which is cut off just before it would hear of that.
  void SetUp() override {
    start_with(3);
    nodes.isolate({1});
    ASSERT_TRUE(nodes.run_until([&] { return states(0) == "up suspect up"; }, 2s));
    wait(2700ms);
    nodes.isolate({2});
    nodes[2].pause();
    ASSERT_TRUE(nodes.run_until([&] { return states(0) == "up down up"; }, 1s));
    wait(10s);
  }
};

TEST_F(owners_of_which_one_misses_an_eviction, do_not_shrink_to_the_one_that_knows_it) {
  EXPECT_EQ(states(0), "up down suspect");
  EXPECT_EQ(count_at(0, 0), "unavailable");
  world.network.heal();
  nodes[2].resume();
  EXPECT_TRUE(come_to_agree());
  EXPECT_EQ(count_at(0, 0, 5s), "2");
}

TEST_F(owners_of_which_one_misses_an_eviction, go_on_when_an_operator_removes_it) {
  on(0, [](cluster_state& state) { EXPECT_FALSE(state.remove("node-2")); });
  EXPECT_EQ(count_at(0, 0, 5s), "2");
}

TEST_F(owners, shrink_to_one_if_each_eviction_is_known_before_the_next_loss) {
  start_with(3);
  nodes.kill(1);
  wait(5s);
  nodes.kill(2);
  EXPECT_EQ(count_for(5s, 0), 0);
  EXPECT_EQ(states(0), "up down down");
}

TEST_F(owners, recover_after_all_have_been_paused_for_so_long_that_each_counts_itself_as_down) {
  start_with(3);
  for (const std::size_t host : nodes.hosts()) nodes[host].pause();
  wait(11min);
  for (const std::size_t host : nodes.hosts()) nodes[host].resume();
  wait(10s);
  EXPECT_EQ(states(0), "up up up");
  EXPECT_NE(count_at(0, 1, 5s), "unavailable");
}

TEST_F(owners, one_of_two_lost_nodes_of_three_restores_the_majority_by_its_restart) {
  start_with(3, 3);
  nodes.kill(0);
  nodes.kill(1);
  wait(10s);
  nodes.start(1, {.seeds = {2}, .shares_store = false});
  wait(6s);
  EXPECT_EQ(states(2), "down up up");
}

class two_owners : public owners, public testing::WithParamInterface<std::size_t> {
 protected:
  const std::size_t lost = GetParam();
  const std::size_t survivor = 1 - lost;
};
INSTANTIATE_TEST_SUITE_P(losing, two_owners, testing::Values(0, 1));

TEST_P(two_owners, survive_a_crash_of_either_without_a_pause) {
  start_with(2);
  nodes.kill(lost);
  EXPECT_EQ(count_for(4s, survivor), 0);
  EXPECT_EQ(logged("partitioned"), 0);
  EXPECT_EQ(count_at(survivor, lost), "1");
}

TEST_P(two_owners, go_on_at_the_one_that_the_store_has_chosen_although_the_other_wakes_up) {
  start_with(2);
  nodes.isolate({lost});
  nodes[lost].pause();
  EXPECT_EQ(count_for(5s, survivor), 0);
  EXPECT_EQ(count_at(survivor, lost), "1");
  nodes[lost].resume();
  EXPECT_EQ(count_at(lost, lost, 1min), "unavailable");
  EXPECT_EQ(nodes.count(event::evicted), 1U);
  world.network.heal();
  EXPECT_EQ(count_at(lost, lost, 5s), "2");
}

TEST_P(two_owners, do_not_both_serve_if_one_returns_just_as_the_other_is_paused) {
  start_with(2);
  nodes[lost].pause();
  wait(5s);
  // The survivor is paused before it reads that the other is up again.
  world.on_frame = [&](const wire::Frame& sent) {
    for (const wire::Member& record : sent.view().members()) {
      if (record.incarnation() == 2) nodes[survivor].pause();
    }
  };
  nodes[lost].resume();
  ASSERT_TRUE(nodes.run_until([&] { return nodes[survivor].is_paused(); }, 2s));
  wait(5s);
  EXPECT_EQ(count_at(lost, survivor, 1s), "unavailable");
  world.on_frame = nullptr;
  nodes[survivor].resume();
  EXPECT_EQ(count_at(survivor, survivor, 5s), "2");
  EXPECT_EQ(count_at(lost, survivor, 5s), "3");
}

TEST_P(two_owners, keep_no_stale_key_after_the_winner_has_forgotten_the_other) {
  start_with(2);
  EXPECT_EQ(count_at(lost, lost), "2");
  nodes.isolate({lost});
  nodes[lost].pause();
  wait(5s);
  nodes[lost].resume();
  EXPECT_EQ(count_at(survivor, lost), "1");
  wait(11min);
  world.network.heal();
  ASSERT_TRUE(come_to_agree());
  EXPECT_EQ(count_at(lost, lost, 5s), "2");
}

TEST_P(two_owners, both_stop_while_the_store_cannot_decide) {
  start_with(2);
  world.is_store_down = true;
  nodes[lost].pause();
  wait(3s);
  EXPECT_EQ(count_at(survivor, survivor), "unavailable");
  EXPECT_EQ(nodes.count(event::declared_down), 0U);
  world.is_store_down = false;
  EXPECT_EQ(count_at(survivor, survivor, 1s), "2");
}

TEST_P(two_owners, outlast_a_pause_of_two_seconds) {
  start_with(2);
  nodes[lost].pause();
  wait(2s);
  nodes[lost].resume();
  EXPECT_EQ(count_at(survivor, lost, 1s), "2");
  wait(10s);
  EXPECT_EQ(nodes.count(event::declared_down) + nodes.count(event::evicted), 0U);
}

TEST_F(owners, of_two_halves_that_reach_the_store_the_oldest_goes_on_and_the_other_stays_out) {
  start_with(4);
  nodes.isolate({1, 2});
  EXPECT_EQ(count_for(6s, 3), 0);
  EXPECT_EQ(states(3), "up down down up");
  nodes.kill(0);
  nodes.kill(3);
  wait(1min);
  EXPECT_EQ(count_at(1, 1), "unavailable");
  EXPECT_EQ(count_at(2, 2), "unavailable");
}

TEST_F(owners, an_outage_of_the_store_alone_stops_no_key) {
  start_with(2);
  world.is_store_down = true;
  EXPECT_EQ(count_for(10s, 0), 0);
  EXPECT_EQ(count_for(10s, 1), 0);
}

TEST_F(owners, the_store_decides_nothing_while_one_member_does_not_name_it) {
  start_with(4, 1);
  nodes.kill(0);
  nodes.kill(3);
  wait(20s);
  EXPECT_EQ(states(1), "suspect up up suspect");
  EXPECT_EQ(count_at(1, 1), "unavailable");
  EXPECT_EQ(logged("split_decided"), 0);
}

TEST_F(owners, the_oldest_needs_no_store_while_the_other_does_not_name_it) {
  start_with(2, 1);
  world.is_store_down = true;
  nodes.isolate({1});
  EXPECT_EQ(count_for(6s, 0), 0);
  EXPECT_EQ(states(0), "up down");
}

class a_restarted_first_node : public owners {
 protected:
  void SetUp() override {
    nodes.add_service("stored", wire::Offer::KEYED_IN_STORE);
    start_with(2);
    on(0, [&](cluster_state& state) { state.leave(world.events.now() + 5s); });
    ASSERT_TRUE(nodes.run_until([&] { return nodes[0].state().has_departed(); }, 5s));
    remembered = nodes[0].state().members_to_remember();
    nodes.kill(0);
    wait(3s);
  }
  serving_ability ability() { return nodes[0].state().ability(serving_ability::full); }

  remembered_members remembered;
};

TEST_F(a_restarted_first_node, asks_its_members_at_once_and_gets_its_states_back) {
  nodes.start(0, {.remembered = remembered});
  EXPECT_EQ(ability(), serving_ability::awaiting_members);
  EXPECT_EQ(count_at(0, 0, 300ms), "2");
  EXPECT_EQ(count_at(0, 1), "2");
  EXPECT_EQ(ability(), serving_ability::full);
}

TEST_F(a_restarted_first_node, that_remembers_nothing_waits_to_be_dialed) {
  nodes.start(0, {.remembered = {.is_complete = false}});
  EXPECT_EQ(count_at(0, 0, 2s), "2");
}

TEST_F(a_restarted_first_node, goes_on_alone_after_seven_intervals_if_its_members_have_ended) {
  nodes.kill(1);
  nodes.start(0, {.remembered = remembered});
  EXPECT_EQ(count_at(0, 0, 1399ms), "unavailable");
  wait(1ms);
  EXPECT_EQ(count_at(0, 0), "1");
  EXPECT_EQ(nodes[0].state().members_to_remember(), remembered_members());
}

TEST_F(a_restarted_first_node, awaits_a_silent_member_and_so_does_a_newcomer) {
  nodes.start(0, {.remembered = remembered});
  nodes.start(2, {.seeds = {0}});
  nodes.isolate({1});
  wait(1min);
  EXPECT_EQ(states(0), "up suspect up");
  EXPECT_EQ(ability(), serving_ability::awaiting_members);
  EXPECT_EQ(call(0, "stored", "any"), "unavailable");
  for (const std::size_t first_owner : {0U, 1U}) {
    EXPECT_EQ(count_at(2, first_owner), "unavailable");
    EXPECT_EQ(count_at(0, first_owner), "unavailable");
  }
  EXPECT_TRUE(contains(last_error.text, "former members"));
  EXPECT_TRUE(nodes[0].state().members_to_remember().addresses.contains("node-1"));
  world.network.heal();
  EXPECT_EQ(count_at(0, 0, 5s), "2");
}

TEST_F(a_restarted_first_node, goes_on_when_an_operator_removes_the_silent_member) {
  nodes[1].pause();
  nodes.start(0, {.remembered = remembered});
  wait(10s);
  on(0, [](cluster_state& state) { EXPECT_FALSE(state.remove("node-1")); });
  EXPECT_EQ(count_at(0, 0), "1");
  EXPECT_EQ(states(0), "up");
}

class a_first_node_beside_a_minority : public owners, public testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(with_store, a_first_node_beside_a_minority, testing::Bool());

TEST_P(a_first_node_beside_a_minority, does_not_make_it_a_second_majority_by_its_restart) {
  start_with(3, GetParam() ? 0 : 3);
  on(0, [&](cluster_state& state) { state.leave(world.events.now() + 5s); });
  ASSERT_TRUE(nodes.run_until([&] { return nodes[0].state().has_departed(); }, 5s));
  const remembered_members remembered = nodes[0].state().members_to_remember();
  wait(1s);
  nodes.isolate({1});
  nodes.kill(0);
  wait(6s);
  nodes.start(0, {.shares_store = GetParam(), .remembered = remembered});
  for (const std::size_t first_owner : {0U, 1U, 2U}) {
    EXPECT_EQ(count_at(0, first_owner, 6s), "unavailable");
    EXPECT_EQ(count_at(2, first_owner, 1s), "unavailable");
  }
  EXPECT_EQ(count_at(1, 1), "2");
  world.network.heal();
  EXPECT_TRUE(come_to_agree());
  EXPECT_EQ(count_at(0, 1, 5s), "3");
}

TEST_F(owners, a_first_node_that_has_crashed_gets_its_vote_back) {
  start_with(3, 3);
  const remembered_members remembered = nodes[0].state().members_to_remember();
  nodes.kill(0);
  nodes.kill(1);
  wait(10s);
  nodes.start(0, {.shares_store = false, .remembered = remembered});
  wait(6s);
  EXPECT_EQ(states(2), "up down up");
}

TEST_F(owners, copies_of_one_store_decide_nothing) {
  nodes.add_service("memory", wire::Offer::KEYED_IN_MEMORY);
  nodes.start(0, {});
  nodes.start(1, {.seeds = {0}}).state().arbiter().locate_store = [] { return "elsewhere"; };
  wait(2s);
  nodes.kill(0);
  wait(10s);
  EXPECT_EQ(states(1), "suspect up");
}

/// Two to five nodes call six keys while drawn faults overlap. In a quarter of the seeds, a member names no arbiter.
class drawn_splits : public cluster_fixture, public testing::WithParamInterface<std::uint32_t> {
 protected:
  void SetUp() override {
    nodes.add_service("memory", wire::Offer::KEYED_IN_MEMORY);
    world.on_change = [this](const wire::Call& sent, std::uint64_t predecessor) {
      world.require(succession_.add({.key = sent.key(),
                                     .request = sent.request_id(),
                                     .predecessor = predecessor,
                                     .call_time = call_times_.at(sent.request_id()),
                                     .time = world.events.now()}),
                    "no key has two owners");
    };
    const bool has_old_member = random_.chance(0.25);
    for (std::size_t host = 0; host < size; ++host)
      nodes.start(host, {.seeds = {0}, .shares_store = host != 1 || !has_old_member});
    wait(2s);
  }
  // A node that is paused finds its calls when it wakes up.
  void call_for(duration time) {
    for (const time_point end = world.events.now() + time; world.events.now() < end; wait(40ms)) {
      call_request request = request_for("memory", std::to_string(random_.below(6)), 8s);
      request.call.set_request_id(call_times_.size() + 1);
      request.done = [](const wire::Reply&) {};
      call_times_[request.call.request_id()] = world.events.now();
      chaos::simulated_member& caller = nodes[random_.below(size)];
      caller.run([&caller, request] { caller.state().outgoing().start(call_request(request)); });
    }
  }
  void disturb() {
    const std::size_t host = random_.below(size);
    const std::size_t other = random_.below(size);
    switch (random_.below(9)) {
      case 0: nodes.isolate({host}); break;
      case 1: nodes.isolate({host, other}); break;
      case 2: nodes.isolate({host}, other % 2 == 0, other % 2 != 0); break;
      case 3: world.network.cut(host, other); break;
      case 4: nodes[host].pause(); break;
      case 5: world.is_store_down = true; break;
      case 6: world.hosts_without_store.insert(host); break;
      default: heal();
    }
    call_for(random_.between(0s, 6s));
  }
  void heal() {
    world.network.heal();
    world.is_store_down = false;
    world.hosts_without_store.clear();
    for (const std::size_t host : nodes.hosts()) nodes[host].resume();
  }

  const std::size_t size = 2 + (GetParam() % 4);

 private:
  rng random_{GetParam()};
  chaos::key_succession succession_;
  std::map<std::uint64_t, time_point> call_times_;
};
// Members return together with others that are down, and do not know it yet, or just before a further cut.
INSTANTIATE_TEST_SUITE_P(returns, drawn_splits, testing::Values(111U, 237U, 318U, 885U));
// The cluster shrinks step by step, and then those meet that it has evicted.
INSTANTIATE_TEST_SUITE_P(shrinks, drawn_splits, testing::Values(149U, 1490U, 1701U));
INSTANTIATE_TEST_SUITE_P(seed, drawn_splits, testing::Range(0U, sample_size(16, 2000)));

TEST_P(drawn_splits, never_give_a_key_two_owners) {
  for (int step = 0; step < 12; ++step) disturb();
  heal();
  call_for(8s);
  EXPECT_TRUE(world.violations.empty()) << world.violations.front();
  EXPECT_TRUE(come_to_agree());
  world.on_change = [](const wire::Call&, std::uint64_t) {};
  for (const std::size_t host : nodes.hosts())
    EXPECT_EQ(call(host, "memory", "new"), std::to_string(host + 1));
}

}  // namespace
}  // namespace troupe::cluster
