// TCP: order, repetition, overlap, gaps, streams without their beginning; openings and flows.
#include "actors/apps/packets/tcp_stream.hpp"

#include <algorithm>
#include <random>

#include "tests/actors/apps/discovery/ingest/ingest_reading.hpp"

namespace troupe::test {
namespace {

using ingest::stream_piece;
using ingest::tcp_segment;
using ingest::tcp_stream;

// Collects what a stream delivers.
struct collector {
  bytes all;
  std::vector<std::uint32_t> sizes;
  int gaps = 0;
  int begins = 0;
  std::uint64_t last_order = 0;

  tcp_stream::sink sink() {
    return [this](const stream_piece& piece) {
      all.insert(all.end(), piece.bytes.begin(), piece.bytes.end());
      sizes.push_back(piece.wire_bytes);
      gaps += piece.gap_before ? 1 : 0;
      begins += piece.starts_stream ? 1 : 0;
      EXPECT_GE(piece.order, last_order);
      last_order = piece.order;
    };
  }
};

tcp_segment part(const bytes& sent, std::size_t offset, std::size_t size, std::uint32_t base,
                 std::uint64_t packet = 1) {
  tcp_segment segment;
  segment.sequence = base + static_cast<std::uint32_t>(offset);
  segment.bytes = ingest::byte_view(sent).subspan(offset, size);
  segment.wire_bytes = static_cast<std::uint32_t>(size);
  segment.origin.packet = packet;
  return segment;
}

constexpr std::uint64_t budget = 1U << 20U;

TEST(tcp_stream, segments_in_any_order_with_repetitions_and_overlaps_give_the_same_bytes) {
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    bytes sent(1 + random() % 4000);
    for (auto& byte : sent) byte = static_cast<std::uint8_t>(random());
    // Sequence numbers wrap around inside the stream.
    const auto base = static_cast<std::uint32_t>(0 - random() % 5000);
    std::vector<tcp_segment> segments;
    for (std::size_t offset = 0; offset < sent.size();) {
      const auto size = std::min<std::size_t>(1 + random() % 300, sent.size() - offset);
      segments.push_back(part(sent, offset, size, base));
      offset += size;
    }
    for (auto extra = random() % 20; extra > 0; --extra) {
      const auto offset = random() % sent.size();
      segments.push_back(part(sent, offset, 1 + random() % (sent.size() - offset), base));
    }
    std::shuffle(segments.begin(), segments.end(), random);
    collector received;
    tcp_stream stream(budget);
    stream.begin(base - 1, received.sink());
    std::uint64_t packet = 0;
    for (auto& segment : segments) {
      segment.origin.packet = ++packet;
      stream.add(segment, received.sink());
    }
    EXPECT_EQ(stream.held_bytes(), 0U);
    EXPECT_EQ(received.all, sent);
    EXPECT_EQ(received.gaps, 0);
    EXPECT_EQ(received.begins, 1);
  }
}

TEST(tcp_stream, a_retransmitted_segment_is_used_once) {
  const auto sent = text("abcdef");
  collector received;
  tcp_stream stream(budget);
  stream.begin(99, received.sink());
  EXPECT_EQ(stream.add(part(sent, 0, 3, 100), received.sink()), tcp_stream::verdict::used);
  EXPECT_EQ(stream.add(part(sent, 0, 3, 100), received.sink()), tcp_stream::verdict::repeated);
  EXPECT_EQ(stream.add(part(sent, 1, 5, 100), received.sink()), tcp_stream::verdict::used);
  EXPECT_EQ(received.all, sent);
  EXPECT_EQ(received.sizes, (std::vector<std::uint32_t>{3, 3}));
}

TEST(tcp_stream, where_segments_overlap_the_bytes_that_came_first_are_kept) {
  const auto first = text("AAAA");
  const auto second = text("bbbbbbbb");
  collector received;
  tcp_stream stream(budget);
  stream.begin(99, received.sink());
  stream.add(part(first, 0, 4, 102), received.sink());
  stream.add(part(second, 0, 8, 100), received.sink());
  EXPECT_EQ(received.all, text("bbAAAAbb"));
}

TEST(tcp_stream, an_acknowledged_hole_is_given_up_after_eight_packets) {
  const auto sent = text("0123456789");
  collector received;
  tcp_stream stream(budget);
  stream.begin(99, received.sink());
  stream.add(part(sent, 0, 2, 100), received.sink());
  stream.add(part(sent, 5, 5, 100), received.sink());  // the first of the eight
  for (int look = 2; look < 8; ++look) stream.acknowledge(110, received.sink());
  EXPECT_EQ(received.all, text("01"));
  stream.acknowledge(110, received.sink());
  EXPECT_EQ(received.all, text("0156789"));
  EXPECT_EQ(received.gaps, 1);
}

TEST(tcp_stream, a_hole_without_acknowledgement_stays_open_until_the_end) {
  const auto sent = text("0123456789");
  collector received;
  tcp_stream stream(budget);
  stream.begin(99, received.sink());
  stream.add(part(sent, 5, 5, 100), received.sink());
  for (int look = 0; look < 100; ++look) stream.acknowledge(100, received.sink());
  EXPECT_TRUE(received.all.empty());
  stream.flush(received.sink());
  EXPECT_EQ(received.all, text("56789"));
  EXPECT_EQ(received.begins, 0);
}

TEST(tcp_stream, bytes_held_behind_a_hole_stay_within_the_budget) {
  const bytes sent(100'000, 7);
  collector received;
  tcp_stream stream(10'000);
  stream.begin(99, received.sink());
  for (std::size_t offset = 1000; offset < sent.size(); offset += 2000) {
    stream.add(part(sent, offset, 1000, 100), received.sink());
    EXPECT_LE(stream.held_bytes(), 10'000U);
  }
  EXPECT_GT(received.gaps, 30);
}

TEST(tcp_stream, a_capture_may_begin_in_the_middle_of_a_stream) {
  const auto sent = text("0123456789");
  collector received;
  tcp_stream stream(budget);
  stream.add(part(sent, 4, 3, 5000), received.sink());
  EXPECT_EQ(stream.add(part(sent, 0, 4, 5000), received.sink()), tcp_stream::verdict::used);
  stream.settle_start(received.sink());
  stream.add(part(sent, 7, 3, 5000), received.sink());
  EXPECT_EQ(received.all, sent);
  EXPECT_EQ(received.begins + received.gaps, 0);
}

TEST(tcp_stream, earlier_bytes_that_come_after_a_response_are_delivered_once_between_gaps) {
  const auto sent = text("0123456789");
  collector received;
  tcp_stream stream(budget);
  stream.add(part(sent, 4, 3, 5000), received.sink());
  stream.settle_start(received.sink());
  for (int copy = 0; copy < 2; ++copy) stream.add(part(sent, 0, 4, 5000), received.sink());
  stream.add(part(sent, 7, 3, 5000), received.sink());
  EXPECT_EQ(received.all, text("4560123789"));
  EXPECT_EQ(received.gaps, 2);
}

TEST(tcp_stream, one_segment_far_ahead_is_ignored_and_two_in_a_row_are_a_gap) {
  const auto sent = text("0123456789");
  collector received;
  tcp_stream stream(budget);
  stream.begin(99, received.sink());
  EXPECT_EQ(stream.add(part(sent, 0, 2, 900'000'000), received.sink()),
            tcp_stream::verdict::outside);
  stream.add(part(sent, 0, 2, 100), received.sink());
  EXPECT_EQ(stream.add(part(sent, 2, 2, 900'000'000), received.sink()), tcp_stream::verdict::used);
  EXPECT_EQ(received.all, text("0123"));
  EXPECT_EQ(received.gaps, 1);
}

TEST(tcp_stream, a_new_handshake_restarts_the_stream) {
  const auto sent = text("0123456789");
  collector received;
  tcp_stream stream(budget);
  stream.begin(99, received.sink());
  stream.add(part(sent, 0, 2, 100), received.sink());
  stream.begin(99, received.sink());
  stream.begin(70'000, received.sink());
  stream.add(part(sent, 2, 3, 69'999), received.sink());
  EXPECT_EQ(received.all, text("01234"));
  EXPECT_EQ(received.begins, 2);
  EXPECT_EQ(received.gaps, 0);
}

TEST(tcp_stream, a_segment_truncated_by_the_capture_leaves_a_gap) {
  const auto sent = text("0123456789");
  collector received;
  tcp_stream stream(budget);
  stream.begin(99, received.sink());
  auto cut = part(sent, 0, 2, 100);
  cut.wire_bytes = 6;
  stream.add(cut, received.sink());
  stream.add(part(sent, 6, 4, 100), received.sink());
  EXPECT_EQ(received.all, text("016789"));
  EXPECT_EQ(received.gaps, 1);
  EXPECT_EQ(received.sizes, (std::vector<std::uint32_t>{6, 4}));
}

// One connection between a client on port 50000 and a server on 7000.
class connection {
 public:
  connection& send(bool client, std::uint8_t flags, const bytes& payload = {}) {
    auto& sequence = client ? client_next_ : server_next_;
    const auto acknowledged = client ? server_next_ : client_next_;
    file_.add(segment(client, {sequence, acknowledged, flags}, payload), ++time_ * 1000);
    sequence += static_cast<std::uint32_t>(payload.size()) + ((flags & syn) != 0 ? 1U : 0U);
    return *this;
  }
  connection& repeat(bool client, std::uint32_t back, const bytes& payload) {
    const auto sequence = (client ? client_next_ : server_next_) - back;
    file_.add(segment(client, {sequence, 0, push_ack}, payload), ++time_ * 1000);
    return *this;
  }
  connection& open() { return send(true, syn).send(false, syn_ack).send(true, ack); }
  [[nodiscard]] const bytes& done() const { return file_.done(); }

 private:
  static bytes segment(bool client, const tcp_options& options, const bytes& payload) {
    return client ? ipv4("192.0.2.1", "192.0.2.2", 6, tcp(50'000, 7000, options, payload))
                  : ipv4("192.0.2.2", "192.0.2.1", 6, tcp(7000, 50'000, options, payload));
  }

  pcap_builder file_{101};
  std::uint32_t client_next_ = 1000;
  std::uint32_t server_next_ = 9000;
  std::uint64_t time_ = 0;
};

TEST(tcp_flow, the_opening_has_payload_packets_in_order_without_retransmissions) {
  connection talk;
  talk.open().send(true, push_ack, text("hello")).send(false, ack).repeat(true, 5, text("hello"));
  talk.send(false, push_ack, text("welcome"));
  const auto result = must_read(talk.done());
  const auto& group = group_named(result, "TCP/7000");
  ASSERT_EQ(group.flows.size(), 1U);
  const auto& flow = group.flows[0];
  EXPECT_TRUE(flow.opener_seen);
  EXPECT_EQ(flow.client, "192.0.2.1:50000");
  EXPECT_EQ(flow.packets, 7U);
  ASSERT_EQ(flow.opening.size(), 2U);
  EXPECT_EQ(flow.opening[0].packet, 4U);
  EXPECT_EQ(flow.opening[0].wire_size, 5U);
  EXPECT_EQ(flow.opening[1].packet, 7U);
  EXPECT_EQ(flow.opening[1].dir, direction::server_to_client);
  const auto view = group.payload(flow.opening[1]);
  EXPECT_EQ(bytes(view.begin(), view.end()), text("welcome"));
  ASSERT_EQ(group.messages.size(), 2U);
  EXPECT_EQ(payload_of(group, 0), text("hello"));
}

TEST(tcp_flow, the_opening_is_limited_per_direction) {
  connection talk;
  talk.open();
  for (int i = 0; i < 20; ++i) talk.send(true, push_ack, bytes(300, 1));
  talk.send(false, push_ack, text("end"));
  const auto result = must_read(talk.done());
  const auto& flow = group_named(result, "TCP/7000").flows[0];
  ASSERT_EQ(flow.opening.size(), opening_limit::segments_per_direction + 1);
  EXPECT_EQ(flow.opening[0].size, opening_limit::segment_bytes);
  EXPECT_EQ(flow.opening[0].wire_size, 300U);
  EXPECT_EQ(flow.opening.back().packet, 24U);
}

TEST(tcp_flow, a_flow_without_payload_is_kept) {
  const auto result = must_read(connection().open().done());
  const auto& group = group_named(result, "TCP/7000");
  EXPECT_TRUE(group.messages.empty());
  ASSERT_EQ(group.flows.size(), 1U);
  EXPECT_EQ(group.flows[0].packets, 3U);
}

TEST(tcp_flow, a_syn_ack_alone_identifies_the_server) {
  const auto result = must_read(connection().send(false, syn_ack).done());
  const auto& flow = group_named(result, "TCP/7000").flows[0];
  EXPECT_TRUE(flow.opener_seen);
  EXPECT_EQ(flow.server, "192.0.2.2:7000");
}

TEST(services, the_port_of_most_flows_is_the_server_even_for_earlier_flows) {
  pcap_builder file(101);
  file.add(
      ipv4("192.0.2.1", "192.0.2.2", 17, udp(4000, 48'000, text("answer of an old question"))));
  for (std::uint16_t port = 6000; port < 6005; ++port) {
    file.add(ipv4("192.0.2.2", "192.0.2.1", 17, udp(port, 48'000, text("question"))));
  }
  const auto result = must_read(file.done());
  ASSERT_EQ(result.groups.size(), 1U);
  EXPECT_EQ(result.groups[0]->name, "UDP/48000");
  EXPECT_EQ(result.groups[0]->flows.size(), 6U);
}

TEST(services, without_other_evidence_a_port_in_a_server_range_is_the_server) {
  const auto server_of = [](std::uint16_t from, std::uint16_t to) {
    return must_read(pcap_builder(101)
                         .add(ipv4("192.0.2.1", "192.0.2.2", 17, udp(from, to, text("x"))))
                         .done())
        .groups[0]
        ->name;
  };
  EXPECT_EQ(server_of(53, 2000), "UDP/53");
  EXPECT_EQ(server_of(40'000, 5060), "UDP/5060");
  EXPECT_EQ(server_of(5060, 40'000), "UDP/5060");
  EXPECT_EQ(server_of(546, 547), "UDP/547");
  EXPECT_EQ(server_of(50'001, 50'000), "UDP/50000");
}

TEST(services, a_handshake_identifies_the_server_of_other_flows_too) {
  connection talk;
  talk.open();
  auto file = talk.done();
  const auto later_capture =
      pcap_builder(101)
          .add(ipv4("192.0.2.2", "192.0.2.9", 6, tcp(7000, 99, {}, text("late"))))
          .done();
  file.insert(file.end(), later_capture.begin() + 24, later_capture.end());
  const auto result = must_read(file);
  ASSERT_EQ(result.groups.size(), 1U);
  EXPECT_EQ(result.groups[0]->flows.size(), 2U);
  EXPECT_EQ(result.groups[0]->messages[0].dir, direction::server_to_client);
}

}  // namespace
}  // namespace troupe::test
