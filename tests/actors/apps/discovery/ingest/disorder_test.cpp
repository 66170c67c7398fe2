// TCP streams whose segments are out of order while the memory for them is limited.
#include <algorithm>
#include <random>

#include "actors/apps/discovery/ingest/traffic_builder.hpp"
#include "tests/actors/apps/discovery/ingest/ingest_reading.hpp"
#include "tests/support/sample_size.hpp"

namespace troupe::test {
namespace {

constexpr std::uint32_t raw_ip_link = 101;

bytes segment_of(std::uint16_t client_port, std::uint32_t sequence, std::uint8_t flags,
                 const bytes& payload, std::uint16_t server_port = 7000) {
  return ipv4("192.0.2.1", "192.0.2.2", 6,
              tcp(client_port, server_port, {sequence, 0, flags}, payload));
}

bytes noise(std::mt19937_64& random, std::size_t size) {
  bytes result(size);
  for (auto& byte : result) byte = static_cast<std::uint8_t>(random());
  return result;
}

// Bytes of all groups: those of messages, and those that could not be used.
struct account {
  std::uint64_t seen = 0;
  std::uint64_t unused = 0;
};

account account_of(const std::vector<traffic_group_ptr>& groups) {
  account sum;
  for (const auto& group : groups) {
    sum.seen += group->bytes_seen;
    for (const auto& input : group->unused) sum.unused += input.bytes;
  }
  return sum;
}

TEST(disorder, holes_of_idle_flows_do_not_take_memory_from_later_flows) {
  ingest_options options;
  options.held_budget_bytes = 20'000;
  std::mt19937_64 random(1);
  pcap_builder file(raw_ip_link);
  for (std::uint16_t port = 50'000; port < 50'020; ++port) {
    file.add(segment_of(port, 0, syn, {}));
    file.add(segment_of(port, 100, ack, noise(random, 2000)));  // 99 bytes before it are missing
  }
  const auto payload = noise(random, 1200);
  const auto part = [&](std::size_t offset) {
    return bytes(payload.begin() + static_cast<std::ptrdiff_t>(offset),
                 payload.begin() + static_cast<std::ptrdiff_t>(offset + 400));
  };
  file.add(segment_of(60'000, 0, syn, {}, 7001));
  for (const std::size_t offset : {0U, 800U, 400U}) {
    file.add(segment_of(60'000, static_cast<std::uint32_t>(offset + 1), ack, part(offset), 7001));
  }
  const auto result = must_read(file.done(), options);
  const auto& group = group_named(result, "TCP/7001");
  EXPECT_EQ(group.bytes, payload);
  EXPECT_TRUE(group.unused.empty());
}

TEST(disorder, a_segment_that_comes_after_its_hole_was_given_up_is_counted) {
  ingest_options options;
  options.stream_budget_bytes = 1000;
  pcap_builder file(raw_ip_link);
  file.add(segment_of(50'000, 0, syn, {}));
  file.add(segment_of(50'000, 301, ack, bytes(1200, 1)));  // over the budget: the hole is given up
  file.add(segment_of(50'000, 101, ack, bytes(200, 2)));
  const auto result = must_read(file.done(), options);
  const auto& group = group_named(result, "TCP/7000");
  EXPECT_EQ(group.bytes_seen, 1200U);
  ASSERT_EQ(group.unused.size(), 1U);
  EXPECT_EQ(group.unused[0].reason, "TCP segment that came after the hole it fills was given up");
  EXPECT_EQ(group.unused[0].bytes, 200U);
  EXPECT_EQ(group.unused[0].first_place, "packet 3");
}

TEST(disorder, bytes_from_before_a_handshake_are_counted_as_unused) {
  pcap_builder file(raw_ip_link);
  file.add(segment_of(50'000, 1000, syn, {}));
  file.add(segment_of(50'000, 500, ack, bytes(20, 1)));  // of an older connection on these ports
  file.add(segment_of(50'000, 1001, ack, bytes(30, 2)));
  const auto result = must_read(file.done());
  const auto& group = group_named(result, "TCP/7000");
  EXPECT_EQ(group.bytes, bytes(30, 2));
  ASSERT_EQ(group.unused.size(), 1U);
  EXPECT_EQ(group.unused[0].bytes, 20U);
}

TEST(disorder, incomplete_messages_of_idle_flows_do_not_take_memory_from_later_flows) {
  ingest_options options;
  options.held_budget_bytes = 60'000;
  std::mt19937_64 random(2);
  pcap_builder file(raw_ip_link);
  std::uint64_t sent = 0;
  std::uint32_t sequence = 1;
  const auto send = [&](std::uint16_t port, const bytes& payload) {
    file.add(segment_of(port, sequence, ack, payload));
    sequence += static_cast<std::uint32_t>(payload.size());
    sent += payload.size();
  };
  const auto message = [&](std::size_t size) { return big(size, 2) + noise(random, size); };
  const auto open = [&](std::uint16_t port) {
    file.add(segment_of(port, 0, syn, {}));
    sequence = 1;
    for (int count = 0; count < 4; ++count) send(port, message(100 + random() % 300));
  };
  for (std::uint16_t port = 50'000; port < 50'060; ++port) {
    open(port);
    const auto unfinished = message(4000);
    send(port, bytes(unfinished.begin(), unfinished.begin() + 2000));
  }
  open(60'000);
  const auto last = message(3000);
  send(60'000, bytes(last.begin(), last.begin() + 1400));
  send(60'000, bytes(last.begin() + 1400, last.end()));
  const auto result = must_read(file.done(), options);
  const auto& group = group_named(result, "TCP/7000");
  EXPECT_EQ(group.frames.kind, framing::method::length_prefix);
  ASSERT_FALSE(group.messages.empty());
  EXPECT_EQ(payload_of(group, group.messages.size() - 1), last);
  const auto sum = account_of(result.groups);
  EXPECT_EQ(sum.seen + sum.unused, sent);
}

// The segments of one flow in the order in which they are sent.
struct sender {
  std::uint16_t port = 0;
  std::vector<std::pair<std::uint32_t, bytes>> segments;
};

sender make_sender(std::mt19937_64& random, std::uint16_t port) {
  sender result{port, {}};
  std::uint32_t sequence = 1;
  for (auto count = 1 + random() % 40; count > 0; --count) {
    auto body = noise(random, 1 + random() % 500);
    const auto size = static_cast<std::uint32_t>(body.size());
    const bool is_lost = random() % 10 == 0;
    if (!is_lost) result.segments.emplace_back(sequence, std::move(body));
    sequence += size;
  }
  // Mostly, segments move by a few positions; sometimes, the whole stream is shuffled.
  const auto reach = random() % 3 == 0 ? result.segments.size() : std::size_t{3};
  for (std::size_t i = 0; i < result.segments.size(); ++i) {
    const auto other = std::min(i + random() % (reach + 1), result.segments.size() - 1);
    std::swap(result.segments[i], result.segments[other]);
  }
  return result;
}

TEST(disorder, memory_stays_within_its_budget_and_every_byte_is_counted) {
  for (std::uint64_t seed = 1; seed <= sample_size(8, 60); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    ingest_options options;
    options.held_budget_bytes = 1000 + random() % 40'000;
    options.stream_budget_bytes = 500 + random() % 20'000;
    std::vector<sender> senders;
    for (std::uint16_t port = 50'000; port < 50'040; ++port) {
      senders.push_back(make_sender(random, port));
    }
    ingest::traffic_builder builder(options);
    std::uint64_t number = 0;
    std::uint64_t sent = 0;
    const auto add = [&](const bytes& packet) {
      builder.add({.number = ++number,
                   .time = duration(0),
                   .link_type = raw_ip_link,
                   .bytes = packet,
                   .wire_bytes = static_cast<std::uint32_t>(packet.size())});
      ASSERT_LE(builder.disordered_bytes(), options.held_budget_bytes);
    };
    for (const auto& sender : senders) add(segment_of(sender.port, 0, syn, {}));
    while (!senders.empty()) {
      auto& sender = senders[random() % senders.size()];
      if (sender.segments.empty()) {
        sender = std::move(senders.back());
        senders.pop_back();
        continue;
      }
      const auto& [sequence, body] = sender.segments.front();
      sent += body.size();
      add(segment_of(sender.port, sequence, push_ack, body));
      sender.segments.erase(sender.segments.begin());
    }
    const auto groups = builder.finish();
    EXPECT_EQ(builder.disordered_bytes(), 0U);
    EXPECT_TRUE(builder.rejected().empty());
    const auto sum = account_of(groups);
    EXPECT_LE(sum.seen, sent);
    EXPECT_GE(sum.seen + sum.unused, sent);
  }
}

}  // namespace
}  // namespace troupe::test
