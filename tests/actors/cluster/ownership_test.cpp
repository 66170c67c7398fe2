#include "actors/cluster/calls/incoming_calls.hpp"
#include "tests/actors/cluster/cluster_fixture.hpp"

namespace troupe::cluster {
namespace {

class keys : public cluster_fixture {
 protected:
  void start_with(std::size_t count, key_limits limits = {}) {
    nodes.add_service("memory", wire::Offer::KEYED_IN_MEMORY, true, limits);
    nodes.add_service("store", wire::Offer::KEYED_IN_STORE, true, limits);
    start(count);
  }
  std::string call_both(std::size_t host, const std::string& key) {
    return concat({call(host, "memory", key), " ", call(host, "store", key)});
  }
};

TEST_F(keys, a_key_has_1_to_512_bytes_of_any_value) {
  start_with(2);
  EXPECT_EQ(call_both(0, ""), "bad_input bad_input");
  EXPECT_EQ(call_both(0, std::string(512, '\0')), "1 1");
  EXPECT_EQ(call_both(0, std::string(513, '\0')), "too_large too_large");
  EXPECT_EQ(call_both(0, "\xff"), "1 1");
  EXPECT_EQ(call_both(0, "%ff"), "1 1");
}

TEST_F(keys, after_a_crash_a_key_starts_empty_or_from_the_store) {
  start_with(3);
  const auto key = key_of(2, "memory");
  EXPECT_EQ(call_both(0, key), "1 1");
  nodes.kill(2);
  wait(4s);
  EXPECT_EQ(call_both(0, key), "1 2");
}

TEST_F(keys, a_minority_serves_no_key_and_drops_those_that_the_majority_has_begun) {
  start_with(3);
  const auto key = key_of(2, "memory");
  EXPECT_EQ(call_both(2, key), "1 1");
  nodes.isolate({2});
  wait(6s);
  EXPECT_EQ(call(2, "memory", key), "unavailable");
  EXPECT_TRUE(contains(last_error.text, "partitioned"));
  EXPECT_EQ(call(2, "store", key), "unavailable");
  EXPECT_TRUE(contains(last_error.text, "partitioned"));
  EXPECT_EQ(call_both(0, key), "1 2");
  world.network.heal();
  ASSERT_TRUE(come_to_agree());
  EXPECT_EQ(call_both(2, key), "2 3");
}

TEST_F(keys, more_keys_than_fit_in_one_window_all_move_before_the_node_is_drained) {
  start_with(2);
  for (int key = 0; key < 1000; ++key) begin_call(0, request_for("memory", std::to_string(key)));
  wait(1s);
  on(1, [](cluster_state& state) { state.set_draining(true); });
  ASSERT_TRUE(nodes.run_until([&] { return view(1).drained; }, 200ms));
  EXPECT_EQ(view(0).keys, 1000U);
  EXPECT_EQ(view(1).keys, 0U);
}

TEST_F(keys, a_node_that_leaves_gives_its_keys_to_one_that_only_drains) {
  start_with(2);
  const auto key = key_of(1, "memory");
  EXPECT_EQ(call(0, "memory", key), "1");
  on(0, [](cluster_state& state) { state.set_draining(true); });
  on(1, [&](cluster_state& state) { state.leave(world.events.now() + 5s); });
  wait(1s);
  EXPECT_EQ(call(0, "memory", key), "2");
}

TEST_F(keys, a_node_that_the_majority_has_forgotten_drops_its_keys_all_the_same) {
  start_with(3);
  const auto key = key_of(2, "memory");
  for (const auto* count : {"1", "2", "3"}) EXPECT_EQ(call(2, "memory", key), count);
  nodes.isolate({2});
  wait(member_table::retention + 10s);
  EXPECT_EQ(call(0, "memory", key), "1");
  world.network.heal();
  ASSERT_TRUE(come_to_agree());
  EXPECT_EQ(call(2, "memory", key), "2");
}

TEST_F(keys, beyond_max_keys_a_stored_key_makes_room) {
  start_with(1, {.max_keys = 2});
  EXPECT_EQ(call(0, "store", "a"), "1");
  EXPECT_EQ(call(0, "store", "b"), "1");
  EXPECT_EQ(call(0, "store", "c"), "1");
  EXPECT_EQ(call(0, "store", "a"), "2");
  EXPECT_EQ(view(0).keys, 2U);
}

TEST_F(keys, an_idle_stored_key_leaves_the_memory) {
  start_with(1, {.idle_time = 10s});
  EXPECT_EQ(call(0, "store", "a"), "1");
  wait(9900ms);
  EXPECT_EQ(call(0, "store", "a"), "2");
  wait(10'100ms);
  EXPECT_EQ(view(0).keys, 0U);
  EXPECT_EQ(call(0, "store", "a"), "3");
}

TEST_F(keys, a_request_that_fails_leaves_no_key_behind) {
  start_with(1);
  world.on_execution = [](auto&&...) { return error{errc::bad_input, "no"}; };
  EXPECT_EQ(call_both(0, "a"), "bad_input bad_input");
  EXPECT_EQ(view(0).keys, 0U);
}

class singletons : public cluster_fixture {
 protected:
  void SetUp() override {
    nodes.add_service("ledger", wire::Offer::SINGLETON);
    start(3);
  }
  std::optional<std::size_t> owner() {
    for (const auto host : nodes.hosts()) {
      if (nodes[host].runs_singleton()) return host;
    }
    return std::nullopt;
  }
};

TEST_F(singletons, the_owner_keeps_its_lease_and_the_others_do_not_ask_for_it) {
  const auto other = (owner().value() + 1) % 3;
  nodes[other].store_writes = 0;
  wait(1min);
  EXPECT_EQ(nodes.count(event::lease_acquired), 1U);
  EXPECT_EQ(nodes[other].store_writes, 0U);
}

TEST_F(singletons, a_drain_moves_it_without_waiting_for_the_lease_unless_no_node_is_left) {
  for (const bool moves : {true, true, false}) {
    const auto before = owner().value();
    on(before, [](cluster_state& state) { state.set_draining(true); });
    wait(700ms);
    EXPECT_EQ(owner().value() != before, moves);
    EXPECT_TRUE(view(before).drained);
  }
}

TEST_F(singletons, a_paused_owner_that_wakes_up_is_fenced_off) {
  const auto paused = owner().value();
  nodes[paused].pause();
  wait(6s);
  EXPECT_NE(owner().value(), paused);
  nodes[paused].resume();
  wait(1s);
  EXPECT_EQ(world.tables.status().fenced_writes, 1U);
}

TEST_F(singletons, it_outlasts_a_short_outage_of_the_store_and_stops_in_a_long_one) {
  world.is_store_down = true;
  wait(3s);
  EXPECT_TRUE(owner());
  wait(1500ms);
  EXPECT_FALSE(owner());
  world.is_store_down = false;
  wait(6s);
  EXPECT_TRUE(owner());
}

}  // namespace
}  // namespace troupe::cluster
