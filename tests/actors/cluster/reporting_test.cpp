// What a node tells its operators, and the limits of what it takes from others.

#include "actors/cluster/transport/handshake.hpp"
#include "tests/actors/cluster/cluster_fixture.hpp"

namespace troupe::cluster {
namespace {

using reports = cluster_fixture;

TEST_F(reports, each_step_of_a_crash_is_logged_and_counted) {
  start(3);
  EXPECT_EQ(logged("member_up"), 9);
  nodes.kill(2);
  wait(6s);
  for (const char* name : {"link_lost", "member_suspect", "member_down"})
    EXPECT_EQ(logged(name), 2) << name;
  EXPECT_EQ(nodes.count(event::link_lost), 2U);
  EXPECT_EQ(nodes.count(event::suspected), 2U);
  EXPECT_GE(nodes.count(event::declared_down), 1U);
  EXPECT_GE(nodes.count(event::connect_failed), 1U);
}

TEST_F(reports, so_is_each_step_of_a_partition) {
  start(3);
  nodes.isolate({2});
  wait(15s);
  EXPECT_EQ(logged("partitioned"), 1);
  EXPECT_GT(logged("no handshake in time"), 0);
  world.network.heal();
  ASSERT_TRUE(come_to_agree());
  EXPECT_EQ(nodes.count(event::evicted), 1U);
  EXPECT_GT(logged("member_heard_again"), 0);
}

TEST_F(reports, so_are_a_stall_a_drain_and_a_lease) {
  nodes.add_service("ledger", wire::Offer::SINGLETON);
  start(1);
  EXPECT_EQ(logged("lease_acquired"), 1);
  nodes[0].pause();
  wait(1s);
  nodes[0].resume();
  for (const bool drains : {true, true, false})
    on(0, [&](cluster_state& state) { state.set_draining(drains); });
  on(0, [&](cluster_state& state) { state.leave(world.events.now() + 5s); });
  wait(1s);
  for (const char* name :
       {"node_stalled", "draining", "resumed", "leaving", "lease_ended", "member_left"})
    EXPECT_EQ(logged(name), 1) << name;
  EXPECT_EQ(nodes.count(event::stalled), 1U);
  EXPECT_EQ(nodes.count(event::lease_lost), 1U);
}

TEST_F(reports, clocks_may_differ_by_30_seconds) {
  start(1);
  cluster_context& context = nodes[0].state().context();
  for (const int ahead_ms : {30'000, -30'000, -30'001}) {
    wire::Hello hello;
    hello.mutable_clock()->set_system_ms(context.clock_to_wire().system_ms() + ahead_ms);
    compare_clocks(hello, context);
  }
  EXPECT_EQ(logged("clock_skew"), 1);
  EXPECT_EQ(nodes.count(event::clock_skew), 1U);
}

TEST_F(reports, the_failures_of_100_keys_are_kept_for_ten_minutes) {
  nodes.add_service("cart", wire::Offer::KEYED_IN_MEMORY);
  start(1);
  world.on_execution = [](auto&&...) { return error{errc::internal, "no"}; };
  call(0, "cart", "0");
  for (int key = 0; key <= 100; ++key) call(0, "cart", std::to_string(key));
  const auto worst = [&] {
    std::vector<key_report> all;
    nodes[0].state().incoming().find_worst_keys(200,
                                                [&](const auto& found) { all = found.at("cart"); });
    return all;
  };
  wait(599s);
  ASSERT_EQ(worst().size(), 100U);
  EXPECT_EQ(std::pair(worst()[0].key, worst()[0].failures), std::pair(std::string("0"), 2UL));
  wait(2s);
  EXPECT_TRUE(worst().empty());
}

TEST_F(reports, a_key_that_is_used_does_not_keep_an_idle_one_in_memory) {
  nodes.add_service("cart", wire::Offer::KEYED_IN_STORE, true, {.idle_time = 10s});
  start(1);
  for (const char* key : {"busy", "idle"}) call(0, "cart", key);
  wait(6s);
  call(0, "cart", "busy");
  wait(6s);
  EXPECT_EQ(view(0).keys, 1U);
}

TEST(a_record_of_a_member, is_valid_up_to_each_limit) {
  wire::Member largest;
  largest.set_name(std::string(251, 'a') + "-_.:");
  largest.set_incarnation(1);
  largest.set_capacity(1);
  largest.set_address(std::string(512, 'a'));
  EXPECT_TRUE(is_valid(largest));
  for (void (*spoil)(wire::Member&) : std::initializer_list<void (*)(wire::Member&)>{
           [](wire::Member& record) { record.mutable_name()->push_back('a'); },
           [](wire::Member& record) { record.set_name("-a"); },
           [](wire::Member& record) { record.set_incarnation(0); },
           [](wire::Member& record) { record.set_capacity(0); },
           [](wire::Member& record) { record.mutable_address()->push_back('a'); },
           [](wire::Member& record) { record.set_version("\n"); },
           [](wire::Member& record) { record.add_offers()->set_service("\n"); },
           [](wire::Member& record) { record.set_store_id(std::string(max_record_bytes, 'a')); }}) {
    wire::Member record = largest;
    spoil(record);
    EXPECT_FALSE(is_valid(record)) << record.ShortDebugString().substr(0, 1000);
  }
}

}  // namespace
}  // namespace troupe::cluster
