#include "actors/cluster/transport/link_table.hpp"

#include "tests/actors/cluster/cluster_fixture.hpp"

namespace troupe::cluster {
namespace {

using links = cluster_fixture;

constexpr connection_id stranger = 1'000'000;

TEST_F(links, a_connection_without_a_handshake_ends_after_ten_intervals_although_it_sends) {
  start(1);
  nodes[0].accepted(stranger, "stranger");
  wait(1999ms);
  nodes[0].received(stranger, std::string(1, '\0'));
  EXPECT_EQ(view(0).connections, 1U);
  wait(101ms);
  EXPECT_EQ(view(0).connections, 0U);
  EXPECT_EQ(rejections(0, rejection::handshake_timeout), 1U);
}

TEST_F(links, a_flood_of_connections_is_bounded_in_memory_and_in_the_log_and_harms_no_link) {
  start(2);
  for (connection_id id = 0; id < 1000; ++id) nodes[0].accepted(stranger + id, "stranger");
  EXPECT_EQ(view(0).connections, 1 + link_table::max_unidentified);
  EXPECT_EQ(rejections(0, rejection::limit), 1000 - link_table::max_unidentified);
  EXPECT_EQ(logged("connection_rejected"), 10);
  EXPECT_TRUE(nodes.agrees());
}

TEST_F(links, nothing_is_served_before_the_handshake) {
  nodes.add_service("echo", wire::Offer::STATELESS);
  start(1);
  wire::Frame frame;
  *frame.mutable_call() = request_for("echo").call;
  frame_stream stream;
  stream.send(frame.SerializeAsString());
  nodes[0].accepted(stranger, "stranger");
  nodes[0].received(stranger, stream.take_output());
  EXPECT_EQ(rejections(0, rejection::malformed), 1U);
  EXPECT_EQ(nodes.count(event::call_served), 0U);
}

TEST_F(links, nodes_that_dial_each_other_at_the_same_moment_keep_one_link) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    chaos::simulated_cluster pair(seed);
    pair.start(0, {.seeds = {1}});
    pair.start(1, {.seeds = {0}});
    pair.world.events.run_for(10ms);
    for (const auto host : {0U, 1U})
      EXPECT_EQ(pair[host].state().links().connections(), 1U) << "seed " << seed;
    EXPECT_EQ(pair.count(event::link_lost), 0U) << "seed " << seed;
  }
}

TEST_F(links, another_cluster_and_a_node_beyond_the_limit_are_rejected) {
  start(2, {.max_members = 2});
  nodes.start(2, {.seeds = {0}, .settings = {.name = "staging"}});
  nodes.start(3, {.seeds = {0}});
  wait(1s);
  EXPECT_EQ(states(0), "up up");
  EXPECT_GT(rejections(2, rejection::wrong_cluster), 0U);
  EXPECT_GT(rejections(0, rejection::limit), 0U);
}

TEST_F(links, a_rolling_upgrade_over_two_releases_keeps_the_keys_and_a_leap_is_rejected) {
  nodes.add_service("cart", wire::Offer::KEYED_IN_MEMORY);
  for (const auto host : {0U, 1U, 2U}) {
    nodes.start(host, {.seeds = {0}, .protocol = {1, 1}});
    wait(10ms);
  }
  ASSERT_TRUE(come_to_agree());
  wait(1s);
  nodes.start(7, {.seeds = {0}, .protocol = {2, 3}});
  wait(1s);
  EXPECT_GT(rejections(7, rejection::version), 0U);
  nodes.kill(7);
  int count = 0;
  for (const protocol_range release : {protocol_range(), {2, 3}}) {
    for (const auto host : {0U, 1U, 2U}) {
      on(host, [&](cluster_state& state) { state.leave(world.events.now() + 5s); });
      wait(1s);
      nodes.kill(host);
      nodes.start(host, {.seeds = {0, 1, 2}, .protocol = release});
      EXPECT_EQ(call(host, "cart", "key"), std::to_string(++count));
      ASSERT_TRUE(come_to_agree());
    }
  }
}

TEST_F(links, what_a_newer_version_adds_is_ignored_and_passed_on) {
  start(3);
  world.network.cut(0, 2);
  const std::string unknown_field = "\xf8\x07\x01";  // number 127 with the value 1
  on(2, [&](cluster_state& state) {
    wire::Frame frame;
    ASSERT_TRUE(frame.ParseFromString(unknown_field));
    EXPECT_FALSE(state.links().send("node-1", frame));
  });
  wait(1s);
  on(2, [&](cluster_state& state) {
    state.members().update_self([&](wire::Member& record) {
      ASSERT_TRUE(record.MergeFromString(unknown_field));
      auto& offer = *record.add_offers();
      offer.set_service("new");
      offer.set_kind(static_cast<wire::Offer::Kind>(9));
    });
  });
  wait(1s);
  EXPECT_EQ(nodes.count(event::unknown_frame), 1U);
  EXPECT_EQ(states(1), "up up up");
  EXPECT_TRUE(nodes.seen_by(0, 2)->record.SerializeAsString().ends_with(unknown_field));
  EXPECT_EQ(call(1, "new"), "unavailable");
}

}  // namespace
}  // namespace troupe::cluster
