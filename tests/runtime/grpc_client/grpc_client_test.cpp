#include <troupe/grpc_client.hpp>
#include <troupe/simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <unistd.h>

#include "messages/failure_rules.hpp"
#include "runtime/grpc/client/call_rules.hpp"
#include "runtime/grpc/grpc_wire.hpp"
#include "tests/runtime/grpc_client/http2_frame.hpp"
#include "tests/support/contains.hpp"

namespace troupe::grpc_client {
namespace {

using namespace std::chrono_literals;
using text_message = google::protobuf::StringValue;

/// A session with the streams 1 and 3, whose server is the test.
class a_grpc_session : public testing::Test {
 protected:
  a_grpc_session() {
    send(NGHTTP2_SETTINGS, 0, 0, "");
    for (const duration timeout : {1s, 2s}) {
      exchange request = *make_exchange(target_, "a.B/C", "x", {});
      request.deadline = time_point{} + timeout;
      session_.start(std::move(request));
    }
    EXPECT_FALSE(session_.write_to(output_));
  }
  void send(int type, int flags, char stream, const std::string& payload) {
    EXPECT_FALSE(session_.receive(frame(type, flags, stream, payload)));
  }
  void send_headers(char stream, const http_fields& fields, int flags = 0) {
    std::string block;  // literals of HPACK
    for (const auto& [name, value] : fields) {
      block.append({0, static_cast<char>(name.size())}).append(name);
      block.append(1, static_cast<char>(value.size())).append(value);
    }
    send(NGHTTP2_HEADERS, flags | NGHTTP2_FLAG_END_HEADERS, stream, block);
  }
  void respond(char stream, const std::string& body) {
    send_headers(stream, start_);
    send(NGHTTP2_DATA, 0, stream, body);
    send_headers(stream, {{"grpc-status", "0"}}, NGHTTP2_FLAG_END_STREAM);
  }
  grpc_outcome ended() {
    const std::vector<exchange> all = session_.take_ended();
    EXPECT_EQ(all.size(), 1U);
    return outcome_of(all.at(0).response, target_.max_response_bytes);
  }

  const http_fields start_{{":status", "200"}, {"content-type", "application/grpc"}};
  const grpc_target target_{.url = "http://a.invalid", .max_response_bytes = 100};
  client_session session_{max_body_bytes(target_)};
  std::string output_;
};

TEST_F(a_grpc_session, finishes_the_call_that_goaway_names_and_may_repeat_the_later_one) {
  send(NGHTTP2_GOAWAY, 0, 0, {0, 0, 0, 1, 0, 0, 0, 0});
  EXPECT_TRUE(session_.is_draining() && !session_.has_room());
  EXPECT_TRUE(may_repeat(ended(), false));
  respond(1, http::grpc_pack("late"));
  EXPECT_EQ(ended().message, "late");
}

TEST_F(a_grpc_session, has_two_pings_for_each_response_and_counts_one_that_crosses_the_response) {
  session_.ping();
  send(NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, std::string(8, 0));
  EXPECT_TRUE(session_.may_ping());
  session_.ping();
  EXPECT_FALSE(session_.may_ping());
  respond(1, http::grpc_pack(""));
  send(NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, std::string(8, 0));
  EXPECT_TRUE(session_.may_ping());
  session_.ping();
  EXPECT_FALSE(session_.may_ping());
}

TEST_F(a_grpc_session, takes_a_message_at_the_limit_and_not_one_byte_more) {
  respond(1, http::grpc_pack(std::string(101, 'x')));
  EXPECT_EQ(ended().failure, errc::too_large);
  respond(3, http::grpc_pack(std::string(100, 'x')));
  EXPECT_EQ(ended().message.size(), 100U);
}

TEST_F(a_grpc_session, ends_only_the_call_with_too_much_metadata) {
  send_headers(1, start_);
  // One entry of the dynamic table, and many references to it.
  send(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_END_STREAM, 1,
       "\x40\x01x\x01y" + std::string(2000, '\xbe'));
  EXPECT_EQ(ended().failure, errc::too_large);
  respond(3, http::grpc_pack("fine"));
  EXPECT_EQ(ended().message, "fine");
}

TEST_F(a_grpc_session, resets_a_stream_at_its_deadline_and_repeats_a_lost_call_only_if_idempotent) {
  session_.expire(time_point{} + 1s - 1ns);
  EXPECT_TRUE(session_.take_ended().empty());
  session_.expire(time_point{} + 1s);
  EXPECT_EQ(ended().failure, errc::deadline_exceeded);
  output_.clear();
  EXPECT_FALSE(session_.write_to(output_));
  EXPECT_EQ(output_, frame(NGHTTP2_RST_STREAM, 0, 1, {0, 0, 0, NGHTTP2_CANCEL}));
  session_.close("lost");
  const grpc_outcome lost = ended();
  EXPECT_TRUE(may_repeat(lost, true) && !may_repeat(lost, false));
}

TEST_F(a_grpc_session, takes_no_damaged_response_for_a_success) {
  const auto code = [](const http_fields& headers, const std::string& body,
                       const http_fields& trailers = {{"grpc-status", "0"}}) {
    return outcome_of({.headers = headers, .trailers = trailers, .body = body}, 100).status.code;
  };
  const std::string message = http::grpc_pack("abc");
  for (const std::string& body :
       {std::string(), message.substr(0, 7), message + message, http::grpc_pack("abc", true)})
    EXPECT_EQ(code(start_, body), grpc_code::internal);
  EXPECT_EQ(code(start_, message, {}), grpc_code::internal);
  EXPECT_EQ(code(start_, message, {{"grpc-status", "ok"}}), grpc_code::unknown);
  EXPECT_EQ(code({{":status", "200"}, {"content-type", "text/html"}}, message), grpc_code::unknown);
  EXPECT_EQ(code({{":status", "503"}}, "", {}), grpc_code::unavailable);
  http_fields packed = start_;
  packed.emplace_back("grpc-encoding", "gzip");
  EXPECT_EQ(code(packed, http::grpc_pack(std::string(100, 'x'), true)), grpc_code::ok);
  EXPECT_EQ(code(packed, http::grpc_pack(std::string(101, 'x'), true)),
            grpc_code::resource_exhausted);
}

TEST(the_url_of_a_grpc_server, has_a_host_and_perhaps_a_port_and_nothing_else) {
  EXPECT_EQ(parse_address("https://[::1]")->name.port, 443);
  EXPECT_EQ(parse_address("http://[::1]:7/")->name.host, "::1");
  for (const char* url : {"a:1", "http://", "http://a:0", "http://a:65536", "http://u:p@a",
                          "http://a/path", "http://a:1?x", "http://::1"})
    EXPECT_FALSE(parse_address(url)) << url;
}

TEST(a_blocking_grpc_client, says_that_nobody_listens_and_gives_up_on_a_server_that_never_speaks) {
  const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  ASSERT_EQ(::bind(listener, reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(::getsockname(listener, reinterpret_cast<sockaddr*>(&address), &size), 0);
  const grpc_target target{.url = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port))};
  const grpc_outcome rejected = blocking_grpc_client(target).call("a.B/C", "", 1min);
  EXPECT_EQ(rejected.status.message, "no connection: Connection refused");
  EXPECT_TRUE(rejected.is_unprocessed && rejected.retry_after > 0s);
  ASSERT_EQ(::listen(listener, 1), 0);
  const blocking_grpc_client client(target);
  EXPECT_EQ(client.call("a.B/C", "", 10ms).failure, errc::deadline_exceeded);
  EXPECT_EQ(client.call("a.B/C", "", 0s, [] { return true; }).failure, errc::cancelled);
  ::close(listener);
}

class a_simulated_grpc_client : public testing::Test {
 protected:
  template <class Request = text_message, class Response = text_message>
  service<Request, Response> client(const std::string& name, bool is_idempotent,
                                    bool has_breaker = false) {
    world_.serve("https://a.invalid/a.B/C",
                 simulated_grpc_method<text_message, text_message>(
                     [this](const grpc_outgoing<text_message>& request, rng&) {
                       metadata_ = request.metadata;
                       return simulated_grpc_response<text_message>{
                           request.message, ++calls_ <= failures_ ? status_ : grpc_status{}, 10ms};
                     }));
    return add_grpc_client<Request, Response>(
        node_, name, "a.B/C",
        {.server = {.url = "https://a.invalid/", .metadata = {{"key", "of the client"}}},
         .is_idempotent = is_idempotent,
         .service = {.breaker = {.enabled = has_breaker}}});
  }

  simulation world_;
  group& node_ = world_.node("shop");
  grpc_status status_{grpc_code::unavailable, "busy \xff"};
  int failures_ = 1000;
  int calls_ = 0;
  http_fields metadata_;
};

TEST_F(a_simulated_grpc_client, repeats_only_idempotent_calls_and_only_within_its_budget) {
  EXPECT_EQ(client("once", false).call({}, 1s).error(),
            (error{errc::unavailable, "once: UNAVAILABLE: busy ?"}));
  EXPECT_EQ(std::exchange(calls_, 0), 1);
  const auto repeating = client("repeating", true);
  failures_ = 2;
  EXPECT_TRUE(repeating.call({}, 1s));
  failures_ = 1000;
  for (int call = 1; call < 50; ++call) EXPECT_FALSE(repeating.call({}, 1s));
  EXPECT_EQ(calls_, 50 + 10);
}

TEST_F(a_simulated_grpc_client, has_a_deadline_and_a_breaker_that_counts_only_the_servers_faults) {
  const auto guarded = client("guarded", false, true);
  EXPECT_EQ(guarded.call({}, 10ms).error().code, errc::deadline_exceeded);
  status_.code = grpc_code::not_found;
  for (int call = 0; call < 50; ++call)
    EXPECT_EQ(guarded.call({}, 1s).error().code, errc::bad_input);
  status_.code = grpc_code::internal;
  EXPECT_EQ(guarded.call({}, 1s).error().code, errc::internal);
  for (int call = 0; call < 50; ++call) EXPECT_FALSE(guarded.call({}, 1s));
  EXPECT_PRED2(contains, guarded.call({}, 1s).error().text, "circuit breaker");
}

TEST_F(a_simulated_grpc_client, passes_metadata_and_status_and_sends_no_wrong_metadata) {
  const auto full = client<grpc_outgoing<text_message>, grpc_incoming<text_message>>("full", false);
  status_ = {grpc_code::not_found, "no tea"};
  EXPECT_EQ(full.call({.metadata = {{"key", "own"}}}, 1s)->status, status_);
  EXPECT_EQ(http_request{.headers = metadata_}.header("key"), "own");
  EXPECT_TRUE(http_request{.headers = metadata_}.header("traceparent"));
  for (const http_fields& bad : {http_fields{{"key", "a\r\nb"}}, {{":path", "/x"}}, {{"te", "x"}}})
    EXPECT_EQ(full.call({.metadata = bad}, 1s).error().code, errc::bad_input);
  EXPECT_EQ(full.call({.metadata = {{"key", std::string(16384, 'x')}}}, 1s).error().code,
            errc::too_large);
  EXPECT_EQ(calls_, 1);
}

TEST_F(a_simulated_grpc_client, rejects_wrong_options_when_it_is_added) {
  constexpr auto add = &add_grpc_client<text_message, text_message>;
  EXPECT_THROW(add(node_, "x", "Quote", {.server = {.url = "http://a.invalid"}}),
               std::invalid_argument);
  EXPECT_THROW(add(node_, "x", "a.B/C", {.server = {.url = "http://a.invalid", .ca_file = "a"}}),
               std::invalid_argument);
  for (const auto option :
       {&grpc_target::ping_after, &grpc_target::ping_timeout, &grpc_target::resolve_interval}) {
    grpc_target server{.url = "http://a.invalid"};
    server.*option = option == &grpc_target::ping_after ? -1ns : 1ms - 1ns;
    EXPECT_THROW(add(node_, "x", "a.B/C", {.server = server}), std::invalid_argument);
  }
}

TEST(a_grpc_status, about_a_conflict_or_credentials_is_bad_input_but_not_final) {
  for (const grpc_code code :
       {grpc_code::aborted, grpc_code::unauthenticated, grpc_code::not_found}) {
    const error failure = from_handler(error_of("ledger", {.status = {code}}));
    EXPECT_EQ(failure.code, errc::bad_input);
    EXPECT_EQ(verdict_on(failure).is_final, code == grpc_code::not_found);
  }
}

}  // namespace
}  // namespace troupe::grpc_client
