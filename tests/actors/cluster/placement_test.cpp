#include "actors/cluster/membership/cluster_readiness.hpp"
#include "actors/cluster/membership/store_watch.hpp"
#include "tests/actors/cluster/cluster_fixture.hpp"

namespace troupe::cluster {
namespace {

class lost_store : public cluster_fixture {
 protected:
  void SetUp() override {
    nodes.add_service("store", wire::Offer::KEYED_IN_STORE);
    start(3);
    key = key_of(0, "store");
  }
  std::size_t owners() {
    return service_directory(nodes[1].state().members()).find("store")->owners.size();
  }
  serving_ability ability(std::size_t host) {
    return nodes[host].state().ability(serving_ability::never_joined);
  }
  void lose_store(const chaos::host_set& hosts) {
    world.hosts_without_store = hosts;
    EXPECT_EQ(call(1, "store", key), "unavailable");
  }

  std::string key;
};

TEST_F(lost_store, a_member_that_alone_has_lost_it_hands_over_its_keys_and_passes_calls_on) {
  lose_store({0});
  wait(6200ms);
  EXPECT_EQ(owners(), 3U);
  wait(500ms);
  EXPECT_EQ(owners(), 2U);
  EXPECT_EQ(call(0, "store", key), "1");
  EXPECT_EQ(ability(0), serving_ability::full);
  world.hosts_without_store.clear();
  wait(5s);
  EXPECT_EQ(owners(), 3U);
  EXPECT_EQ(call(0, "store", key), "2");
}

TEST_F(lost_store, nothing_moves_if_all_have_lost_it_even_if_the_others_are_idle) {
  lose_store({0, 1, 2});
  wait(15s);
  EXPECT_EQ(ability(2), serving_ability::no_shared_state);
  world.hosts_without_store.clear();
  wait(1200ms);
  EXPECT_EQ(ability(2), serving_ability::full);
  EXPECT_EQ(logged("placement_left"), 0);
}

TEST_F(lost_store, one_failure_costs_one_probe) {
  lose_store({0});
  world.hosts_without_store.clear();
  nodes[0].store_writes = 0;
  wait(10s);
  EXPECT_EQ(nodes[0].store_writes + nodes[1].store_writes, 1U);
}

TEST_F(lost_store, a_member_that_loses_it_again_stays_away_twice_as_long) {
  for (const duration return_time : {3s, 6s, 12s}) {
    lose_store({0});
    wait(7s);
    world.hosts_without_store.clear();
    wait(return_time - 200ms);
    EXPECT_EQ(owners(), 2U);
    wait(1400ms);
    EXPECT_EQ(owners(), 3U);
  }
}

TEST_F(lost_store, the_oldest_member_does_not_leave_the_cluster_to_a_wrong_store) {
  on(1, [](cluster_state& state) {
    state.members().update_self([](wire::Member& record) { record.set_store_id("wrong"); });
  });
  lose_store({0});
  wait(10s);
  EXPECT_NE(nodes[2].state().members().store_id(), "wrong");
}

TEST_F(lost_store, a_node_that_reaches_no_seed_has_never_joined) {
  nodes.start(3, {.seeds = {9}});
  wait(3s);
  EXPECT_EQ(ability(3), serving_ability::never_joined);
}

TEST_F(lost_store, a_new_stored_service_awaits_the_keys_in_the_memory_of_others_once) {
  const auto add_carts = [this](std::size_t host, wire::Offer::Kind kind) {
    wire::Offer carts;
    carts.set_service("carts");
    carts.set_kind(kind);
    on(host, [&](cluster_state& state) { state.incoming().offer(carts); });
    wait(300ms);
  };
  add_carts(0, wire::Offer::KEYED_IN_MEMORY);
  nodes[0].pause();
  add_carts(1, wire::Offer::KEYED_IN_STORE);
  EXPECT_EQ(ability(1), serving_ability::awaiting_keys);
  nodes[0].resume();
  wait(300ms);
  EXPECT_EQ(ability(1), serving_ability::full);
  nodes[0].pause();
  add_carts(2, wire::Offer::KEYED_IN_STORE);
  EXPECT_EQ(ability(1), serving_ability::full);
}

using paused_member = cluster_fixture;

TEST_F(paused_member, it_begins_only_the_calls_whose_deadlines_have_not_passed) {
  nodes.add_service("store", wire::Offer::KEYED_IN_STORE);
  start(2);
  const std::string key = key_of(1, "store");
  nodes[1].pause();
  begin_call(0, request_for("store", key, 495ms));
  const auto patient = begin_call(0, request_for("store", key, 600ms));
  wait(500ms);
  nodes[1].resume();
  wait(100ms);
  EXPECT_EQ(*patient, "1");
}

/// The clock of the caller is 4 hours ahead.
class clocks_of_a_link : public testing::Test {
 protected:
  static void greet(peer_clock& receiver, duration sent, duration arrival) {
    wire::Frame hello;
    hello.mutable_hello()->set_monotonic_ns(sent.count());
    receiver.receive(hello, time_point(arrival));
  }
  /// Of a call that had 2 s.
  duration remaining(duration sent, duration arrival) {
    frame.mutable_call()->set_monotonic_ns(sent.count());
    frame.mutable_call()->set_remaining_ns(duration(2s).count());
    of_caller.receive(frame, time_point(arrival));
    return duration(frame.call().remaining_ns());
  }

  peer_clock of_caller;
  wire::Frame frame;
};

TEST_F(clocks_of_a_link, a_call_loses_the_time_that_it_has_waited_less_a_thousandth) {
  greet(of_caller, 5h, 1h);
  EXPECT_EQ(remaining(5h, 1h + 1s), 1001ms);
  EXPECT_EQ(remaining(5h, 1h + 3s), 0s);
  EXPECT_EQ(remaining(5h + 3s, 1h + 3s), 2s);
}

TEST_F(clocks_of_a_link, a_clock_that_is_slow_by_a_thousandth_costs_no_time) {
  greet(of_caller, 5h, 1h);
  EXPECT_EQ(remaining(5h + 999s, 1h + 1000s), 2s);
}

TEST_F(clocks_of_a_link, an_echo_repairs_the_offset_after_a_clock_has_stood_still) {
  greet(of_caller, 5h, 1h);
  EXPECT_EQ(remaining(5h, 1h + 10s), 0s);
  peer_clock of_callee;
  greet(of_callee, 1h + 10s, 5h);
  wire::Frame heartbeat = of_callee.stamp_heartbeat({}, time_point(5h + 150ms));
  of_caller.receive(heartbeat, time_point(1h + 10'150ms));
  EXPECT_EQ(remaining(5h + 150ms, 1h + 10'150ms), 2s);
}

TEST_F(clocks_of_a_link, absurd_stamps_are_ignored) {
  greet(of_caller, 5h, 1h);
  for (const duration sent : {duration::max(), duration::min(), duration(5h)})
    EXPECT_EQ(remaining(sent, 1h), 2s);
}

TEST_F(clocks_of_a_link, an_invalidation_is_applied_however_late) {
  greet(of_caller, 5h, 1h);
  *frame.mutable_call() = order_call(wire::Order::INVALIDATE, "prices");
  EXPECT_EQ(remaining(5h, 2h), 2s);
}

}  // namespace
}  // namespace troupe::cluster
