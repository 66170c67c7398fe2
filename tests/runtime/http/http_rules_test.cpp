#include "runtime/http/http_rules.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <set>

#include "runtime/http/idempotency_key.hpp"
#include "runtime/http/responses.hpp"
#include "runtime/http/route_table.hpp"

namespace troupe::http {
namespace {

using pairs = std::vector<std::pair<std::string, std::string>>;

result<std::string> token_in(const std::string& text) {
  const auto file = testing::TempDir() + "troupe_token_" + std::to_string(getpid());
  std::ofstream(file) << text;
  auto token = read_token(file, "http.token_file");
  std::remove(file.c_str());
  return token;
}

std::string identity_from_header(const std::string& value, const std::string& user = "ann",
                                 const std::string& caller = "ann",
                                 const std::string& of_handle = {}) {
  call_attributes attributes{.caller = caller};
  add_idempotency_key({.headers = {{"idempotency-key", value}}, .user = user}, attributes,
                      std::make_shared<call_attributes>(call_attributes{.caller = of_handle}));
  return attributes.idempotency_key;
}

TEST(an_idempotency_header, is_quoted_or_else_taken_as_it_is) {
  EXPECT_EQ(identity_from_header("\"a\\\"b\\\\\""), "a\"b\\");
  EXPECT_EQ(identity_from_header("\"\""), "");
  for (const char* bare : {"", "a", "\"", "\"a", "\"a\"b\"", "\"a\\\""})
    EXPECT_EQ(identity_from_header(bare), bare);
  EXPECT_EQ(identity_from_header(std::string(256, 'k'), ""), std::string(256, 'k'));
  const http_request request{.headers = {{"Idempotency-Key", "a"}}, .attributes = {.caller = "b"}};
  EXPECT_EQ(request.idempotent_attributes(),
            (call_attributes{.caller = "b", .idempotency_key = "a"}));
}

TEST(an_idempotency_header, is_hashed_if_it_is_too_long_or_clients_could_share_a_caller) {
  const std::set<std::string> keys{identity_from_header(std::string(257, 'k')),
                                   identity_from_header(std::string(258, 'k')),
                                   identity_from_header("k", "bob"),
                                   identity_from_header("k", "eve"),
                                   identity_from_header(identity_from_header("k", "bob")),
                                   identity_from_header("k", "", "::1", "shop"),
                                   identity_from_header("k", "", "ann", "shop"),
                                   identity_from_header("k", "192.0.2.1", "192.0.2.1")};
  EXPECT_EQ(keys.size(), 8U);
  EXPECT_TRUE(keys.contains(identity_from_header("k", "", "127.0.0.1", "shop")));
  EXPECT_EQ(identity_from_header("k", "bob", "192.0.2.1"), identity_from_header("k", "bob", "::1"));
  for (const std::string& key : keys) EXPECT_EQ(key.size(), 71U);
  EXPECT_TRUE(keys.contains(identity_from_header("k", "bob")));
}

}  // namespace

TEST(http_status, tells_the_client_whether_to_change_or_to_repeat_the_request) {
  EXPECT_EQ(http_status_of(errc::none), 200);
  EXPECT_EQ(http_status_of(errc::bad_input), 400);
  EXPECT_EQ(http_status_of(errc::too_large), 413);
  EXPECT_EQ(http_status_of(errc::poisoned), 422);
  EXPECT_EQ(http_status_of(errc::overloaded), 503);
  EXPECT_EQ(http_status_of(errc::stopping), 503);
  EXPECT_EQ(http_status_of(errc::deadline_exceeded), 504);
  EXPECT_EQ(http_status_of(errc::internal), 500);
}

TEST(http_status, an_error_is_json_with_its_code_and_text) {
  EXPECT_EQ(error_response({errc::bad_input, "line 3: \"x\""}).body,
            "{\"error\":{\"code\":\"bad_input\",\"what\":\"line 3: \\\"x\\\"\"}}\n");
  EXPECT_EQ(error_response({errc::too_large, ""}).status, 413);
}

TEST(http_routes, a_route_that_is_invalid_or_taken_is_rejected) {
  const http_route valid{
      .path = "/a", .name = "a", .description = "", .handler = [](auto, auto) {}};
  std::vector<http_route> invalid(8, valid);
  invalid[0].method = "HEAD";
  invalid[1].path = "a";
  invalid[2].path = "/a b";
  invalid[3].name.clear();
  invalid[4].handler = nullptr;
  invalid[5].max_time = {};
  invalid[6].schemas["A"] = "{";
  invalid[7].request_body = {{.schema = "A"}};
  route_table table;
  for (const auto& route : invalid) EXPECT_EQ(table.add(route).code, errc::bad_config);
  EXPECT_FALSE(table.add(valid));
  EXPECT_EQ(table.add(valid).text, "route GET /a: it exists already");
}

TEST(http_query, parameters_are_decoded_in_order) {
  EXPECT_EQ(parse_query(""), pairs{});
  EXPECT_EQ(
      parse_query("mode=fast&group=UDP%2F53&name=a+b&&flag&x=1=2"),
      (pairs{{"mode", "fast"}, {"group", "UDP/53"}, {"name", "a b"}, {"flag", ""}, {"x", "1=2"}}));
  EXPECT_EQ(parse_query("a=%41%00"), (pairs{{"a", std::string("A\0", 2)}}));
}

TEST(http_query, a_percent_sign_without_two_digits_is_rejected) {
  for (const auto* query : {"a=%", "a=%4", "a=%4g", "%zz=1", "a=%-1", "a=% 1"}) {
    EXPECT_FALSE(parse_query(query)) << query;
  }
}

TEST(traceparent, is_read_and_written_as_specified) {
  const auto* header = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
  const auto trace = parse_traceparent(header);
  EXPECT_EQ(to_string(trace), "4bf92f3577b34da6a3ce929d0e0e4736");
  EXPECT_EQ(traceparent_of(trace, request_id{0x2a}),
            "00-4bf92f3577b34da6a3ce929d0e0e4736-000000000000002a-01");
  EXPECT_EQ(parse_traceparent(traceparent_of(trace, request_id{})), trace);
}

TEST(traceparent, that_is_invalid_gives_an_empty_trace_id) {
  for (const auto* header : {"", "00", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7",
                             "00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01",
                             "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01",
                             "ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
                             "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-more",
                             "00_4bf92f3577b34da6a3ce929d0e0e4736_00f067aa0ba902b7_01"}) {
    EXPECT_EQ(parse_traceparent(header), trace_id{}) << header;
  }
  EXPECT_NE(parse_traceparent("01-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-more"),
            trace_id{});
}

TEST(traceparent, with_a_wrong_character_anywhere_is_invalid) {
  for (std::size_t offset = 0; offset < 55; ++offset) {
    auto header = traceparent_of({1, 2}, {3});
    header.at(offset) = 'x';
    EXPECT_EQ(parse_traceparent(header), trace_id{}) << header;
  }
}

TEST(http_token, a_key_equals_only_itself) {
  EXPECT_TRUE(constant_time_equal("key", "key"));
  for (const auto* other : {"", "ke", "keys", "Key", "keY"})
    EXPECT_FALSE(constant_time_equal(other, "key")) << other;
}

TEST(http_request_id, is_a_decimal_number_or_empty) {
  EXPECT_EQ(parse_request_id(" 42 "), request_id{42});
  EXPECT_EQ(parse_request_id("18446744073709551615"), request_id{UINT64_MAX});
  for (const auto* header : {"", "-1", "4 2", "0x2a", "18446744073709551616", "a-uuid"}) {
    EXPECT_EQ(parse_request_id(header), request_id{}) << header;
  }
}

TEST(http_responses, gzip_is_used_for_large_bodies_if_the_client_allows_it) {
  for (const auto* header : {"gzip", "br;q=0, GZIP", "gzip;q=0.5"})
    EXPECT_TRUE(accepts_gzip(header)) << header;
  for (const auto* header : {"", "br", "gzip;q=0", "br, gzip; q=0.000"})
    EXPECT_FALSE(accepts_gzip(header)) << header;
  EXPECT_FALSE(is_compressible({.body = std::string(1023, 'x')}));
  EXPECT_TRUE(is_compressible({.body = std::string(1024, 'x')}));
  EXPECT_FALSE(
      is_compressible({.body = std::string(1024, 'x'), .headers = {{"content-encoding", "br"}}}));
}

TEST(http_responses, a_response_that_would_confuse_the_client_is_a_defect) {
  EXPECT_FALSE(check_response({.status = 204}));
  EXPECT_FALSE(check_response({.status = 599, .headers = {{"Location", "/"}}}));
  for (const auto& response :
       std::vector<http_response>{{.status = 199},
                                  {.status = 600},
                                  {.status = 304, .body = "x"},
                                  {.content_type = "a\n"},
                                  {.headers = {{"X", "a\r\nb: c"}}},
                                  {.headers = {{"X\n", ""}}},
                                  {.headers = {{"content-length", "1"}}},
                                  {.headers = {{"Transfer-Encoding", "chunked"}}}}) {
    EXPECT_EQ(check_response(response).code, errc::internal);
  }
}

TEST(http_responses, a_head_has_the_headers_of_the_server_and_then_those_of_the_handler) {
  const response_context context{.id = {42},
                                 .trace = {1, 2},
                                 .keep_alive = true,
                                 .date = std::chrono::system_clock::from_time_t(784'111'777)};
  const auto head =
      response_head({.status = 201, .body = "abc", .headers = {{"Location", "/a"}}}, context);
  EXPECT_TRUE(head.starts_with("HTTP/1.1 201 Created\r\nCache-Control: no-store\r\n")) << head;
  EXPECT_EQ(head.substr(head.find("nosniff")),
            "nosniff\r\nDate: Sun, 06 Nov 1994 08:49:37 GMT\r\n"
            "Content-Type: application/json\r\nContent-Length: 3\r\n"
            "Connection: keep-alive\r\nX-Request-Id: 42\r\ntraceparent: " +
                traceparent_of({1, 2}, {42}) + "\r\nLocation: /a\r\n\r\n");
  EXPECT_EQ(response_head({.headers = {{"date", "its own"}}}, context).find("GMT"),
            std::string::npos);
  for (const int status : {204, 304}) {
    EXPECT_EQ(response_head({.status = status}, context).find("Content-Length"), std::string::npos);
  }
}

TEST(http_date, follows_the_clock_in_both_directions) {
  for (const auto& [milliseconds, text] :
       {std::pair(0, ":00 GMT"), {999, ":00 GMT"}, {1000, ":01 GMT"}, {999, ":00 GMT"}}) {
    const std::chrono::system_clock::time_point date{std::chrono::milliseconds(milliseconds)};
    const std::string head = response_head({}, {.id = {}, .trace = {}, .date = date});
    EXPECT_NE(head.find(text), std::string::npos) << head;
  }
}

TEST(http_address, of_ipv6_has_brackets_in_front_of_its_port) {
  EXPECT_EQ(format_address("127.0.0.1", 80), "127.0.0.1:80");
  EXPECT_EQ(format_address("::1", 80), "[::1]:80");
}

TEST(http_token, may_have_1024_characters_in_a_file_of_one_mebibyte) {
  const std::string token(1024, 'x');
  const std::string padding((1U << 20U) - token.size(), '\n');
  EXPECT_EQ(*token_in(padding + token), token);
  EXPECT_FALSE(token_in(token + "x"));
  EXPECT_TRUE(token_in(padding + token + "\n").error().text.ends_with(" is larger than 1 MiB"));
}

TEST(http_address, loopback_is_distinguished_from_all_other_addresses) {
  EXPECT_EQ(kind_of_address("127.0.0.1"), address_kind::loopback);
  EXPECT_EQ(kind_of_address("127.8.8.8"), address_kind::loopback);
  EXPECT_EQ(kind_of_address("::1"), address_kind::loopback);
  EXPECT_EQ(kind_of_address("0.0.0.0"), address_kind::other);
  EXPECT_EQ(kind_of_address("::"), address_kind::other);
  EXPECT_EQ(kind_of_address("192.0.2.1"), address_kind::other);
  for (const auto* text : {"", "localhost", "127.1", "1.2.3.4:80", "127.0.0.1,0.0.0.0"}) {
    EXPECT_EQ(kind_of_address(text), address_kind::invalid) << text;
  }
}

TEST(http_token, has_16_to_1024_visible_characters) {
  EXPECT_EQ(*token_in("0123456789abcdef\n"), "0123456789abcdef");
  for (const auto& text : {std::string(""), std::string("0123456789abcde"),
                           std::string("0123456789 abcdef"), std::string(2000, 'x')}) {
    const auto token = token_in(text);
    ASSERT_FALSE(token) << text;
    EXPECT_TRUE(text.empty() || token.error().text.find(text) == std::string::npos)
        << "the token leaks";
  }
  const auto absent = read_token("/no/such/token", "http.token_file");
  EXPECT_NE(absent.error().text.find("/no/such/token cannot be read: No such file"),
            std::string::npos);
  EXPECT_FALSE(read_token("/tmp", "http.token_file"));
}

}  // namespace troupe::http
