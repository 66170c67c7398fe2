// The same frames give the same messages in every carrier, also in one that stays open.
#include <functional>
#include <map>
#include <random>

#include "messages/codecs/base64.hpp"
#include "tests/actors/apps/discovery/ingest/carrier_packets.hpp"

namespace troupe::test {
namespace {

constexpr const char* drawn_rule = "start=c35a96,length=u8@3+6";
constexpr std::string_view chunked_head = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
constexpr std::string_view http2_start = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

using wrapper = std::function<std::string(const std::string&)>;

std::string with_modbus_crc(const std::string& body) {
  unsigned crc = 0xffff;
  for (const std::uint8_t byte : as_bytes(body)) {
    crc ^= byte;
    for (int bit = 0; bit < 8; ++bit) crc = crc >> 1U ^ ((crc & 1U) != 0 ? 0xa001U : 0U);
  }
  return body + str(little(crc, 2));
}

texts drawn_frames(std::mt19937& rng) {
  texts frames(40 + rng() % 40);
  for (std::string& drawn : frames) {
    bytes data(1 + rng() % 60);
    std::ranges::generate(data, [&] { return static_cast<std::uint8_t>(rng()); });
    drawn = with_modbus_crc(str(hex("c35a96") + big(data.size(), 1) + data));
  }
  return frames;
}

texts drawn_pieces(const texts& frames, std::mt19937& rng) {
  const std::string stream = join(frames, "");
  texts pieces;
  for (std::size_t begin = 0; begin < stream.size(); begin += pieces.back().size())
    pieces.push_back(stream.substr(begin, 4 + rng() % 60));
  return pieces;
}

bytes capture_of(std::uint32_t link_type, const std::vector<bytes>& packets) {
  pcap_builder file(link_type);
  for (std::uint64_t time = 0; const bytes& packet : packets) file.add(packet, time += 10'000);
  return file.done();
}

bytes in_packets(const texts& pieces, std::uint32_t link_type,
                 const std::function<bytes(const bytes&)>& wrap) {
  std::vector<bytes> packets;
  for (const std::string& piece : pieces) packets.push_back(wrap(text(piece)));
  return capture_of(link_type, packets);
}

bytes in_udp(const texts& pieces) {
  return in_packets(pieces, 101, [](const bytes& data) {
    return ipv4("192.0.2.1", "192.0.2.2", 17, udp(50'000, 4001, data));
  });
}

bytes in_stream(std::string_view opening, const texts& pieces, const wrapper& wrap) {
  tcp_dialogue dialogue = tcp_dialogue().client(opening);
  for (const std::string& piece : pieces) dialogue.client(wrap(piece));
  return capture_of(101, dialogue.packets);
}

// By the name of the innermost group.
std::map<std::string, bytes> in_all_carriers(const texts& pieces) {
  const auto in_usb = [](const bytes& data) {
    return bytes(8) + hex("430382 05 0100 2d00") + bytes(16) + little(data.size(), 4) +
           little(data.size(), 4) + bytes(24) + data;
  };
  const auto in_attribute = [](const bytes& data) {
    return hex("00000001 02 4020") + little(data.size() + 7, 2) + little(data.size() + 3, 2) +
           hex("0400 1b 2a00") + data;
  };
  const auto posted = [](const std::string& data) {
    return concat(
        {"POST / HTTP/1.1\r\nContent-Length: ", std::to_string(data.size()), "\r\n\r\n", data});
  };
  const auto in_json = [](const std::string& data) {
    return publish("up", concat({R"({"data": ")", codecs::encode_base64(data), "\"}"}));
  };
  const auto as_line = [](const std::string& data) { return concat({"RX ", to_hex(data, " ")}); };
  const auto published = [](const std::string& data) { return publish("rx", data); };
  const auto masked = [](const std::string& data) { return frame(0x82, data, true); };
  return {{"test", text(join(pieces, "\n", as_line) + "\n")},
          {"UDP/4001", in_udp(pieces)},
          {"USB/1.5.2", in_packets(pieces, 220, in_usb)},
          {"Bluetooth/ATT 0x002a", in_packets(pieces, 201, in_attribute)},
          {"TCP/9000", in_stream("", pieces, std::identity())},
          {"TCP/9000 / HTTP body", in_stream("", pieces, posted)},
          {"TCP/9000 / WebSocket", in_stream(upgrade_response, pieces, masked)},
          {"TCP/9000 / MQTT rx", in_stream(mqtt_connect(4), pieces, published)},
          {"TCP/9000 / MQTT up / base64 in data", in_stream(mqtt_connect(4), pieces, in_json)},
          {"TCP/9000 / WebSocket / MQTT rx",
           in_stream(concat({upgrade_response, masked(mqtt_connect(4))}), pieces,
                     [&](const std::string& data) { return masked(published(data)); })}};
}

texts messages_in(const ingest_result& input, const std::string& name) {
  const traffic_group& group = group_named(input, name);
  EXPECT_FALSE(check(group));
  texts found;
  for (const message& entry : group.messages) found.emplace_back(as_text(group.payload(entry)));
  return found;
}

void expect_in_all_carriers(const texts& pieces, const texts& frames, const std::string& rule) {
  for (const auto& [name, file] : in_all_carriers(pieces)) {
    const ingest_result input = must_read(file, {.log = {.framing = rule}});
    EXPECT_EQ(messages_in(input, name), frames) << name;
    EXPECT_EQ(input.report.warnings, texts()) << name;
  }
}

class any_carrier : public testing::Test {
 protected:
  const unsigned seed_ = std::random_device()();
  const testing::ScopedTrace trace_{__FILE__, __LINE__, concat({"seed ", std::to_string(seed_)})};
  std::mt19937 rng_{seed_};
};

TEST_F(any_carrier, drawn_frames_in_drawn_pieces_are_the_messages_if_their_rule_is_stated) {
  for (int round = 0; round < 10; ++round) {
    const texts frames = drawn_frames(rng_);
    expect_in_all_carriers(drawn_pieces(frames, rng_), frames, drawn_rule);
  }
}

TEST_F(any_carrier, drawn_frames_in_drawn_pieces_are_found_or_there_is_a_warning) {
  const texts frames = drawn_frames(rng_);
  for (const auto& [name, file] : in_all_carriers(drawn_pieces(frames, rng_))) {
    const ingest_result input = must_read(file);
    EXPECT_TRUE(messages_in(input, name) == frames || !input.report.warnings.empty()) << name;
  }
}

TEST_F(any_carrier, padding_behind_frames_is_no_noise_also_with_a_mark_of_one_byte) {
  for (const char padding : {'\0', '\xff'}) {
    const texts frames = drawn_frames(rng_);
    texts pieces;
    for (const std::string& whole : frames)
      for (std::size_t begin = 0; begin < whole.size(); begin += 20)
        pieces.emplace_back(whole.substr(begin, 20)).resize(20, padding);
    expect_in_all_carriers(pieces, frames, "start=c3,length=u8@3+6");
  }
}

TEST_F(any_carrier, a_stated_rule_that_fits_no_group_is_an_error) {
  for (const auto& [name, file] : in_all_carriers(drawn_pieces(drawn_frames(rng_), rng_))) {
    const std::string reason = must_reject(file, {.log = {.framing = "start=a55a0102,size=9"}});
    EXPECT_NE(reason.find("--framing"), std::string::npos) << name;
  }
}

TEST(stated_framing, it_cuts_a_direction_of_which_it_explains_half) {
  const ingest_options stated{.log = {.framing = "start=a55a,size=4"}};
  const std::string fitting = str(hex("a55a0102"));
  for (const std::string name : {"UDP/4001", "TCP/9000"}) {
    const bytes half = in_all_carriers({fitting, "1234"}).at(name);
    EXPECT_EQ(messages_in(must_read(half, stated), name).at(0), fitting);
    const std::string reason = must_reject(in_all_carriers({fitting, "12345"}).at(name), stated);
    EXPECT_NE(reason.find(concat({"fits none of its groups (", name, ")"})), std::string::npos);
  }
}

TEST(stated_framing, a_rule_for_a_side_that_sent_nothing_is_an_error) {
  const ingest_options stated{.log = {.framing = "s2c:start=a55a,size=4"}};
  for (const std::string name : {"UDP/4001", "TCP/9000"}) {
    const bytes file = in_all_carriers({str(hex("a55a0102")), "1234"}).at(name);
    EXPECT_NE(must_reject(file, stated).find("fits none of its groups"), std::string::npos) << name;
  }
}

TEST(stated_framing, a_direction_of_tcp_that_it_does_not_fit_stays_and_is_named) {
  const ingest_result input = tcp_dialogue().client("poll").server("<1><").server("2>").read(
      {.log = {.framing = "start=3c,size=3"}});
  EXPECT_EQ(messages_in(input, "TCP/9000"), (texts{"poll", "<1>", "<2>"}));
  EXPECT_TRUE(has_note(input, "TCP/9000: --framing does not fit the messages c2s"));
  EXPECT_EQ(input.report.warnings, texts());
}

TEST(stated_framing, a_topic_that_it_does_not_fit_stays_and_is_named) {
  const ingest_result input =
      tcp_dialogue()
          .client(mqtt_connect(4) + publish("a", "<1><") + publish("a", "2>"))
          .client(publish("b", "other"))
          .read({.log = {.framing = "start=3c,size=3"}});
  EXPECT_EQ(within(input, "MQTT a"), (texts{"<1>", "<2>"}));
  EXPECT_EQ(within(input, "MQTT b"), texts{"other"});
  EXPECT_TRUE(has_note(input, "MQTT b: --framing does not fit"));
}

TEST(stated_framing, it_cuts_a_carrier_that_stays_closed_or_has_this_rule_itself) {
  const std::string payload(200, '\1');
  const tcp_dialogue dialogue = tcp_dialogue().client(mqtt_connect(4) + publish("a", payload));
  EXPECT_EQ(within(dialogue.read({.log = {.framing = "length=varint@1"}}), "MQTT a"),
            texts{payload});
  const ingest_result closed = dialogue.read({.log = {.framing = "size=2"}, .opens_layers = false});
  EXPECT_EQ(messages_in(closed, "TCP/9000").at(0).size(), 2U);
}

TEST_F(any_carrier, a_sample_of_pieces_is_not_joined) {
  const bytes file = in_udp(drawn_pieces(drawn_frames(rng_), rng_));
  EXPECT_NE(must_reject(file, {.group_budget_messages = 5, .log = {.framing = drawn_rule}})
                .find("cannot join a sample"),
            std::string::npos);
}

TEST(sampled_groups, a_note_says_that_no_frames_were_sought) {
  const bytes file = in_udp(texts(6, "piece"));
  EXPECT_FALSE(has_note(must_read(file, {.group_budget_messages = 6}), "no frames were sought"));
  EXPECT_TRUE(has_note(must_read(file, {.group_budget_messages = 5}),
                       "UDP/4001: no frames were sought in the sample of its 6 messages"));
}

// 40 frames with a mark, a length and no checksum have 700 bytes. The noise stands in their middle.
texts unchecked_pieces(std::size_t noise_bytes) {
  std::mt19937 rng(1);
  texts frames;
  for (std::size_t i = 0; i < 40; ++i) {
    bytes data(11 + i * 3 % 8);
    std::ranges::generate(data, [&] { return static_cast<std::uint8_t>(rng()); });
    frames.push_back(str(hex("c35a") + big(data.size(), 1) + data));
  }
  for (std::size_t i = 0; i < noise_bytes; ++i) frames[19] += static_cast<char>(1 + rng() % 100);
  return drawn_pieces(frames, rng);
}

TEST(whole_datagrams, a_rule_without_a_checksum_puts_them_in_doubt_if_it_leaves_at_most_an_eighth) {
  const ingest_result doubted = must_read(in_udp(unchecked_pieces(100)));
  EXPECT_EQ(messages_in(doubted, "UDP/4001"), unchecked_pieces(100));
  EXPECT_TRUE(has_note(doubted, "may have the framing start=c35a,length=u8@2+3"));
  const ingest_result whole = must_read(in_udp(unchecked_pieces(101)));
  EXPECT_EQ(messages_in(whole, "UDP/4001"), unchecked_pieces(101));
  EXPECT_EQ(whole.report.warnings, texts());
}

TEST_F(any_carrier, datagrams_stay_if_they_hold_whole_records_or_lines_are_kept) {
  const texts frames = drawn_frames(rng_);
  texts pairs;
  for (std::size_t i = 1; i < frames.size(); i += 2) pairs.push_back(frames[i - 1] + frames[i]);
  EXPECT_EQ(messages_in(must_read(in_udp(pairs)), "UDP/4001"), pairs);
  const texts pieces = drawn_pieces(frames, rng_);
  EXPECT_EQ(messages_in(must_read(in_udp(pieces), {.log = {.keeps_lines = true}}), "UDP/4001"),
            pieces);
}

texts readings_between(const std::string& before, const std::string& behind) {
  texts readings;
  for (int i = 0; i < 30; ++i)
    readings.push_back(concat({before, R"({"volts":)", std::to_string(220 + i), "}", behind}));
  return readings;
}

texts open_body(std::string_view opening, const texts& pieces, const wrapper& wrap) {
  return within(must_read(in_stream(opening, pieces, wrap)), "HTTP body");
}

TEST_F(any_carrier, lines_of_json_and_events_are_messages_while_their_body_stays_open) {
  const auto as_data = [](const std::string& data) { return http2_frame(0, 0, 1, data); };
  for (const texts& sent : {readings_between("", "\n"), readings_between("", "\r\n"),
                            readings_between("event: v\r\ndata: ", "\r\n\r\n")}) {
    const texts pieces = drawn_pieces({join(sent, "\n"), sent[0].substr(0, 9)}, rng_);
    EXPECT_EQ(open_body(http2_start, pieces, as_data), sent);
    EXPECT_EQ(open_body("HTTP/1.1 200 OK\r\n\r\n", drawn_pieces(sent, rng_), std::identity()),
              sent);
    EXPECT_EQ(open_body(chunked_head, sent[0][0] == '{' ? pieces : sent, http_chunk), sent);
  }
}

TEST_F(any_carrier, the_messages_of_a_grpc_stream_keep_their_prefix) {
  texts sent = drawn_frames(rng_);
  for (std::string& body : sent) body = str(big(body.size(), 5) + text(body));
  sent.emplace_back(5, '\0');
  const auto as_data = [](const std::string& data) { return http2_frame(0, 0, 1, data); };
  for (const std::string& type :
       {str(hex("5f8b1d75d0620d263d4c4d6564")), std::string("\x5f\x10"
                                                            "application/grpc")}) {
    const std::string opening = concat({http2_start, http2_frame(1, 4, 1, type)});
    EXPECT_EQ(open_body(opening, drawn_pieces(sent, rng_), as_data), sent);
  }
}

TEST(open_bodies, one_of_another_form_is_one_message_with_a_note) {
  const texts chunks{"{\"a\": {\"b\": 1}\n", ", \"c\": 2}\n"};
  const ingest_result input = must_read(in_stream(chunked_head, chunks, http_chunk));
  EXPECT_EQ(within(input, "HTTP body"), texts{join(chunks, "")});
  EXPECT_TRUE(has_note(input, "still open"));
}

ingest_result read_topics(int count, int repeats) {
  tcp_dialogue dialogue = tcp_dialogue().client(mqtt_connect(4));
  for (int i = 0; i < count * repeats; ++i)
    dialogue.client(
        publish(concat({"v1/mid=", std::to_string(i % count), "/up"}), std::to_string(i)));
  return dialogue.client(publish("late", "x")).read();
}

TEST(topic_ids, eight_or_more_topics_that_never_recur_are_one_flow_of_one_group) {
  EXPECT_EQ(read_topics(7, 1).groups.size(), 1U + 7 + 1);
  for (const int count : {8, 64, 300}) {
    const ingest_result input = read_topics(count, 1);
    texts sent;
    for (int i = 0; i < count; ++i) sent.push_back(std::to_string(i));
    EXPECT_EQ(within(input, "MQTT v1/+/up"), sent);
    EXPECT_EQ(input.groups.at(1)->flows.size(), 1U);
    EXPECT_EQ(input.groups.size(), 3U);
  }
  EXPECT_EQ(within(read_topics(300, 1), "MQTT late"), texts{"x"});
}

TEST(topic_ids, topics_that_recur_stay_groups_of_their_own) {
  EXPECT_EQ(within(read_topics(20, 2), "MQTT v1/mid=3/up"), (texts{"3", "23"}));
}

}  // namespace
}  // namespace troupe::test
