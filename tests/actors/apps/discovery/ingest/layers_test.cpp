// The edges of layers. `./dev check carriers` compares the traffic of real programs with tshark.
#include <zlib.h>

#include <algorithm>
#include <random>

#include "messages/codecs/base64.hpp"
#include "tests/actors/apps/discovery/ingest/carrier_packets.hpp"

namespace troupe::test {
namespace {

using namespace std::string_literals;

constexpr std::array<std::size_t, 4> segment_sizes{1, 2, 7, 1400};

std::string zlib_of(const std::string& plain) {
  bytes packed(compressBound(plain.size()));
  uLongf size = packed.size();
  EXPECT_EQ(compress(packed.data(), &size, as_bytes(plain).data(), plain.size()), Z_OK);
  return str(packed).substr(0, size);
}

std::string response(const std::string& fields, const std::string& body) {
  return concat({"HTTP/1.1 200 OK\r\n", fields, "Content-Length: ", std::to_string(body.size()),
                 "\r\n\r\n", body});
}

tcp_dialogue websocket(std::size_t segment_bytes = 1400) {
  return tcp_dialogue(segment_bytes).client(upgrade_request).server(upgrade_response);
}

ingest_result read_lines(const texts& messages) {
  tcp_dialogue dialogue(60'000);
  for (const std::string& request : messages) dialogue.client(request).server("\x06");
  return dialogue.read();
}

TEST(http_layer, bodies_do_not_depend_on_how_the_stream_is_split) {
  const std::string packed = str(gzip(text("packed body")));
  const std::string raw = zlib_of("raw deflate").substr(2);
  for (const std::size_t size : segment_sizes) {
    tcp_dialogue dialogue(size);
    dialogue.client("POST /a HTTP/1.1\r\ncontent-length:3\r\n\r\nabcHEAD / HTTP/1.1\r\n\r\n")
        .server(
            "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n"
            "2;x=y\r\nde\r\nA\r\n0123456789\r\n0\r\nTrailer: 1\r\n\r\n")
        .server("HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n")
        .server("HTTP/1.1 304 Not Modified\r\nContent-Length: 99\r\n\r\n")
        .server(response("Content-Encoding: gzip\r\n", packed))
        .server(response("Content-Encoding: deflate\r\n", zlib_of("zlib")))
        .server(response("Content-Encoding: deflate\r\n", raw.substr(0, raw.size() - 4)))
        .server(response("Content-Type: text/html\r\n", "<p>"))
        .server("HTTP/1.0 200 OK\r\n\r\nuntil the end");
    const ingest_result input = dialogue.read();
    EXPECT_EQ(within(input, "HTTP body"),
              (texts{"abc", "de0123456789", "packed body", "zlib", "raw deflate", "until the end"}))
        << size;
    EXPECT_EQ(within(input, "HTTP page"), texts{"<p>"});
  }
}

TEST(http_layer, a_body_with_a_lost_packet_or_an_unknown_coding_is_left_out_and_named) {
  const ingest_result input = tcp_dialogue()
                                  .server("HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nab")
                                  .lose(1, "cd")
                                  .server("ef")
                                  .server(response("Content-Encoding: br\r\n", "?"))
                                  .server(response("", "whole"))
                                  .read();
  EXPECT_EQ(within(input, "HTTP body"), texts{"whole"});
  EXPECT_TRUE(has_note(input, "lacks bytes that the capture does not have"));
  EXPECT_TRUE(has_note(input, "another coding"));
}

TEST(http_layer, a_body_may_inflate_to_16_mib_of_which_the_limit_of_a_message_is_kept) {
  for (const std::size_t excess : {0U, 1U}) {
    const bytes plain((std::size_t{16} << 20U) + excess, 'a');
    // The first body raises the allowance for the second.
    const ingest_result input =
        tcp_dialogue()
            .server(response("", std::string(100'000, 'b')))
            .server(response("Content-Encoding: gzip\r\n", str(gzip(plain))))
            .read();
    const texts bodies = within(input, "HTTP body");
    EXPECT_EQ(bodies.size(), 2 - excess);
    EXPECT_EQ(bodies.back().size(), 65'536U);
    EXPECT_EQ(has_note(input, "inflates beyond"), excess == 1);
  }
}

TEST(http_layer, all_bodies_together_inflate_to_8_mib_and_100_times_the_traffic) {
  const std::string bomb = response("Content-Encoding: gzip\r\n", str(gzip(bytes(5U << 20U, 'a'))));
  const ingest_result input =
      tcp_dialogue().server(bomb).server(bomb).server(response("", "z")).read();
  EXPECT_EQ(within(input, "HTTP body").size(), 2U);
  EXPECT_TRUE(has_note(input, "inflates beyond"));
}

TEST(http_layer, the_streams_of_http2_are_kept_apart_and_lose_their_padding) {
  const auto data = [](std::uint8_t flags, std::uint32_t stream, const std::string& payload) {
    return str(big(payload.size(), 3) + big(flags, 2) + big(stream, 4)) + payload;
  };
  for (const std::size_t size : segment_sizes) {
    tcp_dialogue dialogue(size);
    dialogue.client("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + data(0, 1, "ab") +
                    data(9, 3, "\2xy\0\0"s) + data(0, 1, "cd") + data(1, 1, ""));
    const texts bodies = within(dialogue.read(), "HTTP body");
    EXPECT_EQ(std::set(bodies.begin(), bodies.end()), (std::set{"abcd"s, "xy"s})) << size;
  }
}

TEST(websocket_layer, masks_fragments_and_control_frames_do_not_depend_on_the_segments) {
  for (const std::size_t size : segment_sizes) {
    const std::string longer(300, 'x');
    const ingest_result input =
        websocket(size)
            .client(frame(0x02, "first ", true) + frame(0x89, "ping", true) +
                    frame(0x80, "part", true))
            .server(frame(0x81, "") + frame(0x82, longer) + frame(0x88, "\x03\xe8"))
            .read();
    EXPECT_EQ(within(input, "WebSocket"), (texts{"first part", longer})) << size;
    EXPECT_EQ(input.groups.at(0)->layers.carrier, "WebSocket");
    EXPECT_EQ(input.groups.at(1)->messages.at(1).dir, direction::server_to_client);
  }
}

TEST(websocket_layer, a_compressed_message_may_refer_to_the_one_before_unless_a_packet_is_lost) {
  // RFC 7692, section 7.2.3.2.
  const std::string first = frame(0xc1, str(hex("f248cdc9c90700")));
  const std::string second = frame(0xc1, str(hex("f200110000")));
  for (const std::size_t size : segment_sizes)
    EXPECT_EQ(within(websocket(size).server(first + second).read(), "WebSocket"),
              (texts{"Hello", "Hello"}));
  const ingest_result input =
      websocket().server(first).lose(1, first).server(second).server(frame(0x81, "on")).read();
  EXPECT_EQ(within(input, "WebSocket"), (texts{"Hello", "on"}));
  EXPECT_TRUE(has_note(input, "needs a lost one"));
}

TEST(websocket_layer, only_a_masked_frame_is_recognised_without_the_handshake) {
  EXPECT_EQ(tcp_dialogue::without_handshake().client(frame(0x82, "abc")).read().groups.size(), 1U);
  EXPECT_EQ(tcp_dialogue().client(frame(0x82, "abc", true)).read().groups.size(), 1U);
  EXPECT_EQ(within(tcp_dialogue::without_handshake().client(frame(0x82, "abc", true)).read(),
                   "WebSocket"),
            texts{"abc"});
}

TEST(mqtt_layer, each_topic_is_a_group_and_the_outer_one_has_the_packets) {
  const std::string longer(200, '\xfe');
  for (const std::size_t size : segment_sizes) {
    const ingest_result input =
        tcp_dialogue(size)
            .client(mqtt_connect(4))
            .client(publish("a/b", longer) + mqtt(0x32, counted("c\x1b") + "\0\1two"s) +
                    mqtt(0xc0, ""))
            .server(publish("a/b", "three") + publish("a/b", ""))
            .read();
    EXPECT_EQ(within(input, "MQTT a/b"), (texts{longer, "three"})) << size;
    EXPECT_EQ(within(input, "MQTT c\\x1b"), texts{"two"});
    EXPECT_EQ(input.groups.at(0)->messages.size(), 6U);
    EXPECT_EQ(input.groups.at(0)->frames.text, "length=varint@1");
    EXPECT_EQ(input.groups.at(1)->layers.path, (texts{"TCP/9000", "MQTT a/b"}));
    EXPECT_EQ(input.groups.at(1)->layers.outer, input.groups.at(0));
  }
}

TEST(mqtt_layer, version_5_has_properties_and_aliases_that_a_lost_packet_ends) {
  const ingest_result input = tcp_dialogue()
                                  .client(mqtt_connect(5))
                                  .client(publish("t", "\x0a\x26\0\1k\0\1v\x23\0\7one"s))
                                  .client(publish("", "\3\x23\0\7two"s))
                                  .lose(0, publish("u", "\3\x23\0\7lost"s))
                                  .client(publish("", "\3\x23\0\7of u"s))
                                  .client(publish("t", "\0three"s))
                                  .read();
  EXPECT_EQ(within(input, "MQTT t"), (texts{"one", "two", "three"}));
  EXPECT_TRUE(has_note(input, "unknown alias"));
}

TEST(mqtt_layer, without_the_connect_the_version_is_in_doubt_until_a_message_has_no_properties) {
  tcp_dialogue dialogue = tcp_dialogue::without_handshake().client(publish("a/b", "\0one"s));
  EXPECT_TRUE(has_note(dialogue.read(), "if it is 5"));
  const ingest_result input = dialogue.client(publish("a/b", "two")).read();
  EXPECT_FALSE(has_note(input, "if it is 5"));
  EXPECT_EQ(within(input, "MQTT a/b"), (texts{"\0one"s, "two"}));
}

TEST(mqtt_layer, topics_beyond_the_first_64_share_a_group) {
  tcp_dialogue dialogue = tcp_dialogue().client(mqtt_connect(4));
  for (std::size_t i = 0; i < 66; ++i)
    dialogue.client(publish(std::string(i + 1, 't'), std::to_string(i)));
  const ingest_result input = dialogue.read();
  EXPECT_EQ(input.groups.size(), 1U + 64 + 1);
  EXPECT_EQ(within(input, "MQTT, other topics"), (texts{"64", "65"}));
}

TEST(mqtt_layer, its_length_can_be_stated_for_other_protocols) {
  const texts frames{"\xa5" + mqtt(1, std::string(127, 'a')),
                     "\xa5" + mqtt(2, std::string(128, 'b')), "\xa5\3\0"s};
  for (const char* rule : {"length=varint@2", "start=a5,length=varint@2"}) {
    const ingest_result input =
        tcp_dialogue(1).client(join(frames, "")).read({.log = {.framing = rule}});
    const traffic_group& group = *input.groups.at(0);
    EXPECT_EQ(group.frames.text, rule);
    ASSERT_EQ(group.messages.size(), frames.size()) << rule;
    for (std::size_t i = 0; i < frames.size(); ++i) EXPECT_EQ(str(payload_of(group, i)), frames[i]);
  }
}

TEST(layers, each_is_opened_within_the_other) {
  const std::string secret = codecs::encode_base64(zlib_of("the innermost message"));
  const std::string stream =
      mqtt_connect(4) + publish("t", R"({"id": "AbCd1234EfGh5678", "data": ")" + secret + "\"}");
  const ingest_result input = websocket()
                                  .client(frame(0x82, stream.substr(0, 20), true))
                                  .client(frame(0x82, stream.substr(20), true))
                                  .read();
  EXPECT_EQ(within(input, "WebSocket / MQTT t / base64 in data / zlib"),
            texts{"the innermost message"});
  EXPECT_EQ(input.groups.size(), 5U);
}

TEST(layers, streams_and_packed_messages_are_opened_8_deep) {
  std::string packed = "core";
  std::string stream = "core";
  for (std::size_t depth = 1; depth <= 9; ++depth) {
    packed = zlib_of(packed);
    stream = concat({upgrade_response, frame(0x82, stream)});
    for (const ingest_result& input :
         {read_lines({packed}), tcp_dialogue().server(stream).read()}) {
      EXPECT_EQ(input.groups.size(), 1 + std::min<std::size_t>(depth, 8));
      EXPECT_EQ(has_note(input, "limit of 8 layers"), depth == 9);
    }
  }
}

TEST(layers, they_change_no_outer_message_and_can_be_turned_off) {
  const tcp_dialogue dialogue = websocket().client(frame(0x82, "abc", true));
  const ingest_result closed = dialogue.read({.opens_layers = false});
  ASSERT_EQ(closed.groups.size(), 1U);
  EXPECT_EQ(hash_of(*closed.groups[0]), hash_of(*dialogue.read().groups.at(0)));
}

TEST(layers, a_new_connection_on_the_same_ports_is_recognised_anew) {
  const ingest_result input = websocket()
                                  .server(frame(0x82, "a"))
                                  .open()
                                  .client(mqtt_connect(4) + publish("t", "b"))
                                  .read();
  EXPECT_EQ(within(input, "WebSocket"), texts{"a"});
  EXPECT_EQ(within(input, "MQTT t"), texts{"b"});
}

TEST(layers, a_connection_that_holds_more_than_the_budget_is_given_up) {
  const tcp_dialogue dialogue =
      tcp_dialogue().server(response("", std::string(5000, 'a'))).server(response("", "next"));
  const ingest_result input = dialogue.read({.held_budget_bytes = 2000});
  EXPECT_EQ(within(input, "HTTP body"), texts{"next"});
  EXPECT_TRUE(has_note(input, "given up"));
}

TEST(packed_messages, zlib_and_gzip_are_found_behind_a_header_of_up_to_64_bytes) {
  const std::string damaged = zlib_of("a message whose checksum is wrong").replace(38, 1, "?");
  const ingest_result input = read_lines({std::string(64, 'h') + zlib_of("near") + "crc",
                                          std::string(65, 'h') + zlib_of("far"),
                                          "\x01" + str(gzip(text("other"))), damaged});
  EXPECT_EQ(within(input, "zlib"), texts{"near"});
  EXPECT_EQ(within(input, "gzip"), texts{"other"});
  EXPECT_EQ(group_named(input, "TCP/9000 / zlib").unused.size(), 1U);
  EXPECT_EQ(input.groups.at(0)->layers.carrier, "");
}

TEST(packed_messages, unpacking_ends_at_the_total_budget) {
  tcp_dialogue dialogue;
  for (int i = 0; i < 50; ++i) dialogue.client(zlib_of(std::string(1U << 20U, 'a'))).server("\x06");
  const ingest_result input = dialogue.read({.total_budget_bytes = 4U << 20U});
  EXPECT_LT(within(input, "zlib").size(), 50U);
  EXPECT_TRUE(has_note(input, "limit of unpacked bytes"));
}

TEST(packed_messages, words_hex_and_random_bytes_have_no_layer) {
  const unsigned seed = std::random_device()();
  std::mt19937 rng(seed);
  pcap_builder file(101);
  const std::array words{"PING"s, "STATUSOK"s, "shutdown"s, "00a1b2c3d4e5f607"s, "12345678"s};
  for (std::uint64_t i = 0; i < 2000; ++i) {
    bytes noise(1 + rng() % 200);
    std::ranges::generate(noise, [&] { return static_cast<std::uint8_t>(rng()); });
    const auto port = static_cast<std::uint16_t>(7000 + i % 20);
    file.add(ipv4("192.0.2.1", "192.0.2.2", 17, udp(50'000, port, noise)), i * 1000);
    file.add(ipv4("192.0.2.1", "192.0.2.2", 17, udp(50'001, 99, text(words.at(i % 5)))), i * 1000);
  }
  for (const traffic_group_ptr& group : must_read(file.done()).groups)
    EXPECT_EQ(group->layers.outer, nullptr) << group->name << ", seed " << seed;
}

}  // namespace
}  // namespace troupe::test
