// What HTTP/1.1 and HTTP/2 have in common: routes, streamed responses and the end of connections.

#include <gtest/gtest.h>

#include "messages/codecs/deflate.hpp"
#include "runtime/http/openapi.hpp"
#include "tests/runtime/http/http2_frames.hpp"
#include "tests/runtime/http/simulated_grpc.hpp"
#include "tests/support/contains.hpp"

namespace troupe::http {
namespace {

using namespace std::chrono_literals;

/// POST /echo repeats its body, on the event loop if it has less than 4 bytes. GET /hold passes its request on.
class both_versions : public testing::Test, protected simulated_grpc {
 protected:
  void SetUp() override {
    http_route route{.path = "/hold",
                     .name = "hold",
                     .description = "",
                     .access = http_access::local,
                     .handler = [this](http_request request, const http_responder& respond) {
                       request_ = std::move(request);
                       respond_ = respond;
                     }};
    ASSERT_FALSE(routes.add(route));
    route.method = "PUT";
    route.request_body = {{}};
    route.admits_origins = true;
    route.decompresses = [](const http_request& request) { return !request.header("raw"); };
    ASSERT_FALSE(routes.add(route));
    route.method = "POST";
    route.path = "/echo";
    route.inline_below_bytes = 4;
    route.describe = [this](http_route& copy) { copy.schemas["Late"] = late_schema_; };
    route.handler = [this](const http_request& request, const http_responder& respond) {
      ++echoes_;
      respond({.body = request.body});
    };
    ASSERT_FALSE(routes.add(route));
  }
  void TearDown() override {
    body_.reset();
    respond_.reset();
    require_rest();
  }

  frames::reader& client(connection_id id) {
    settle();
    clients_[id].add(std::exchange(peers.at(id).output, {}));
    return clients_[id];
  }
  frames::reader::response& seen(connection_id id) { return client(id).streams[1]; }
  raw_response plain(connection_id id) {
    settle();
    return parse_response(peers.at(id).output);
  }
  static std::string as_http1(const std::string& line, const std::string& body = "",
                              const http_fields& headers = {}) {
    std::string lines = "Content-Length: " + std::to_string(body.size()) + "\r\n";
    for (const auto& [name, value] : headers)
      lines.append(name).append(": ").append(value).append("\r\n");
    return head(line, lines) + body;
  }
  static std::string as_http2(const std::string& line, const std::string& body = "",
                              const http_fields& headers = {}, std::uint32_t window = 65535) {
    const std::size_t space = line.find(' ');
    return frames::start(window) +
           frames::request(1, line.substr(0, space), line.substr(space + 1), headers) +
           frames::data(1, body, true);
  }
  void expect_same(int status, const std::string& line, const std::string& body = "",
                   const http_fields& headers = {}) {
    const raw_response first = plain(connect(as_http1(line, body, headers)));
    auto& second = seen(connect(as_http2(line, body, headers)));
    EXPECT_EQ(first.status, status) << line;
    EXPECT_EQ(second.fields[":status"], std::to_string(status)) << line;
    EXPECT_EQ(second.plain_body, first.body);
    EXPECT_EQ(second.fields["content-length"], first.header("Content-Length"));
    EXPECT_EQ(second.fields["content-security-policy"], first.header("Content-Security-Policy"));
    EXPECT_TRUE(second.has_ended && !second.fields.contains("connection") && has_logged(status));
  }
  std::string output_of(connection_id id, bool is_http2) {
    return is_http2 ? seen(id).plain_body : plain(id).body;
  }
  static std::string zipped(const std::string& text) {
    std::string bytes;
    codecs::append_gzip(bytes, text);
    return bytes;
  }
  bool has_logged(int status) {
    return contains(log->lines().back(), "status=" + std::to_string(status));
  }

  /// Its handler has written "a".
  connection_id streaming(const std::string& request, bool reads = true) {
    const connection_id id = connect(request);
    peers.at(id).reads = reads;
    body_ = respond_->stream({.body = "a"});
    settle();
    reports_.clear();
    return id;
  }
  void put(std::string bytes) {
    body_->write(std::move(bytes), [this](bool is_sent) { reports_ += is_sent ? '+' : '-'; });
    settle();
  }

  const std::string hold1_ = as_http1("GET /hold");
  const std::string hold2_ = as_http2("GET /hold");
  http_request request_;
  std::optional<http_responder> respond_;
  std::shared_ptr<http_stream> body_;
  std::string reports_;
  std::string late_schema_;
  int echoes_ = 0;

 private:
  std::map<connection_id, frames::reader> clients_;
};

TEST_F(both_versions, give_the_same_responses_and_rejections) {
  settings.body_limit_bytes = 5;
  settings.client_requests = 1;
  configure();
  expect_same(200, "POST /echo", "12345");
  expect_same(413, "POST /echo", "123456");
  expect_same(400, "POST /echo?unknown=1");
  expect_same(400, "GET /live?a=%z");
  expect_same(400, "GET /live", "body");
  expect_same(401, "POST /echo", "a", {{"x-forwarded-for", "proxy"}});
  expect_same(403, "GET /live", "", {{"origin", "https://other.example"}});
  expect_same(404, "HEAD /none");
  expect_same(404, "POST /t/Echo");
  expect_same(405, "GET /echo");
  expect_same(417, "POST /echo", "a", {{"expect", "more"}});
  connect(hold2_);
  expect_same(429, "POST /echo");
  state.drain();
  expect_same(503, "POST /echo");
  expect_same(200, "GET /live");
  EXPECT_EQ(echoes_, 2);
}

TEST_F(both_versions, a_head_of_http_2_is_limited_and_reaches_its_handler_like_any_other) {
  connect(
      as_http2("GET /hold?a=%3F?", "", {{"cookie", "a=1"}, {"x-bin", " ?\t"}, {"cookie", "b=2"}}));
  EXPECT_EQ(request_.parameter("a"), "??");
  EXPECT_EQ(request_.header("Cookie"), "a=1; b=2");
  EXPECT_EQ(request_.header("X-Bin"), "?");
  const auto status_with = [this](const http_fields& headers) {
    return seen(connect(as_http2("GET /live", "", headers))).fields[":status"];
  };
  EXPECT_EQ(status_with(http_fields(99, {"a", "b"})), "200");
  EXPECT_EQ(status_with(http_fields(100, {"a", "b"})), "431");
  EXPECT_EQ(status_with({{"host", "other"}}), "400");
}

TEST_F(both_versions, each_phase_of_http_2_has_its_time_limit) {
  const auto rejected = connect(frames::start() + frames::request(1, "POST", "/none"));
  const auto slow =
      connect(frames::start() + frames::request(1, "POST", "/echo", {{"expect", "100-continue"}}));
  const auto waiting = connect(hold2_);
  respond_->expire_at(now + 20s);
  advance(10s - 1ns);
  EXPECT_EQ(seen(rejected).fields[":status"], "404");
  EXPECT_EQ(seen(rejected).reset, std::nullopt);
  EXPECT_EQ(seen(slow).fields[":status"], "100");
  advance(1ns);
  EXPECT_EQ(seen(slow).fields[":status"], "408");
  advance(10s);
  EXPECT_EQ(seen(rejected).reset, NGHTTP2_CANCEL);
  EXPECT_EQ(seen(waiting).fields[":status"], "504");
  EXPECT_TRUE(request_.stop.stop_requested());
}

TEST_F(both_versions, each_4_kib_of_an_upload_renew_its_time_and_fewer_do_not) {
  const auto first = connect(head("POST /echo", "Content-Length: 50000\r\n"));
  const auto second = connect(frames::start() + frames::request(1, "POST", "/echo"));
  const auto call = connect(frames::start() + frames::open(1, "t/Hold"));
  std::string rest = grpc_pack(std::string(50000, 'a'));
  for (const std::size_t size : {4096U, 4096U, 4096U, 4095U}) {
    advance(settings.request_time - 1ns);
    write(first, rest.substr(0, size));
    for (const auto id : {second, call}) write(id, frames::data(1, rest.substr(0, size)));
    rest.erase(0, size);
  }
  EXPECT_EQ(peers.at(first).output + seen(second).fields[":status"] + seen(call).status(), "");
  advance(1ns);
  EXPECT_EQ(plain(first).status, 408);
  EXPECT_EQ(seen(second).fields[":status"], "408");
  EXPECT_EQ(seen(call).status(), "DEADLINE_EXCEEDED");
}

TEST_F(both_versions, a_compressed_body_is_inflated_within_the_limit_if_its_route_asks_for_that) {
  settings.body_limit_bytes = 1000;
  configure();
  const std::string text(1000, 'a');
  const http_fields gzip{{"content-encoding", "gzip"}};
  expect_same(200, "POST /echo", zipped(text), gzip);
  expect_same(413, "POST /echo", zipped(text + "a"), gzip);
  expect_same(400, "POST /echo", zipped(text).substr(0, 15), gzip);
  expect_same(415, "POST /echo", zipped(text), {{"content-encoding", "br"}});
  expect_same(415, "POST /echo", zipped(text), {{"content-encoding", "gzip, gzip"}});
  expect_same(200, "POST /echo", "a", {{"content-encoding", "utf-8"}});
  connect(as_http1("PUT /hold", zipped(text), gzip));
  EXPECT_EQ(request_.body, text);
  EXPECT_EQ(request_.header("Content-Encoding"), std::nullopt);
  connect(as_http1("PUT /hold", zipped(text), {gzip.front(), {"raw", "1"}}));
  EXPECT_EQ(request_.body, zipped(text));
}

TEST_F(both_versions, inflated_bodies_share_a_quarter_of_the_buffers_until_they_are_answered) {
  settings.buffer_bytes = 400'000;
  configure();
  const http_fields gzip{{"content-encoding", "gzip"}};
  connect(as_http1("PUT /hold", zipped(std::string(99'999, 'a')), gzip));
  expect_same(200, "POST /echo", zipped("a"), gzip);
  expect_same(503, "POST /echo", zipped("ab"), gzip);
  respond_.reset();
  settle();
  expect_same(200, "POST /echo", zipped("ab"), gzip);
}

TEST_F(both_versions, a_quiet_stream_of_events_gets_comments_but_none_within_an_event) {
  for (const bool is_http2 : {false, true}) {
    const auto id = connect(is_http2 ? hold2_ : "GET /hold HTTP/1.0\r\n\r\n");
    respond_->expire_at(now + 1h);
    body_ = respond_->stream({.content_type = "text/event-stream; charset=utf-8"});
    put("data: 1\n");
    advance(20s);
    put("\n");
    advance(15s - 1ns);
    EXPECT_EQ(output_of(id, is_http2), "data: 1\n\n");
    advance(1ns);
    advance(15s);
    EXPECT_EQ(output_of(id, is_http2), "data: 1\n\n: keep-alive\n\n: keep-alive\n\n");
  }
  const auto other = streaming(hold2_);
  put("\n\n");
  advance(20s);
  EXPECT_EQ(seen(other).plain_body, "a\n\n");
}

TEST_F(both_versions, a_handler_is_reminded_once_unless_its_response_has_begun) {
  for (const std::string& request : {hold1_, hold2_}) {
    int reminders = 0;
    connect(request);
    respond_->when_quiet([&reminders] { ++reminders; });
    settle();
    advance(15s - 1ns);
    EXPECT_EQ(reminders, 0);
    advance(1ns);
    EXPECT_EQ(reminders, 1);
    advance(15s);
    respond_->when_quiet([&reminders] { ++reminders; });
    settle();
    body_ = respond_->stream({});
    settle();
    advance(15s);
    EXPECT_EQ(reminders, 1);
  }
}

TEST_F(both_versions, an_allowed_origin_reaches_only_the_routes_that_admit_it) {
  settings.allowed_origins = "https://app.test";
  configure();
  const http_fields::value_type origin{"origin", "https://app.test"};
  const auto preflight = [&](const char* method) {
    return plain(connect(
        as_http1("OPTIONS /hold", "", {origin, {"access-control-request-method", method}})));
  };
  EXPECT_EQ(preflight("PUT").header("Access-Control-Allow-Methods"), "PUT");
  http_route for_options = *routes.find("PUT", "/hold");
  for_options.method = "OPTIONS";
  EXPECT_TRUE(routes.add(for_options)) << "a preflight has no token, so it must reach no handler";
  EXPECT_EQ(preflight("GET").status, 403);
  expect_same(403, "GET /live", "", {origin});
  expect_same(403, "POST /echo", "a", {{"origin", "https://other.test"}});
  expect_same(401, "POST /echo", "a", {origin, {"x-forwarded-for", "proxy"}});
  const raw_response served = plain(connect(as_http1("POST /echo", "a", {origin})));
  EXPECT_EQ(served.header("Access-Control-Allow-Origin"), origin.second);
  EXPECT_EQ(served.header("Access-Control-Expose-Headers"), "*");
}

TEST_F(both_versions, a_header_of_a_response_replaces_the_default_of_that_name) {
  const auto id = connect(as_http1("PUT /hold"));
  respond_.value()({.headers = {{"cache-control", "max-age=60"}}});
  EXPECT_EQ(plain(id).header("X-Content-Type-Options"), "nosniff");
  EXPECT_EQ(plain(id).header("Vary"), "Origin");
  EXPECT_FALSE(contains(peers.at(id).output, "no-store"));
}

TEST_F(both_versions, a_stream_arrives_piece_by_piece_and_its_connection_serves_the_next_request) {
  const auto first = streaming(hold1_);
  put("");
  put("0123456789");
  EXPECT_EQ(plain(first).header("Transfer-Encoding"), "chunked");
  EXPECT_EQ(plain(first).body, "1\r\na\r\na\r\n0123456789\r\n");
  body_->finish();
  write(first, as_http1("POST /echo", "next"));
  put("late");
  EXPECT_TRUE(contains(plain(first).body, "9\r\n0\r\n\r\nHTTP/1.1 200"));
  EXPECT_TRUE(plain(first).body.ends_with("next"));
  EXPECT_EQ(reports_, "++-");

  const auto second = streaming(as_http2("GET /hold", "", {}, 2));
  put("bc");
  EXPECT_EQ(seen(second).plain_body + reports_, "ab");
  state.drain();
  EXPECT_EQ(state.open_work(), 1U);
  body_->finish();
  write(second, frames::frame(NGHTTP2_WINDOW_UPDATE, 0, 1, frames::number(9)));
  EXPECT_EQ(seen(second).plain_body + reports_, "abc+");
  EXPECT_TRUE(seen(second).has_ended && has_logged(200) && !request_.stop.stop_requested());
}

TEST_F(both_versions, a_stream_has_no_chunks_in_http_1_0_and_no_body_for_head) {
  const auto old =
      streaming("GET /hold HTTP/1.0\r\nHost: localhost\r\nConnection: keep-alive\r\n\r\n");
  body_->finish();
  EXPECT_EQ(plain(old).body, "a");
  EXPECT_TRUE(peers.at(old).is_output_ended);
  EXPECT_EQ(plain(streaming(as_http1("HEAD /hold"))).body, "");
  EXPECT_TRUE(request_.stop.stop_requested());
  const auto& response = seen(streaming(as_http2("HEAD /hold")));
  EXPECT_TRUE(response.has_ended && response.body_bytes == 0 && request_.stop.stop_requested());
}

TEST_F(both_versions, a_stream_that_is_dropped_or_overdue_breaks_after_its_last_piece) {
  for (const int status : {500, 504}) {
    const auto break_off = [&](connection_id id) {
      body_->write("b", {});
      status == 500 ? body_.reset() : respond_->expire_at(now);
      settle();
      advance(0s);
      EXPECT_TRUE(has_logged(status));
      return id;
    };
    const auto first = break_off(streaming(hold1_));
    EXPECT_EQ(plain(first).body, "1\r\na\r\n1\r\nb\r\n");
    EXPECT_TRUE(peers.at(first).is_output_ended);
    const auto& second = seen(break_off(streaming(hold2_)));
    EXPECT_EQ(second.plain_body, "ab");
    EXPECT_EQ(second.reset, NGHTTP2_INTERNAL_ERROR);
  }
}

TEST_F(both_versions, a_stalled_reader_is_cut_off_after_the_request_time) {
  for (const bool is_http2 : {false, true}) {
    streaming(is_http2 ? as_http2("GET /hold", "", {}, 0) : hold1_, is_http2);
    put("b");
    advance(settings.request_time - 1ns);
    EXPECT_FALSE(request_.stop.stop_requested());
    advance(1ns);
    EXPECT_TRUE(request_.stop.stop_requested());
    EXPECT_EQ(reports_, "-");
    EXPECT_EQ(state.open_work(), 0U);
  }
}

TEST_F(both_versions, a_stream_whose_client_has_left_keeps_its_slot_until_it_is_dropped) {
  for (const std::string& request : {hold1_, hold2_}) {
    peers.at(streaming(request)).has_left = true;
    put("b");
    EXPECT_TRUE(request_.stop.stop_requested());
    EXPECT_EQ(reports_, "-");
    EXPECT_EQ(state.open_work(), 1U);
    body_.reset();
    settle();
    EXPECT_TRUE(has_logged(499));
  }
}

TEST_F(both_versions, a_writer_that_does_not_wait_meets_its_own_limit_or_that_of_the_server) {
  streaming(hold1_, false);
  put(std::string(http_stream::max_unsent_bytes, 'b'));
  EXPECT_FALSE(request_.stop.stop_requested());
  put("c");
  EXPECT_TRUE(request_.stop.stop_requested() && has_logged(500));
  settings.buffer_bytes = 10'000;
  configure();
  const auto evicted = streaming(hold1_, false);
  put(std::string(10'000, 'b'));
  EXPECT_TRUE(peers.at(evicted).is_closed && has_logged(503));
}

TEST_F(both_versions, a_defect_in_the_head_or_the_callback_of_a_stream_is_an_error) {
  const auto id = connect(hold1_);
  body_ = respond_->stream({.headers = {{"A", "\r\n"}}});
  put("a");
  EXPECT_EQ(std::to_string(plain(id).status) + reports_, "500-");
  const auto second = streaming(hold2_);
  body_->write("b", [](bool) { throw std::runtime_error("defect"); });
  EXPECT_EQ(seen(second).reset, NGHTTP2_INTERNAL_ERROR);
}

TEST_F(both_versions, only_a_small_request_runs_on_the_event_loop) {
  for (const char* body : {"123", "1234"}) {
    state.received(connect(), as_http1("POST /echo", body), now);
    EXPECT_EQ(echoes_, 1);
    EXPECT_EQ(state.open_work(), 1U);
  }
}

TEST_F(both_versions, each_openapi_document_asks_for_late_schemas) {
  EXPECT_THROW(static_cast<void>(openapi_document(routes.all(), "1")), std::invalid_argument);
  late_schema_ = "true";
  EXPECT_TRUE(contains(openapi_document(routes.all(), "1"), R"("Late":true)"));
}

TEST_F(both_versions, a_server_that_leaves_serves_what_is_on_its_way) {
  const auto kept = connect(as_http1("GET /live"));
  const auto id = connect(as_http2("GET /live"));
  state.leave();
  advance(0s);
  EXPECT_TRUE(client(id).has_ping_after_goaway);
  write(id, frames::unary(3, "t/Echo", "") + frames::ping_answer());
  EXPECT_EQ(client(id).streams[3].status(), "OK");
  EXPECT_EQ(client(id).last_streams, (std::vector<std::uint32_t>{INT32_MAX, 3}));
  write(kept, as_http1("POST /echo", "tea"));
  EXPECT_TRUE(plain(kept).body.ends_with("tea"));
  EXPECT_TRUE(peers.at(kept).is_output_ended && peers.at(id).is_output_ended);
}

TEST_F(both_versions, a_drain_resets_a_call_as_refused_and_gives_the_reason_if_it_returns) {
  const auto id = connect(frames::start());
  state.drain();
  write(id, frames::unary(1, "t/Echo", ""));
  EXPECT_EQ(seen(id).reset, NGHTTP2_REFUSED_STREAM);
  EXPECT_EQ(
      seen(connect(frames::start() + frames::unary(1, "t/Echo", ""))).fields["troupe-may-have-run"],
      "false");
}

TEST_F(both_versions, an_old_connection_ends_after_its_open_requests) {
  settings.max_connection_age = 10s;
  configure();
  const auto id = streaming(hold2_);
  const auto kept = connect();
  advance(9s - 1ns);
  write(kept, as_http1("GET /live"));
  EXPECT_FALSE(peers.at(kept).is_output_ended || client(id).goaway);
  advance(1s + 1ns);
  write(kept, as_http1("GET /live"));
  EXPECT_TRUE(peers.at(kept).is_output_ended);
  advance(1s - 1ns);  // This client does not answer the ping.
  EXPECT_EQ(client(id).last_streams.size(), 1U);
  advance(1ns);
  EXPECT_EQ(client(id).last_streams.size(), 2U);
  body_->finish();
  EXPECT_TRUE(seen(id).has_ended && peers.at(id).is_output_ended);
  advance(settings.request_time - 1ns);  // Its client may still be reading.
  EXPECT_FALSE(peers.at(id).is_closed);
  advance(1ns);
  EXPECT_TRUE(peers.at(id).is_closed);
}

TEST_F(both_versions, a_stop_waits_for_a_client_that_still_reads_its_last_response) {
  const auto id = connect(as_http2("GET /live"));
  state.stop(now);
  advance(0s);
  advance(1s - 1ns);
  write(id, frames::frame(NGHTTP2_WINDOW_UPDATE, 0, 0, frames::number(9)));
  advance(1s - 1ns);
  EXPECT_FALSE(peers.at(id).is_closed);
  advance(1ns);
  EXPECT_TRUE(peers.at(id).is_closed);
}

TEST_F(both_versions, the_largest_stream_gives_way_at_the_limit_of_buffers_before_its_connection) {
  settings.buffer_bytes = 90'000;
  configure();
  const auto id = streaming(hold2_);
  const std::string part = grpc_pack(std::string(100'000, 'a')).substr(0, 15'000);
  write(id, frames::request(3, "POST", "/echo") + frames::open(5, "t/Echo"));
  for (const std::uint32_t stream : {3U, 5U}) {
    for (int count = 0; count < 4; ++count) write(id, frames::data(stream, part, false));
  }
  EXPECT_EQ(client(id).streams[3].fields[":status"], "503");
  EXPECT_EQ(client(id).streams[5].status(), "UNAVAILABLE");
  EXPECT_EQ(overloads, 1);
  EXPECT_FALSE(request_.stop.stop_requested());
  settings.buffer_bytes = 200'000;
  configure();
  put(std::string(200'000, 'b'));
  EXPECT_EQ(seen(id).reset, NGHTTP2_CANCEL);
  EXPECT_FALSE(peers.at(id).is_closed);
  settings.buffer_bytes = 10'000;
  configure();
  write(id, frames::ping_answer());
  EXPECT_TRUE(peers.at(id).is_closed);
}

}  // namespace
}  // namespace troupe::http
