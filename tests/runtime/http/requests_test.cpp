// How requests are read and answered.

#include <gtest/gtest.h>

#include "tests/runtime/http/simulated_server.hpp"
#include "tests/support/contains.hpp"

namespace troupe::http {
namespace {

using namespace std::chrono_literals;

class http_requests : public testing::Test, public simulated_server {
  void TearDown() override { require_rest(*this); }
};

const std::string chunked = head("POST /work", "Transfer-Encoding: chunked\r\n");

TEST_F(http_requests, the_handler_gets_body_parameters_and_ids_and_the_response_repeats_the_ids) {
  const std::string trace = "4bf92f3577b34da6a3ce929d0e0e4736";
  const auto id = connect(
      head("POST /work?mode=%6fn", "content-length: 2\r\nX-Request-Id: 42\r\ntraceparent: 00-" +
                                       trace + "-00f067aa0ba902b7-01\r\n"));
  advance(1s);
  write(id, "ok");
  const auto request = peers[id].at_handler.value();
  EXPECT_EQ(request.body, "ok");
  EXPECT_EQ(request.parameter("mode"), "on");
  EXPECT_EQ(request.id, request_id{42});
  EXPECT_EQ(to_string(request.trace), trace);
  EXPECT_EQ(request.received, now);
  EXPECT_TRUE(request.client);
  finish(id);
  EXPECT_EQ(last_response(id).header("X-Request-Id"), "42");
  EXPECT_EQ(last_response(id).header("Content-Type"), "application/json");
  EXPECT_EQ(last_response(id).header("traceparent"), "00-" + trace + "-000000000000002a-01");
  EXPECT_EQ(log->lines().back(),
            "info http_request method=POST path=/work status=200 duration_us=1000000 "
            "client=10.0.0.1 request=42 trace=" +
                trace + " span=00f067aa0ba902b7");
}

TEST_F(http_requests, one_traceparent_passes_on_the_flag_random_and_two_begin_a_new_trace) {
  const std::string trace = "00-4bf92f3577b34da6a3ce929d0e0e4736";
  const std::string parent = "traceparent: " + trace + "-00f067aa0ba902b7-ff\r\n";
  const auto single = connect(head("POST /work", "X-Request-Id: 42\r\n" + parent));
  finish(single);
  EXPECT_EQ(last_response(single).header("traceparent"), trace + "-000000000000002a-03");
  const auto two = connect(head("POST /work", parent + parent));
  EXPECT_NE(peers[two].at_handler.value().trace.high, 0x4bf92f3577b34da6U);
  finish(two);
}

TEST_F(http_requests, an_absolute_target_gives_the_path_and_replaces_the_host_header) {
  for (const std::string origin : {"http://127.0.0.1:80", "HTTPS://[::1]", "http://localhost"}) {
    const auto id =
        connect("POST " + origin + "/work?mode=on HTTP/1.1\r\nHost: other.test\r\n\r\n");
    const auto request = peers[id].at_handler.value();
    EXPECT_EQ(request.path, "/work");
    EXPECT_EQ(request.parameter("mode"), "on");
    EXPECT_EQ(request.header("Host"), origin.substr(origin.find("//") + 2));
    finish(id);
  }
  for (const auto& [target, status] : {std::pair{"http://other.test/work", 403},
                                       {"http://user:secret@localhost/work", 400},
                                       {"http:///work", 400},
                                       {"http://:80/work", 400},
                                       {"ftp://localhost/work", 404},
                                       {"/http://localhost/work", 404},
                                       {"http", 404}}) {
    EXPECT_EQ(last_response(connect(head(std::string("POST ") + target))).status, status) << target;
    EXPECT_FALSE(contains(log->lines().back(), "secret"));
  }
}

TEST_F(http_requests, pipelined_requests_are_answered_in_order_wherever_their_bytes_are_cut) {
  const auto bytes = work("first") + "\r\n" + head("GET /none") + chunked +
                     "2;x=y\r\nth\r\n3\r\nird\r\n0\r\nTrailer: 1\r\n\r\n" + work("last");
  for (std::size_t piece = 1; piece <= bytes.size(); ++piece) {
    const auto id = connect();
    for (std::size_t offset = 0; offset < bytes.size(); offset += piece) {
      write(id, bytes.substr(offset, piece));
      while (peers[id].at_handler) finish(id);
    }
    const auto& output = peers[id].output;
    ASSERT_EQ(output.size(), 4U) << piece;
    EXPECT_EQ(parse_response(output[0]).body, "first");
    EXPECT_EQ(parse_response(output[1]).status, 404);
    EXPECT_EQ(parse_response(output[2]).body, "third");
    EXPECT_EQ(parse_response(output[3]).body, "last");
  }
}

TEST_F(http_requests, an_empty_chunked_body_may_arrive_byte_by_byte) {
  const auto id = connect(chunked);
  for (const auto* byte : {"0", "\r", "\n", "\r", "\n"}) write(id, byte);
  EXPECT_TRUE(peers[id].at_handler);
}

TEST_F(http_requests, an_empty_line_after_a_body_begins_no_request) {
  const auto id = connect(work("body") + "\r\n");
  finish(id);
  advance(settings.request_time);
  leave(id);
  EXPECT_EQ(peers[id].output.size(), 1U);
}

TEST_F(http_requests, a_connection_stays_open_unless_the_client_wants_otherwise) {
  EXPECT_EQ(call(head("GET /live")).header("Connection"), "keep-alive");
  EXPECT_EQ(call("GET /live HTTP/1.0\r\n\r\n").status, 200);
  EXPECT_EQ(call("GET /live HTTP/1.0\r\n\r\n").header("Connection"), "close");
  const auto id = connect(head("GET /live", "Connection: close\r\n") + head("GET /live"));
  finish(id);
  EXPECT_TRUE(peers[id].is_output_ended);
  EXPECT_FALSE(peers[id].at_handler);
  EXPECT_EQ(metrics.buffered_bytes.Value(), 0);
  advance(connection::linger_time - 1ns);
  write(id, "more");
  write(id, "and more");
  EXPECT_EQ(peers[id].unread, "");
  EXPECT_FALSE(peers[id].is_closed);
  advance(1ns);
  EXPECT_TRUE(peers[id].is_closed);
}

TEST_F(http_requests, head_gets_the_headers_of_get_without_the_body) {
  const auto response = call(head("HEAD /metrics"), {.body = "up 1\n"});
  EXPECT_EQ(response.header("Content-Length"), "5");
  EXPECT_EQ(response.body, "");
  EXPECT_EQ(call(head("HEAD /none")).body, "");
  EXPECT_EQ(call(head("GET /live"), {.status = 204}).header("Content-Length"), "");
}

TEST_F(http_requests, an_unknown_path_or_method_is_answered_with_those_of_the_table) {
  EXPECT_TRUE(contains(call(head("GET /live/")).body, "there are /live, /metrics, /order, /work"));
  EXPECT_EQ(call(head("GET /order/../live")).status, 404);
  EXPECT_EQ(call(head("DELETE /live")).status, 405);
  EXPECT_EQ(call(head("DELETE /live")).header("Allow"), "GET, HEAD");
  EXPECT_EQ(call(head("GET /work")).header("Allow"), "POST");
}

TEST_F(http_requests, parameters_and_bodies_that_the_route_does_not_describe_are_rejected) {
  EXPECT_TRUE(contains(call(head("POST /work?mode=fast")).body, "expected one of on, off"));
  EXPECT_TRUE(contains(call(head("POST /work?mood=on")).body, "it is not known; there are mode"));
  EXPECT_EQ(call(head("GET /live?time=1")).status, 200);
  EXPECT_EQ(call(head("GET /live", "Content-Length: 1\r\n") + "x").status, 400);
}

TEST_F(http_requests, the_body_of_a_rejected_request_is_never_read_as_a_request) {
  const auto inner = head("GET /live");
  const auto id = connect(
      head("POST /none", "Content-Length: " + std::to_string(inner.size()) + "\r\n") + inner);
  EXPECT_EQ(last_response(id).header("Connection"), "close");
  EXPECT_FALSE(peers[id].at_handler);
}

TEST_F(http_requests, invalid_requests_get_their_status_as_json_and_end_the_connection) {
  const std::vector<std::pair<std::string, int>> cases{
      {"nonsense\r\n\r\n", 400},
      {"\x16\x03\x01\x02", 400},
      {"GET /live HTTP/9.9\r\n\r\n", 400},
      {"GET /live HTTP/1.1\r\n\r\n", 400},
      {head("GET /live", "Host: localhost\r\n"), 400},
      {head("GET /live?a=%"), 400},
      {head("GET /live", "X: a\r\n " + std::string(5000, 'a') + "\r\n"), 400},
      {head("POST /work", "Content-Length: -5\r\n"), 400},
      {head("POST /work", "Content-Length: 1\r\nContent-Length: 2\r\n"), 400},
      {head("POST /work", "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n"), 400},
      {head("POST /work", "Transfer-Encoding: gzip\r\nTransfer-Encoding: chunked\r\n"), 400},
      {"POST /work HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", 400},
      {head("POST /work", "Transfer-Encoding: gzip\r\n"), 501},
      {head("POST /work", "Expect: a miracle\r\n"), 417},
      {chunked + "zz\r\nhello\r\n0\r\n\r\n", 400},
      {chunked + "5\r\nhello!!\r\n0\r\n\r\n", 400},
      {chunked + "5;" + std::string(20'000, 'x'), 431}};
  for (const auto& [bytes, status] : cases) {
    const auto id = connect(work("before"));
    finish(id);
    write(id, bytes);
    EXPECT_EQ(last_response(id).status, status) << bytes.substr(0, 100);
    EXPECT_TRUE(last_response(id).body.starts_with("{\"error\""));
    EXPECT_TRUE(peers[id].is_output_ended);
    EXPECT_EQ(metrics.buffered_bytes.Value(), 0);
  }
}

TEST_F(http_requests, request_line_head_and_number_of_headers_have_exact_limits) {
  const auto line_of = [](std::size_t bytes) {
    return head("GET /live?" + std::string(bytes - 19, 'a'));
  };
  EXPECT_EQ(call(line_of(8192)).status, 200);
  EXPECT_EQ(call(line_of(8193)).status, 414);
  const auto head_of = [](std::size_t bytes) {
    return head("GET /live",
                "X: " + std::string(bytes - head("GET /live").size() - 5, 'a') + "\r\n");
  };
  EXPECT_EQ(call(head_of(16384)).status, 200);
  EXPECT_EQ(call(head_of(16385)).status, 431);
  EXPECT_EQ(call(head_of(16385).substr(0, 16384)).status, 431);
  const auto in_two_parts = connect(head_of(16385).substr(0, 100));
  write(in_two_parts, head_of(16385).substr(100));
  EXPECT_EQ(last_response(in_two_parts).status, 431);
  std::string headers;
  for (int count = 0; count < 99; ++count) headers += "X: 1\r\n";
  EXPECT_EQ(call(head("GET /live", headers)).status, 200);
  EXPECT_EQ(call(head("GET /live", headers + "X: 1\r\n")).status, 431);
}

TEST_F(http_requests, a_body_above_the_limit_gets_413_before_it_has_ended) {
  settings.body_limit_bytes = 5;
  configure();
  EXPECT_EQ(call(work("12345")).status, 200);
  EXPECT_EQ(call(head("POST /work", "Content-Length: 6\r\n")).status, 413);
  EXPECT_EQ(call(chunked + "5\r\n12345\r\n0\r\n\r\n").status, 200);
  EXPECT_EQ(call(chunked + "5\r\n12345\r\n9\r\n67890").status, 413);
}

TEST_F(http_requests, a_client_that_expects_100_continue_gets_it_once_or_gets_the_rejection) {
  const auto id = connect(head("POST /work", "Expect: 100-continue\r\nContent-Length: 2\r\n"));
  write(id, "o");
  EXPECT_EQ(peers[id].output, std::vector<std::string>{"HTTP/1.1 100 Continue\r\n\r\n"});
  write(id, "k");
  finish(id);
  EXPECT_EQ(last_response(id).body, "ok");
  const auto large =
      connect(head("POST /work", "Expect: 100-continue\r\nContent-Length: 1000000000000\r\n"));
  EXPECT_EQ(parse_response(peers[large].output.at(0)).status, 413);
}

TEST_F(http_requests, retry_after_is_sent_in_whole_seconds_rounded_up) {
  EXPECT_EQ(call(work(""), error_response({errc::rate_limited, "", 2001ms})).header("Retry-After"),
            "3");
  EXPECT_EQ(call(work(""), error_response({errc::overloaded, ""})).header("Retry-After"), "1");
  EXPECT_EQ(call(work("")).header("Retry-After"), "");
}

TEST_F(http_requests, the_path_ends_at_the_first_question_mark) {
  EXPECT_EQ(call(head("GET /live?time=a?b")).status, 200);
}

TEST_F(http_requests, responses_are_counted_by_endpoint_and_status) {
  call(work(""));
  call(head("GET /none"));
  call(head("POST /order"));
  const auto text = registry.text();
  EXPECT_TRUE(contains(text, "{endpoint=\"work\",status=\"200\"} 1\n")) << text;
  EXPECT_TRUE(contains(text, "{endpoint=\"other\",status=\"404\"} 1\n"));
  EXPECT_TRUE(contains(text, "{endpoint=\"order\",status=\"401\"} 1\n"));
  EXPECT_TRUE(contains(text, "troupe_http_request_seconds_count{endpoint=\"work\"} 1\n"));
}

TEST_F(http_requests, good_and_failed_requests_are_timed_by_their_endpoint) {
  ASSERT_FALSE(routes.add({.path = "/v1/discover",
                           .name = "discover",
                           .description = "",
                           .access = http_access::local,
                           .handler = [](auto, auto) {}}));
  call(work(""));
  call(head("GET /v1/discover"));
  call(head("GET /v1/discover"), error_response({errc::bad_input, ""}));
  const auto text = registry.text();
  EXPECT_TRUE(contains(text, "troupe_http_request_seconds_count{endpoint=\"discover\"} 2\n"));
  EXPECT_TRUE(contains(text, "troupe_http_request_seconds_count{endpoint=\"work\"} 1\n"));
}

TEST_F(http_requests, the_log_samples_successes_but_has_all_errors_and_orders) {
  settings.access_log_rate = 2;
  configure();
  for (int count = 0; count < 4; ++count) call(head("GET /live?secret"));
  advance(1s - 1ns);
  call(head("GET /live"));
  call(head("GET /live?%"));
  call(head("POST /order", "Authorization: Bearer admin\r\n"));
  advance(1ns);
  call(head("GET /live"));
  const auto lines = log->lines();
  ASSERT_EQ(lines.size(), 5U);
  EXPECT_FALSE(contains(lines[0], "secret"));
  EXPECT_EQ(lines[2],
            "warn http_request method=GET path=/live status=400 duration_us=0 client=10.0.0.1 "
            "skipped=3 request=7");
  EXPECT_TRUE(contains(lines[3], "user=admin request=7"));
}

}  // namespace
}  // namespace troupe::http
