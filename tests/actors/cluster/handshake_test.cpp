// Which releases may be members of one cluster, and what this one sends so that 0.7.0 can be.

#include "actors/cluster/transport/handshake.hpp"

#include "tests/actors/cluster/cluster_fixture.hpp"

namespace troupe::cluster {
namespace {

class handshakes : public cluster_fixture {
 protected:
  /// That of a further node, named "peer".
  wire::Frame hello_of_peer() {
    cluster_state& state = nodes[0].state();
    wire::Frame frame = make_hello(state.context(), state.members().self());
    wire::Member& peer = *frame.mutable_hello()->mutable_member();
    peer.set_name("peer");
    peer.set_node_id(peer.node_id() + 1);
    peer.set_state(wire::Member::JOINING);
    return frame;
  }
  /// Returns the frame that ends the handshake.
  wire::Frame greet(connection_id connection, const wire::Frame& hello) {
    wire::Frame last;
    world.on_frame = [&](const wire::Frame& sent) {
      if (sent.has_welcome() || sent.has_rejection()) last = sent;
    };
    frame_stream stream;
    stream.send(hello.SerializeAsString());
    nodes[0].accepted(connection, "peer");
    nodes[0].received(connection, stream.take_output());
    world.on_frame = nullptr;
    return last;
  }
};

TEST_F(handshakes, reject_a_release_before_0_7_0_with_the_step_to_take) {
  start(1);
  wire::Frame of_release = hello_of_peer();
  of_release.mutable_hello()->set_max_protocol(1);
  wire::Frame without_clock = of_release;
  without_clock.mutable_hello()->clear_clock();

  const std::string reason = greet(1'000'000, without_clock).rejection().reason();
  EXPECT_PRED2(contains, reason, "peer runs a release of Troupe before 0.7.0");
  EXPECT_PRED2(contains, reason, "upgrade all nodes to 0.7.0 first, or stop them all");
  EXPECT_EQ(logged("upgrade all nodes to 0.7.0 first"), 1);
  EXPECT_EQ(rejections(0, rejection::version), 1U);
  EXPECT_EQ(states(0), "up");

  EXPECT_TRUE(greet(1'000'001, of_release).has_welcome());
}

TEST_F(handshakes, offer_the_protocols_1_and_2_and_a_clock) {
  start(1);
  const wire::Hello hello = hello_of_peer().hello();
  EXPECT_EQ(hello.min_protocol(), 1U);
  EXPECT_EQ(hello.max_protocol(), 2U);
  EXPECT_TRUE(hello.has_clock());
}

// This release reads none of these, so no other test would miss them.
using members_of_protocol_1 = cluster_fixture;

TEST_F(members_of_protocol_1, are_told_all_that_this_release_knows) {
  nodes.add_service("echo", wire::Offer::STATELESS);
  nodes.add_service("memory", wire::Offer::KEYED_IN_MEMORY);
  nodes.add_service("stored", wire::Offer::KEYED_IN_STORE);
  start(2);
  const wire::Member& record = nodes.seen_by(0, 1)->record;
  EXPECT_TRUE(record.knows_ejected());
  ASSERT_EQ(record.offers_size(), 3);
  for (const wire::Offer& offer : record.offers()) {
    SCOPED_TRACE(offer.service());
    EXPECT_TRUE(offer.knows_identities());
    EXPECT_TRUE(offer.knows_send_batches());
    EXPECT_EQ(offer.knows_backlogs(), offer.service() != "echo");
    EXPECT_EQ(offer.knows_tag_column(), offer.service() == "stored");
  }
}

TEST_F(members_of_protocol_1, get_handovers_with_their_version_and_heartbeats_with_a_clock) {
  nodes.add_service("memory", wire::Offer::KEYED_IN_MEMORY);
  start(2);
  EXPECT_EQ(call(0, "memory", key_of(1, "memory")), "1");
  std::set<std::uint64_t> versions;
  std::set<bool> has_clock;
  world.on_frame = [&](const wire::Frame& sent) {
    if (!sent.call().handovers().empty()) versions.insert(sent.call().handover_version());
    if (sent.has_heartbeat()) has_clock.insert(sent.heartbeat().has_clock());
  };
  on(1, [](cluster_state& state) { state.set_draining(true); });
  wait(1s);
  world.on_frame = nullptr;
  EXPECT_EQ(versions, std::set<std::uint64_t>{1});
  EXPECT_EQ(has_clock, std::set{true});
}

TEST_F(members_of_protocol_1, get_a_source_and_a_cause_also_if_these_are_0) {
  wire::Call sent = order_call(wire::Order::RESET_KEY, "memory");
  set_origin(sent, {});
  wire::Call arrived;
  ASSERT_TRUE(arrived.ParseFromString(sent.SerializeAsString()));
  EXPECT_TRUE(arrived.has_source());
  EXPECT_EQ(arrived.source(), 0U);
  EXPECT_EQ(arrived.signature(), "order");
  wire::Reply reply;
  ASSERT_TRUE(reply.ParseFromString(failure({errc::unavailable, "no"}).SerializeAsString()));
  EXPECT_TRUE(reply.has_cause());
  EXPECT_EQ(reply.cause(), 0U);
}

}  // namespace
}  // namespace troupe::cluster
