// Learning a framing rule from streams, and cutting streams by it.
#include <troupe/support/text.hpp>

#include <algorithm>
#include <numeric>
#include <random>

#include "actors/apps/discovery/ingest/cutter.hpp"
#include "actors/apps/discovery/ingest/frames/packet_fit.hpp"
#include "actors/apps/discovery/ingest/tcp_framing.hpp"
#include "tests/actors/apps/discovery/ingest/ingest_reading.hpp"

namespace troupe::test {
namespace {

using frames::stream_sample;

framing learn_framing(const std::vector<stream_sample>& streams, std::string_view stated = {}) {
  return ingest::choose_tcp_framing({streams, std::vector(streams.size(), true)}, stated).rule;
}

void end_packet(stream_sample& sample, std::size_t end, bool ends_turn) {
  sample.pieces.push_back({end, std::chrono::microseconds(0), ends_turn});
}

// Messages of a length-prefixed protocol with random bodies.
std::vector<bytes> messages_of(const framing& rule, int count, std::mt19937_64& random) {
  std::vector<bytes> messages;
  for (int i = 0; i < count; ++i) {
    const auto length = rule.offset + rule.width + 1 + random() % 120;
    bytes message(length);
    for (auto& byte : message) byte = static_cast<std::uint8_t>(random());
    const auto value = static_cast<std::uint64_t>(static_cast<std::int64_t>(length) - rule.bias);
    const auto field = rule.little_endian ? little(value, static_cast<int>(rule.width))
                                          : big(value, static_cast<int>(rule.width));
    std::copy(field.begin(), field.end(), message.begin() + rule.offset);
    messages.push_back(message);
  }
  return messages;
}

// A stream whose packets carry one or two messages, or a part of one.
stream_sample stream_of(const std::vector<bytes>& messages, std::mt19937_64& random) {
  stream_sample sample;
  sample.starts_stream = true;
  for (const auto& message : messages) {
    sample.bytes.insert(sample.bytes.end(), message.begin(), message.end());
    const auto end = sample.bytes.size();
    if (random() % 4 == 0) end_packet(sample, end - 1, false);
    if (random() % 3 != 0 || &message == &messages.back())
      end_packet(sample, end, true);
  }
  return sample;
}

framing length_rule(std::uint32_t offset, std::uint32_t width, bool little_endian,
                    std::int64_t bias) {
  framing rule;
  rule.kind = framing::method::length_prefix;
  rule.offset = offset;
  rule.width = width;
  rule.little_endian = little_endian;
  rule.bias = bias;
  return rule;
}

TEST(learn_framing, length_prefixes_of_all_shapes_are_found) {
  std::uint64_t seed = 0;
  for (const std::uint32_t width : {1U, 2U, 3U, 4U}) {
    for (const std::uint32_t offset : {0U, 1U, 4U, 8U, 16U}) {
      for (const bool little_endian : {false, true}) {
        for (const std::int64_t bias : {0, 6, 24}) {
          SCOPED_TRACE("seed " + std::to_string(++seed) + " width " + std::to_string(width) +
                       " offset " + std::to_string(offset) + " bias " + std::to_string(bias));
          std::mt19937_64 random(seed);
          const auto rule =
              length_rule(offset, width, little_endian, bias == 24 ? offset + width : bias);
          if (rule.bias == 6 && offset + width < 6) continue;  // would need negative values
          std::vector<stream_sample> streams;
          // Marks and checksums only compete in longer streams, and take most of the time.
          const int count = seed % 13 == 0 ? 12 : 3;
          for (int i = 0; i < 48 / count; ++i)
            streams.push_back(stream_of(messages_of(rule, count, random), random));
          const auto found = learn_framing(streams);
          ASSERT_EQ(found.kind, framing::method::length_prefix);
          EXPECT_EQ(found.explained_share, 1.0);
          // Several rules can read the same number, but they must give the same messages.
          for (const auto& sample : streams) {
            std::size_t position = 0;
            while (position < sample.bytes.size()) {
              const auto rest = as_bytes(sample.bytes).subspan(position);
              const auto expected = ingest::message_length(rule, rest);
              ASSERT_EQ(ingest::message_length(found, rest), expected);
              position += *expected;
            }
          }
        }
      }
    }
  }
}

TEST(learn_framing, streams_may_begin_and_end_inside_a_message) {
  std::mt19937_64 random(5);
  const auto rule = length_rule(2, 2, false, 0);
  std::vector<stream_sample> streams;
  for (int i = 0; i < 6; ++i) streams.push_back(stream_of(messages_of(rule, 20, random), random));
  auto& headless = streams[1];
  headless.starts_stream = false;
  headless.bytes.erase(headless.bytes.begin(), headless.bytes.begin() + 3);
  for (auto& mark : headless.pieces) mark.end -= 3;
  auto& cut = streams[2];
  cut.bytes.resize(cut.bytes.size() - 2);
  cut.pieces.back().end -= 2;
  const auto found = learn_framing(streams);
  EXPECT_EQ(found.kind, framing::method::length_prefix);
  EXPECT_EQ(found.offset, 2U);
}

TEST(learn_framing, random_bytes_and_too_little_evidence_give_no_rule) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    std::vector<stream_sample> streams;
    const int count = seed % 10 == 0 ? 10 : 3;
    for (int i = 0; i < 50 / count; ++i) {
      std::vector<bytes> packets;
      for (int k = 0; k < count; ++k) {
        bytes packet(10 + random() % 200);
        for (auto& byte : packet) byte = static_cast<std::uint8_t>(random());
        packets.push_back(packet);
      }
      streams.push_back(stream_of(packets, random));
    }
    EXPECT_EQ(learn_framing(streams).kind, framing::method::direction_and_pause);
  }
  std::mt19937_64 random(1);
  const auto few = messages_of(length_rule(0, 2, false, 2), 3, random);
  EXPECT_EQ(learn_framing({stream_of(few, random)}).kind, framing::method::direction_and_pause);
  EXPECT_EQ(learn_framing({}).kind, framing::method::direction_and_pause);
}

stream_sample lines(const std::vector<std::string>& packets) {
  stream_sample sample;
  sample.starts_stream = true;
  for (const auto& packet : packets) {
    sample.bytes.insert(sample.bytes.end(), packet.begin(), packet.end());
    end_packet(sample, sample.bytes.size(), true);
  }
  return sample;
}

TEST(learn_framing, lines_that_fill_packets_are_messages) {
  const auto found = learn_framing({lines(
      {"USER anna\r\n", "331 go on\r\n", "PASS x\r\n", "230 welcome to this\r\n", "QUIT\r\n"})});
  EXPECT_EQ(found.kind, framing::method::delimiter);
  EXPECT_EQ(found.delimiter, "\r\n");
}

TEST(learn_framing, lines_inside_packets_are_not_messages) {
  std::vector<std::string> packets;
  for (std::size_t i = 0; i < 20; ++i) {
    const auto size = 10 + i * 37 % 80;
    packets.push_back("*3\r\n$3\r\nSET\r\n$" + std::to_string(size) + "\r\n" +
                      std::string(size, 'k') + "\r\n");
  }
  EXPECT_EQ(learn_framing({lines(packets)}).kind, framing::method::direction_and_pause);
}

// As with PostgreSQL: a greeting in plain text, then records of TLS, of which few are long. The low byte of their
// length goes astray at first, and then meets the beginning of a short record by chance.
stream_sample records_behind_a_greeting(std::uint64_t seed) {
  std::mt19937_64 random(seed);
  const auto record = [&](std::size_t size) {
    bytes message = seed % 2 == 0 ? hex("170303") + big(size, 2) : hex("1703") + little(size, 2);
    message.resize(5, 3);
    std::generate_n(std::back_inserter(message), size, std::ref(random));
    return std::string(as_text(message));
  };
  std::vector<std::string> packets{std::string(as_text(hex("00000008 04d2162f"))), record(90)};
  packets.back() += record(seed % 3 == 0 ? 1800 : 313);
  if (packets.back().size() > 1400) packets.push_back(packets.back().substr(1400));
  packets[1].resize(std::min<std::size_t>(packets[1].size(), 1400));
  for (int i = 1; i <= 1000; ++i) {
    packets.push_back(record(i % 50 == 0 ? 200 : 20 + random() % 40));
    if (i % 50 == 0) packets.back() += record(90);
  }
  stream_sample sample = lines(packets);
  sample.pieces[1].ends_turn = false;
  return sample;
}

TEST(learn_framing, the_low_byte_of_a_wider_length_is_no_length) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    for (const auto& fit : frames::packet_candidates(std::array{records_behind_a_greeting(seed)}))
      ADD_FAILURE() << frames::to_string(fit.rule);
  }
}

std::string short_message(std::size_t size) {
  return std::string{1, static_cast<char>(size - 2)} + std::string(size - 2, '\xfe');
}

// The last packet has 320 bytes, and begins with 013e, which is 318.
TEST(learn_framing, a_length_of_one_byte_stays_if_two_bytes_fit_a_packet_by_chance) {
  std::vector<std::string> packets(21);
  for (std::size_t i = 0; i < 20; ++i) packets[i] = short_message(10 + i * 37 % 80);
  for (int i = 0; i < 5; ++i) packets.back() += short_message(64);
  EXPECT_EQ(learn_framing({lines(packets)}).text, "length=u8@1+2");
}

// Each long packet ends within a message. The first has 320 bytes, as its first two bytes say.
TEST(learn_framing, two_bytes_must_explain_more_than_one_in_eight_packets_that_one_byte_misses) {
  for (const std::size_t misfits : {7U, 8U}) {
    std::vector<std::string> packets(60);
    for (std::size_t i = 0; i < packets.size(); ++i) packets[i] = short_message(10 + i * 37 % 80);
    const std::string batch = short_message(64) + short_message(200) + short_message(100);
    for (std::size_t end = 320; end < 320 + misfits; ++end)
      packets.insert(packets.end(), {batch.substr(0, end), batch.substr(end)});
    EXPECT_EQ(frames::packet_candidates(std::array{lines(packets)}).empty(), misfits == 7);
  }
}

// The third byte of a packet is its size, and each frame in it ends with a sum.
TEST(learn_framing, a_checksum_beats_a_length_that_the_packets_confirm_if_it_shows_more_frames) {
  for (const std::size_t count : {1U, 3U}) {
    std::mt19937_64 random(3);
    std::vector<std::string> packets(40);
    for (std::string& packet : packets) {
      const std::size_t size = 8 + random() % 20;
      for (std::size_t i = 0; i < count; ++i) {
        std::string frame{'\xa5', '\x5a', static_cast<char>(size * count)};
        while (frame.size() + 1 < size) frame += static_cast<char>(random() % 128);
        packet += frame + static_cast<char>(std::accumulate(frame.begin(), frame.end(), 0));
      }
    }
    EXPECT_EQ(learn_framing({lines(packets)}).text,
              count == 1 ? "length=u8@2+0" : "start=a55a,checksum=sum-8");
    EXPECT_EQ(learn_framing({lines(packets)}, "length=u8@2").kind, framing::method::length_prefix);
  }
}

// Feeds a stream in pieces and collects messages.
std::vector<bytes> cut_stream(ingest::stream_cutter& cutter, const bytes& stream_bytes,
                              const std::vector<std::size_t>& sizes, bool begins) {
  std::vector<bytes> messages;
  const auto keep = [&](const ingest::cut_message& message) {
    messages.emplace_back(message.bytes.begin(), message.bytes.end());
  };
  std::size_t offset = 0;
  for (const auto size : sizes) {
    ingest::stream_piece piece;
    piece.bytes = ingest::byte_view(stream_bytes).subspan(offset, size);
    piece.wire_bytes = static_cast<std::uint32_t>(size);
    piece.starts_stream = begins && offset == 0;
    piece.push = true;
    offset += size;
    cutter.feed(piece, true, keep);
  }
  cutter.finish(keep);
  return messages;
}

std::vector<std::size_t> random_sizes(std::size_t total, std::mt19937_64& random) {
  std::vector<std::size_t> sizes;
  while (total > 0) {
    sizes.push_back(std::min<std::size_t>(1 + random() % 90, total));
    total -= sizes.back();
  }
  return sizes;
}

TEST(stream_cutter, messages_do_not_depend_on_packet_boundaries) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    const auto rule = length_rule(1, 2, seed % 2 == 0, 3);
    const auto messages = messages_of(rule, 20, random);
    bytes stream_bytes;
    for (const auto& message : messages) stream_bytes = stream_bytes + message;
    ingest::stream_cutter cutter(rule, 1U << 16U);
    EXPECT_EQ(cut_stream(cutter, stream_bytes, random_sizes(stream_bytes.size(), random), true),
              messages);
    EXPECT_TRUE(cutter.unused().empty());
  }
}

TEST(stream_cutter, a_delimiter_may_span_two_packets) {
  framing rule;
  rule.kind = framing::method::delimiter;
  rule.delimiter = "\r\n";
  ingest::stream_cutter cutter(rule, 1U << 16U);
  EXPECT_EQ(cut_stream(cutter, text("ab\r\ncd\r\ne"), {3, 2, 4}, true),
            (std::vector<bytes>{text("ab\r\n"), text("cd\r\n")}));
  ASSERT_EQ(cutter.unused().records().size(), 1U);
  EXPECT_EQ(cutter.unused().records()[0].bytes, 1U);
}

TEST(stream_cutter, a_stream_without_its_beginning_is_cut_from_the_first_packet_that_fits) {
  const auto rule = length_rule(0, 2, false, 2);
  ingest::stream_cutter cutter(rule, 1U << 16U);
  const auto stream_bytes = text("nd of something") + hex("0003 616263 0001 64");
  EXPECT_EQ(cut_stream(cutter, stream_bytes, {15, 8}, false),
            (std::vector<bytes>{hex("0003 616263"), hex("0001 64")}));
  EXPECT_EQ(cutter.unused().records()[0].bytes, 15U);
}

// Learns from a clean stream whose messages have this mark, and cuts one that begins within a message.
std::vector<bytes> cut_behind_gap(const bytes& mark, const bytes& filler,
                                  const std::vector<bytes>& packets) {
  stream_sample sample{.starts_stream = true};
  std::mt19937_64 random(1);
  for (std::size_t size = 20; size < 40; ++size) {
    bytes body(size);
    for (std::uint8_t& byte : body) byte = static_cast<std::uint8_t>(random());
    sample.bytes += as_text(mark + big(size + filler.size(), 2) + body + filler);
    end_packet(sample, sample.bytes.size(), true);
  }
  const ingest::tcp_framing learnt = ingest::choose_tcp_framing({{sample}, {true}}, "");
  EXPECT_EQ(learnt.rule.kind, framing::method::length_prefix);
  ingest::stream_cutter cutter(learnt.rule, 1U << 16U, {.marks = learnt.marks});
  bytes stream_bytes;
  std::vector<std::size_t> sizes;
  for (const bytes& packet : packets) {
    stream_bytes = stream_bytes + packet;
    sizes.push_back(packet.size());
  }
  return cut_stream(cutter, stream_bytes, sizes, false);
}

TEST(stream_cutter, behind_a_gap_a_message_of_several_packets_is_found_by_its_mark) {
  for (const bytes& mark : {text("PU"), text("PUMP")}) {
    const bytes head = mark + hex("0006 0102");
    EXPECT_EQ(cut_behind_gap(mark, {}, {text("the rest of one"), head, hex("03040506")}),
              std::vector<bytes>{head + hex("03040506")});
  }
  EXPECT_TRUE(
      cut_behind_gap(hex("5000"), {}, {text("rest"), hex("5000 0003 01"), hex("0203")}).empty())
      << "one byte and a zero are no mark";
}

TEST(stream_cutter, within_a_packet_only_a_mark_of_four_bytes_counts_that_the_data_lacks) {
  const auto count = [](const bytes& mark, const bytes& filler) {
    return cut_behind_gap(mark, filler, {text("the rest") + mark + hex("0002 01"), hex("02")})
        .size();
  };
  EXPECT_EQ(count(text("PUMP"), {}), 1U);
  EXPECT_EQ(count(text("PUMP"), text("PUMP")), 0U);
  EXPECT_EQ(count(text("PU"), {}), 0U);
}

TEST(stream_cutter, a_message_over_the_limit_is_truncated_and_cutting_continues) {
  const auto rule = length_rule(0, 2, false, 2);
  ingest::stream_cutter cutter(rule, 100);
  const auto stream_bytes = big(300, 2) + bytes(300, 9) + hex("0001 64");
  std::mt19937_64 random(1);
  const auto messages =
      cut_stream(cutter, stream_bytes, random_sizes(stream_bytes.size(), random), true);
  ASSERT_EQ(messages.size(), 2U);
  EXPECT_EQ(messages[0].size(), 100U);
  EXPECT_EQ(messages[1], hex("0001 64"));
}

TEST(stream_cutter, a_length_may_state_16_mib_and_only_the_limit_of_the_message_is_held) {
  constexpr std::size_t max_length = std::size_t{16} << 20U;
  const auto rule = length_rule(0, 4, false, 4);
  EXPECT_FALSE(ingest::message_length(rule, big(max_length + 1, 4)));
  ingest::stream_cutter cutter(rule, 100);
  std::vector<std::uint64_t> sizes;
  const auto feed = [&](const bytes& packet, bool is_first) {
    ingest::stream_piece piece;
    piece.bytes = packet;
    piece.starts_stream = is_first;
    cutter.feed(piece, true, [&](const auto& message) { sizes.push_back(message.wire_bytes); });
    EXPECT_LE(cutter.pending_bytes(), 200U);
  };
  feed(big(max_length, 4), true);
  for (int i = 0; i < 256; ++i) feed(bytes(max_length / 256, 7), false);
  EXPECT_EQ(sizes, std::vector<std::uint64_t>{max_length + 4});
}

TEST(stream_cutter, without_a_rule_a_push_ends_a_message_unless_the_packet_is_full) {
  framing rule;
  rule.kind = framing::method::direction_and_pause;
  ingest::stream_cutter cutter(rule, 1U << 16U);
  const auto messages =
      cut_stream(cutter, bytes(3 * 1000 + 10 + 20, 1), {1000, 1000, 1000, 10, 20}, true);
  ASSERT_EQ(messages.size(), 2U);
  EXPECT_EQ(messages[0].size(), 3010U);
  EXPECT_EQ(messages[1].size(), 20U);
}

}  // namespace
}  // namespace troupe::test
