#include <troupe/http_client.hpp>
#include <troupe/simulation.hpp>
#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include <latch>

#include "tests/support/contains.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

/// A node that calls its own server.
class an_http_client : public testing::Test {
 protected:
  static options settings() {
    options chosen;
    chosen.log.level = "off";
    chosen.http.enabled = true;
    chosen.http.port = 0;
    return chosen;
  }
  http_client client_of(http_handler handler, http_client_options chosen = {.url = {}}) {
    node_.add_route({.method = "POST",
                     .path = "/v1/items/{id}",
                     .name = "items",
                     .description = "For a test.",
                     .access = http_access::anybody,
                     .executor = http_executor::event_loop,
                     .parameters = {{"q", "Any text."}},
                     .request_body = {{.type = "text/plain"}},
                     .handler = std::move(handler)});
    chosen.url = concat({"http://127.0.0.1:", std::to_string(node_.http_port()), "/v1/"});
    chosen.headers = {{"Content-Type", "text/plain"}, {"X-Key", "of the client"}};
    return add_http_client(node_, "items", chosen);
  }

  std::vector<http_responder> held_;
  node node_{settings()};
  http_request request_{.method = "POST", .path = "/items/{id}", .path_parameters = {{"id", "7"}}};
};

TEST_F(an_http_client, keeps_texts_as_texts_and_uses_no_proxy_for_loopback) {
  ::setenv("http_proxy", "none://127.0.0.1", 1);  // libcurl rejects this scheme before it connects.
  ::setenv("no_proxy", "example.invalid", 1);
  const http_client items = client_of([](const http_request& seen, const http_responder& respond) {
    respond({.content_type = "text/plain",
             .body = concat({*seen.path_parameter("id"), "|", *seen.parameter("q"), "|",
                             *seen.header("x-key"), "|", seen.body}),
             .headers = {{"X-Trace", seen.header("traceparent") ? "yes" : "no"}}});
  });
  request_.path_parameters = {{"id", "a/b?c#%41 ä"}};
  request_.parameters = {{"q", "1&r=2+"}};
  request_.headers = {{"x-KEY", "own"}};
  request_.body = std::string("a\0b", 3);
  const result<http_response> response = items.call(request_, 1min);
  ASSERT_TRUE(response) << response.error().text;
  EXPECT_EQ(response->body, concat({"a/b?c#%41 ä|1&r=2+|own|", request_.body}));
  EXPECT_EQ(response->content_type, "text/plain");
  EXPECT_EQ(http_request{.headers = response->headers}.header("x-trace"), "yes");
}

TEST_F(an_http_client, rejects_what_would_change_the_structure_of_a_request) {
  const http_client items =
      client_of([](const http_request&, const http_responder&) { ADD_FAILURE(); });
  for (const http_request& bad :
       std::vector<http_request>{{.method = "GET /"},
                                 {.path = "items"},
                                 {.path = "/a?b"},
                                 {.path = "/../a"},
                                 {.path = "/{id}"},
                                 {.path = "/{id}", .path_parameters = {{"id", ".."}}},
                                 {.headers = {{"A", "b\r\nC: d"}}},
                                 {.headers = {{"A:", "b"}}},
                                 {.headers = {{"content-length", "1"}}}}) {
    EXPECT_EQ(items.call(bad, 1min).error().code, errc::bad_input);
  }
  for (const char* url : {"file:///a", "localhost", "http://a:b@localhost", "http://localhost?a"})
    EXPECT_THROW(add_http_client(node_, "other", {.url = url}), std::invalid_argument);
}

TEST_F(an_http_client, has_errors_for_the_failures_of_the_server_and_for_one_byte_too_many) {
  const http_client items = client_of(
      [](const http_request& seen, const http_responder& respond) {
        respond({.status = std::stoi(seen.body), .body = seen.body, .retry_after = 7s});
      },
      {.url = {}, .max_response_bytes = 3});
  const auto send = [&](const char* body) {
    request_.body = body;
    return items.call(request_, 1min);
  };
  EXPECT_EQ(send("499")->status, 499);
  EXPECT_EQ(send("500").error().code, errc::unavailable);
  EXPECT_EQ(send("429").error(), (error{errc::rate_limited, "items: the server answered 429", 7s}));
  EXPECT_EQ(send("200 ").error().code, errc::too_large);
}

TEST_F(an_http_client, has_many_calls_open_at_once_and_ends_one_at_its_deadline) {
  constexpr std::size_t calls = 20;
  const http_client items = client_of([this](const http_request&, const http_responder& respond) {
    held_.push_back(respond);
    if (held_.size() != calls) return;
    for (const http_responder& waiting : held_) waiting({});
  });
  const auto open = std::make_shared<std::latch>(calls);
  for (std::size_t call = 0; call < calls; ++call) {
    items.call(request_, 1min, [open](const result<http_response>& response) {
      EXPECT_TRUE(response && response->status == 200);
      open->count_down();
    });
  }
  open->wait();
  EXPECT_EQ(items.call(request_, 50ms).error().code, errc::deadline_exceeded);
}

TEST(a_simulated_http_client, gets_slow_and_wrong_responses_and_its_breaker_spares_the_server) {
  simulation world;
  const http_client rates =
      add_http_client(world.node("shop"), "rates", {.url = "https://rates.invalid/v1"});
  world.serve("https://rates.inv", [](const http_request&, rng&) { return simulated_response{}; });
  EXPECT_PRED2(contains, rates.call({}, 1s).error().text, "simulation::serve");
  int calls = 0;
  world.serve("https://rates.invalid/", [&](const http_request& seen, rng&) {
    ++calls;
    return simulated_response{
        http_response{.status = seen.body.empty() ? 200 : 503, .body = seen.path}, 100ms};
  });
  EXPECT_EQ(rates.call({.path = "/latest"}, 105ms)->body, "/v1/latest");
  EXPECT_EQ(rates.call({}, 100ms).error().code, errc::deadline_exceeded);
  for (int call = 0; call < 100; ++call)
    EXPECT_EQ(rates.call({.body = "x"}, 1s).error().code, errc::unavailable);
  EXPECT_LE(calls, 20);
}

}  // namespace
}  // namespace troupe
