#include <gtest/gtest.h>
#include <zlib.h>

#include "runtime/http/openapi.hpp"
#include "tests/runtime/http/http2_frames.hpp"
#include "tests/runtime/http/simulated_grpc.hpp"

namespace troupe::http {
namespace {

using namespace std::chrono_literals;
using texts = std::vector<std::string>;

const http_fields with_gzip{{"grpc-encoding", "gzip"}};
const http_fields with_deflate{{"grpc-encoding", "deflate"}};

std::string zlib_stream_of(const std::string& message) {
  uLongf size = ::compressBound(message.size());
  std::string stream(size, '\0');
  EXPECT_EQ(::compress(reinterpret_cast<Bytef*>(stream.data()), &size,
                       reinterpret_cast<const Bytef*>(message.data()), message.size()),
            Z_OK);
  return stream.substr(0, size);
}

std::string flagged_as_compressed(const std::string& bytes) {
  return "\1" + grpc_pack(bytes).substr(1);
}

std::string deflated(const std::string& message) {
  return flagged_as_compressed(zlib_stream_of(message));
}

class grpc_serving : public testing::Test, protected simulated_grpc {
 protected:
  void TearDown() override { require_rest(); }

  frames::reader& client(connection_id id) {
    clients_[id].add(std::exchange(peers.at(id).output, {}));
    return clients_[id];
  }
  frames::reader::response& seen(connection_id id, std::uint32_t stream = 1) {
    settle();
    return client(id).streams[stream];
  }
  connection_id begin(const std::string& bytes) { return connect(frames::start() + bytes); }
  std::string status_of(const std::string& bytes) { return seen(begin(bytes)).status(); }
  std::string echo_status(const std::string& bytes, const http_fields& headers = {}) {
    return status_of(frames::open(1, "t/Echo", headers) + frames::data(1, bytes, true));
  }
  bool is_live() { return peers.at(connect(head("GET /live"))).output.starts_with("HTTP/1.1 200"); }
  std::string log_text() const {
    std::string text;
    for (const auto& line : log->lines()) text += line;
    return text;
  }

 private:
  std::map<connection_id, frames::reader> clients_;
};

TEST(grpc_wire, timeouts_have_eight_digits_and_are_rounded_up) {
  EXPECT_EQ(parse_grpc_timeout("99999999u"), 99'999'999us);
  EXPECT_EQ(parse_grpc_timeout("99999999H"), duration::max());
  for (const auto* text : {"100000000n", "5", "m", "-5m", "5s", "5 m", ""})
    EXPECT_EQ(parse_grpc_timeout(text), std::nullopt) << text;
  EXPECT_EQ(grpc_timeout_text(99'999'999ns), "99999999n");
  EXPECT_EQ(grpc_timeout_text(100'000'001ns), "100001u");
  EXPECT_EQ(grpc_timeout_text(-1s), "1n");
  EXPECT_EQ(grpc_timeout_text(duration::max()), "2562048H");
}

TEST(grpc_wire, a_status_message_keeps_every_byte_and_is_cut_between_characters) {
  EXPECT_EQ(encode_grpc_message(" 5% \n\xC3\xA4 "), "%205%25 %0A%C3%A4%20");
  EXPECT_EQ(decode_grpc_message("%205%25 %0A%c3%A4%zz%2"), " 5% \n\xC3\xA4%zz%2");
  EXPECT_EQ(encode_grpc_message(std::string(2047, 'a') + "\xC3\xA4"), std::string(2047, 'a'));
  EXPECT_EQ(parse_grpc_code("16"), grpc_code::unauthenticated);
  EXPECT_EQ(parse_grpc_code("17"), grpc_code::unknown);
}

TEST_F(grpc_serving, a_call_works_byte_by_byte_beside_http_1) {
  const auto id = connect();
  for (const char byte : frames::start() + frames::unary(1, "t/Echo", "tea")) write(id, {&byte, 1});
  EXPECT_EQ(seen(id).messages, texts{"tea"});
  EXPECT_EQ(seen(id).status(), "OK");
  EXPECT_TRUE(is_live());
  EXPECT_EQ(state.open_work(), 0U);
}

TEST_F(grpc_serving, neither_protocol_sees_the_routes_of_the_other) {
  const std::string response = peers.at(connect(head("POST /t/Echo"))).output;
  EXPECT_TRUE(response.starts_with("HTTP/1.1 404"));
  EXPECT_EQ((response + openapi_document(routes.all(), "1")).find("Echo"), std::string::npos);
  EXPECT_TRUE(peers.at(connect(head("GET /live") + frames::start())).is_output_ended);
  EXPECT_EQ(status_of(frames::unary(1, "live", "")), "UNIMPLEMENTED");
  EXPECT_EQ(seen(begin(frames::open(1, "t/Echo", {}, "application/grpc-web"))).fields[":status"],
            "415");
}

TEST_F(grpc_serving, tokens_are_checked_before_a_message_is_read) {
  const auto stranger = begin(frames::open(1, "t/Order"));
  EXPECT_EQ(seen(stranger).status(), "UNAUTHENTICATED");
  EXPECT_EQ(seen(stranger).reset, NGHTTP2_NO_ERROR);
  EXPECT_EQ(status_of(frames::open(1, "t/Order", {{"authorization", "Bearer viewer"}})),
            "PERMISSION_DENIED");
  EXPECT_EQ(status_of(frames::unary(1, "t/Order", "", {{"authorization", "Bearer operator"}})),
            "OK");
  EXPECT_EQ(status_of(frames::open(1, "t/None", {{"x-forwarded-for", "a"}})), "UNAUTHENTICATED");
}

TEST_F(grpc_serving, metadata_trace_context_and_status_pass_in_both_directions) {
  const std::string trace = "0af7651916cd43dd8448eb211c80319c";
  const auto id = begin(frames::unary(1, "t/Hold", "",
                                      {{"key-bin", "/wA=, YQ"},
                                       {"x-routing-key", "k"},
                                       {"traceparent", "00-" + trace + "-b7ad6b7169203331-01"},
                                       {"tracestate", "a=1"}}));
  const grpc_call_ptr call = held.at(0);
  EXPECT_EQ(call->request().headers.at(2).second, std::string("\xFF\0", 2));
  EXPECT_EQ(call->request().headers.at(3).second, "a");
  EXPECT_EQ(to_string(call->request().trace), trace);
  EXPECT_EQ(call->request().attributes.trace_state, "a=1");
  EXPECT_EQ(call->request().attributes.routing_key, "k");
  EXPECT_EQ(call->methods().size(), 6U);
  EXPECT_THROW(call->send_metadata({{"grpc-status", "0"}}), std::invalid_argument);
  EXPECT_THROW(call->send_metadata({{"a", "1\r\n"}}), std::invalid_argument);
  call->send_metadata({{"shop", "tea"}});
  EXPECT_THROW(call->send_metadata({}), std::logic_error);
  EXPECT_EQ(seen(id).fields["shop"], "tea");
  call->finish({grpc_code::not_found, "no\ttea"}, {{"key-bin", "\xFF"}});
  EXPECT_EQ(seen(id).status(), "NOT_FOUND");
  EXPECT_EQ(seen(id).fields["grpc-message"], "no%09tea");
  EXPECT_EQ(seen(id).fields["key-bin"], "/w");
}

TEST_F(grpc_serving, a_defect_of_a_handler_is_logged_and_not_revealed) {
  add({.name = "t/Throw", .handler = [](const auto&) { throw std::runtime_error("secret1"); }});
  add({.name = "t/Crash",
       .handler = [](const auto& call) { call->fail({errc::crashed, "secret2"}); }});
  add({.name = "t/Drop", .handler = [](const auto&) {}});
  for (const auto* method : {"t/Throw", "t/Crash", "t/Drop"}) {
    auto& response = seen(begin(frames::unary(1, method, "")));
    EXPECT_EQ(response.status(), "INTERNAL");
    EXPECT_EQ(response.fields["grpc-message"].find("secret"), std::string::npos);
  }
  EXPECT_NE(log_text().find("secret1"), std::string::npos);
  EXPECT_NE(log_text().find("secret2"), std::string::npos);
}

TEST_F(grpc_serving, a_call_that_is_cancelled_while_it_reads_is_no_defect) {
  const auto id = begin(frames::open(1, "t/Chat"));
  settle();
  write(id, frames::reset(1));
  settle();
  EXPECT_EQ(state.open_work(), 0U);
  EXPECT_EQ(log_text().find("http_handler_failed"), std::string::npos);
}

TEST_F(grpc_serving, a_deadline_ends_the_call_and_stops_its_handler) {
  const auto id = begin(frames::unary(1, "t/Hold", "", {{"grpc-timeout", "50m"}}));
  EXPECT_EQ(held.at(0)->deadline(), now + 50ms);
  advance(50ms - 1ns);
  EXPECT_EQ(seen(id).status(), "");
  advance(1ns);
  EXPECT_EQ(seen(id).status(), "DEADLINE_EXCEEDED");
  EXPECT_TRUE(held.at(0)->request().stop.stop_requested());
  held.at(0)->reply("late");
  EXPECT_EQ(seen(id).messages, texts{});
}

TEST_F(grpc_serving, a_cancelled_call_keeps_its_slot_until_its_handler_ends) {
  settings.client_requests = 2;
  configure();
  const auto id = begin(frames::unary(1, "t/Hold", "") + frames::unary(3, "t/Hold", ""));
  write(id, frames::reset(1) + frames::reset(3) + frames::unary(5, "t/Echo", ""));
  EXPECT_TRUE(held.at(0)->request().attributes.cancel.stop_requested());
  EXPECT_EQ(seen(id, 5).status(), "RESOURCE_EXHAUSTED");
  EXPECT_EQ(overloads, 1);
  held.at(0)->finish();
  peers.at(id).has_left = true;
  advance(settings.request_time - 1ns);
  EXPECT_EQ(state.open_work(), 1U);
  advance(1ns);
  EXPECT_EQ(state.open_work(), 0U);
}

TEST_F(grpc_serving, the_reset_after_a_thousand_in_a_second_ends_the_connection) {
  std::uint32_t stream = 1;
  const auto resets = [&](int count) {
    std::string bytes;
    for (; count-- > 0; stream += 2)
      bytes += frames::open(stream, "t/Echo") + frames::reset(stream);
    return bytes;
  };
  const auto id = begin(resets(1000));
  advance(1s);
  write(id, resets(1000));
  EXPECT_EQ(client(id).goaway, std::nullopt);
  write(id, resets(1));
  EXPECT_EQ(client(id).goaway, NGHTTP2_ENHANCE_YOUR_CALM);
  for (int count = 0; count < 2; ++count)  // Its address may have 3,000.
    EXPECT_EQ(client(begin(resets(1000))).goaway, std::nullopt);
  EXPECT_EQ(client(begin(resets(1))).goaway, NGHTTP2_ENHANCE_YOUR_CALM);
  EXPECT_TRUE(is_live());
}

TEST_F(grpc_serving, pings_are_limited_unless_data_flows_and_ten_floods_pause_their_address) {
  const std::string ping = frames::frame(NGHTTP2_PING, 0, 0, "12345678");
  const auto flood = [&](connection_id id, int count) {
    while (count-- > 0) write(id, ping);
    return client(id).goaway;
  };
  const auto id = begin("");  // Its start has two such frames.
  EXPECT_EQ(flood(id, 998), std::nullopt);
  write(id, frames::unary(1, "t/Echo", ""));
  EXPECT_EQ(flood(id, 1000), std::nullopt);
  EXPECT_EQ(flood(id, 1), NGHTTP2_ENHANCE_YOUR_CALM);
  for (int count = 1; count < 10; ++count) {
    EXPECT_EQ(echo_status(grpc_pack("")), "OK");
    flood(begin(""), 999);
  }
  advance(1s - 1ns);
  EXPECT_EQ(client(begin("")).goaway, NGHTTP2_ENHANCE_YOUR_CALM);
  EXPECT_TRUE(is_live());
  advance(1ns);
  EXPECT_EQ(echo_status(grpc_pack("")), "OK");
}

TEST_F(grpc_serving, a_message_may_reach_the_limit_packed_or_not) {
  settings.body_limit_bytes = 5000;
  configure();
  const std::string largest(5000, 'a');
  EXPECT_EQ(echo_status(grpc_pack(largest)), "OK");
  EXPECT_EQ(
      status_of(frames::open(1, "t/Echo") + frames::data(1, grpc_pack(largest + "a").substr(0, 5))),
      "RESOURCE_EXHAUSTED");
  auto& packed = seen(begin(frames::open(1, "t/Echo", with_gzip) +
                            frames::data(1, grpc_pack(largest, true), true)));
  EXPECT_EQ(packed.messages, texts{largest});
  EXPECT_LT(packed.body_bytes, 200U);
  std::string bomb = grpc_pack(largest + "a", true);
  EXPECT_EQ(echo_status(bomb, with_gzip), "RESOURCE_EXHAUSTED");
  bomb[bomb.size() - 3] = 0;  // It claims to be small.
  EXPECT_EQ(echo_status(bomb, with_gzip), "INTERNAL");
  EXPECT_EQ(status_of(frames::open(1, "t/Chat", with_gzip) + frames::data(1, bomb)), "INTERNAL");
}

TEST_F(grpc_serving, a_message_with_deflate_may_inflate_to_the_limit) {
  settings.body_limit_bytes = 5000;
  configure();
  const std::string largest(5000, 'a');
  const std::string too_large = frames::data(1, deflated(largest + "a"), true);
  for (const auto* method : {"t/Echo", "t/Chat"}) {
    const std::string opening = frames::open(1, method, with_deflate);
    EXPECT_EQ(seen(begin(opening + frames::data(1, deflated(largest), true))).messages,
              texts{largest});
    auto& rejected = seen(begin(opening + too_large));
    EXPECT_EQ(rejected.status(), "RESOURCE_EXHAUSTED");
    EXPECT_EQ(
        rejected.fields["grpc-message"],
        "a message inflates to more than the 5000 bytes that are allowed (http.body_limit_bytes)");
  }
}

TEST_F(grpc_serving, each_message_of_a_stream_has_deflate_or_not) {
  auto& response = seen(
      begin(frames::open(1, "t/Chat", with_deflate) +
            frames::data(1, deflated("a") + grpc_pack("b") + deflated("") + deflated("d"), true)));
  EXPECT_EQ(response.messages, (texts{"a", "b", "", "d"}));
  EXPECT_EQ(response.status(), "OK");
}

TEST_F(grpc_serving, deflate_is_exactly_one_intact_stream_of_zlib) {
  const std::string stream = zlib_stream_of("tea");
  const std::string cut = stream.substr(0, stream.size() - 1);
  const std::string raw = stream.substr(2, stream.size() - 6);
  for (const auto& bytes :
       {std::string(), cut, cut + "x", raw, stream + stream, grpc_pack("tea", true).substr(5)})
    EXPECT_EQ(echo_status(flagged_as_compressed(bytes), with_deflate), "INTERNAL");
  EXPECT_EQ(echo_status(deflated("tea"), with_deflate), "OK");
}

TEST_F(grpc_serving, the_response_to_deflate_has_gzip_only_if_the_client_accepts_that) {
  const std::string large(5000, 'a');
  for (const bool accepts : {false, true}) {
    const http_fields headers{
        with_deflate[0], {"grpc-accept-encoding", accepts ? "identity, deflate, gzip" : "deflate"}};
    auto& response =
        seen(begin(frames::open(1, "t/Echo", headers) + frames::data(1, deflated(large), true)));
    EXPECT_EQ(response.messages, texts{large});
    EXPECT_EQ(response.fields["grpc-encoding"], accepts ? "gzip" : "");
    EXPECT_EQ(response.body_bytes < large.size(), accepts);
  }
}

TEST_F(grpc_serving,
       messages_at_handlers_count_with_their_inflated_size_with_gzip_and_deflate_alike) {
  constexpr std::size_t quarter = 1U << 18U;
  settings.buffer_bytes = 4 * quarter;
  settings.body_limit_bytes = 2 * quarter;
  configure();
  for (const bool is_gzip : {true, false}) {
    const auto send = [&](const char* method, std::size_t size) {
      const std::string message(size, 'a');
      return status_of(
          frames::open(1, method, is_gzip ? with_gzip : with_deflate) +
          frames::data(1, is_gzip ? grpc_pack(message, true) : deflated(message), true));
    };
    EXPECT_EQ(send("t/Hold", 2 * quarter), "");
    EXPECT_EQ(state.held().body_bytes, 2 * quarter);
    EXPECT_EQ(send("t/Chat", quarter + 1), "UNAVAILABLE");
    EXPECT_EQ(send("t/Hold", quarter + 1), "UNAVAILABLE");
    EXPECT_EQ(send("t/Hold", quarter), "");
    EXPECT_EQ(held.size(), 2U);
    EXPECT_EQ(std::exchange(overloads, 0), 2);
    for (const auto& call : std::exchange(held, {})) call->reply("");
    settle();
    EXPECT_EQ(state.held().slots, 0U);
  }
}

TEST_F(grpc_serving, broken_framing_and_headers_end_only_their_call) {
  const std::string message = grpc_pack("tea");
  for (const auto& bytes : {std::string(), message.substr(0, 7), message + message,
                            "\2" + message.substr(1), grpc_pack("tea", true)})
    EXPECT_EQ(echo_status(bytes), "INTERNAL");
  EXPECT_EQ(status_of(frames::open(1, "t/Chat") + frames::data(1, message + "\1", true)),
            "INTERNAL");
  EXPECT_EQ(echo_status(message, {{"grpc-timeout", "5s"}}), "INTERNAL");
  EXPECT_EQ(echo_status(message, {{"key-bin", "a"}}), "INTERNAL");
  const auto id =
      begin(frames::unary(1, "t/Echo", "", {{"grpc-encoding", "snappy"}}) +
            frames::unary(3, "t/Echo", "", {{"Capital", "1"}}) + frames::unary(5, "t/Echo", ""));
  EXPECT_EQ(seen(id).status(), "UNIMPLEMENTED");
  EXPECT_EQ(seen(id).fields["grpc-accept-encoding"], "gzip,deflate");
  EXPECT_EQ(seen(id, 3).reset, NGHTTP2_PROTOCOL_ERROR);
  EXPECT_EQ(seen(id, 5).status(), "OK");
}

TEST_F(grpc_serving, headers_are_limited_in_number_size_and_time) {
  EXPECT_EQ(echo_status(grpc_pack(""), http_fields(98, {"a", "b"})), "OK");
  EXPECT_EQ(echo_status(grpc_pack(""), http_fields(99, {"a", "b"})), "RESOURCE_EXHAUSTED");
  EXPECT_EQ(echo_status(grpc_pack(""), {{std::string(600, 'a') + "-bin", std::string(31, ',')}}),
            "RESOURCE_EXHAUSTED");
  // The other five take 241 bytes, and each counts 32 more than its text.
  EXPECT_EQ(echo_status(grpc_pack(""), {{"a", std::string(16384 - 241 - 33, 'b')}}), "OK");
  EXPECT_EQ(echo_status(grpc_pack(""), {{"a", std::string(16384 - 241 - 32, 'b')}}),
            "RESOURCE_EXHAUSTED");
  const std::string first =
      frames::frame(NGHTTP2_HEADERS, 0, 1, frames::block({{":method", "POST"}}));
  const auto endless = begin(first);
  for (int count = 0; count < 10; ++count)
    write(endless, frames::frame(NGHTTP2_CONTINUATION, 0, 1));
  EXPECT_TRUE(peers.at(endless).is_closed || peers.at(endless).is_output_ended);
  const auto slow_head = begin(first);
  const auto slow_body = begin(frames::open(1, "t/Echo"));
  advance(settings.request_time - 1ns);
  EXPECT_FALSE(peers.at(slow_head).is_closed);
  EXPECT_EQ(seen(slow_body).status(), "");
  advance(1ns);
  EXPECT_TRUE(peers.at(slow_head).is_closed);
  EXPECT_EQ(seen(slow_body).status(), "DEADLINE_EXCEEDED");
}

TEST_F(grpc_serving, a_connection_has_128_calls_at_once) {
  std::string bytes;
  for (std::uint32_t stream = 1; stream <= 257; stream += 2)
    bytes += frames::open(stream, "t/HoldStream");
  const auto id = begin(bytes);
  EXPECT_EQ(held.size(), 128U);
  EXPECT_EQ(seen(id, 257).reset, NGHTTP2_REFUSED_STREAM);
}

TEST_F(grpc_serving, a_stream_keeps_its_order_and_waits_for_the_window_of_its_client) {
  const auto id = connect(frames::start(6) + frames::open(1, "t/Chat") +
                          frames::data(1, grpc_pack("a") + grpc_pack("") + grpc_pack("c"), true));
  EXPECT_EQ(seen(id).messages, texts{"a"});
  write(id, frames::frame(NGHTTP2_WINDOW_UPDATE, 0, 1, frames::number(100)));
  EXPECT_EQ(seen(id).messages, (texts{"a", "", "c"}));
  EXPECT_EQ(seen(id).status(), "OK");
}

TEST_F(grpc_serving, the_window_of_a_stream_opens_only_when_its_handler_reads) {
  const std::string large(300'000, 'a');
  const std::string packed = grpc_pack(large);
  const auto id =
      begin(frames::frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0) + frames::open(1, "t/HoldStream") +
            frames::data(1, packed.substr(0, 256U << 10U)));
  EXPECT_EQ(seen(id).window_bytes, 0U);
  std::optional<std::string> message;
  held.at(0)->read([&](std::optional<std::string> next) { message = std::move(next); });
  EXPECT_THROW(held.at(0)->read({}), std::logic_error);
  EXPECT_EQ(seen(id).window_bytes, 256U << 10U);
  write(id, frames::data(1, packed.substr(256U << 10U)));
  EXPECT_EQ(message, large);
  EXPECT_EQ(state.held().body_bytes, large.size());
  write(id, frames::data(1, packed));  // more than the window
  EXPECT_TRUE(held.at(0)->request().stop.stop_requested());
}

TEST_F(grpc_serving, a_stream_that_is_not_read_is_reset_after_the_idle_time) {
  const auto id =
      connect(frames::start(0) + frames::open(1, "t/Chat") + frames::unary(3, "t/Hold", ""));
  held.at(0)->write("a", [] { FAIL() << "nothing was sent"; });
  settle();
  advance(settings.idle_time - 1ns);
  EXPECT_EQ(seen(id, 3).reset, std::nullopt);
  advance(1ns);
  EXPECT_EQ(seen(id, 3).reset, NGHTTP2_CANCEL);
  EXPECT_TRUE(held.at(0)->request().stop.stop_requested());
}

TEST_F(grpc_serving, a_client_that_never_reads_is_no_longer_heard_and_then_closed) {
  const auto id = begin("");
  peers.at(id).reads = false;
  std::string pings;
  for (int count = 0; count < 300; ++count) pings += frames::frame(NGHTTP2_PING, 0, 0, "12345678");
  for (int round = 0; round < 10; ++round) write(id, pings);
  EXPECT_EQ(peers.at(id).unread.size(), 7 * pings.size());
  advance(settings.request_time - 1ns);
  EXPECT_FALSE(peers.at(id).is_closed);
  advance(1ns);
  EXPECT_TRUE(peers.at(id).is_closed);
}

TEST_F(grpc_serving, the_call_that_holds_most_gives_way_at_the_limit_of_buffers) {
  settings.buffer_bytes = 1U << 20U;
  configure();
  const auto modest = begin(frames::unary(1, "t/Hold", ""));
  const auto greedy = connect(frames::start(0) + frames::unary(1, "t/Hold", ""));
  for (int count = 0; count < 11; ++count) {
    held.at(1)->write(std::string(100'000, 'a'), {});
    settle();
    EXPECT_LE(metrics.buffered_bytes.Value(), 1U << 20U);
  }
  EXPECT_EQ(seen(greedy).reset, NGHTTP2_CANCEL);
  EXPECT_FALSE(peers.at(greedy).is_closed);
  EXPECT_TRUE(held.at(1)->request().stop.stop_requested());
  EXPECT_FALSE(peers.at(modest).is_closed);
  EXPECT_TRUE(is_live());
}

TEST_F(grpc_serving, a_connection_without_calls_gives_way_first_and_ends_after_the_idle_time) {
  settings.max_connections = 2;
  configure();
  const auto busy = begin(frames::unary(1, "t/Hold", ""));
  const auto idle = begin("");
  EXPECT_TRUE(is_live());
  EXPECT_TRUE(peers.at(idle).is_closed);
  advance(1h);
  held.at(0)->finish();
  settle();
  advance(settings.idle_time - 1ns);
  EXPECT_EQ(client(busy).goaway, std::nullopt);
  advance(1ns);
  EXPECT_EQ(client(busy).goaway, NGHTTP2_NO_ERROR);
}

TEST_F(grpc_serving, a_call_survives_goaway_from_either_side) {
  const auto id = begin(frames::unary(1, "t/Hold", "") +
                        frames::frame(NGHTTP2_GOAWAY, 0, 0, std::string(8, '\0')));
  state.drain();
  advance(0s);
  advance(1s);  // A client that has sent GOAWAY itself gets only the second one.
  EXPECT_EQ(client(id).goaway, NGHTTP2_NO_ERROR);
  EXPECT_EQ(echo_status(grpc_pack("")), "UNAVAILABLE");
  held.at(0)->reply("tea");
  EXPECT_EQ(seen(id).messages, texts{"tea"});
  EXPECT_TRUE(peers.at(id).is_output_ended);
}

TEST_F(grpc_serving, a_stop_ends_watchers_at_once_and_work_when_its_time_is_over) {
  const auto id = begin(frames::open(1, "t/Watch") + frames::open(3, "t/Chat"));
  state.stop(now);
  EXPECT_EQ(seen(id, 1).status(), "UNAVAILABLE");
  EXPECT_EQ(seen(id, 3).status(), "");
  state.abandon_handlers(now);
  EXPECT_EQ(seen(id, 3).status(), "UNAVAILABLE");
  advance(connection::linger_time);
  EXPECT_EQ(state.connections(), 0U);
}

}  // namespace
}  // namespace troupe::http
