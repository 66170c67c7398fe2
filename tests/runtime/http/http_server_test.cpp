#include "runtime/http/http_server.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <filesystem>
#include <future>
#include <thread>

#include "runtime/telemetry/memory_log.hpp"
#include "tests/runtime/http/raw_client.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/free_port.hpp"

namespace troupe::http {
namespace {

using namespace std::chrono_literals;

const std::string keep_alive_post = "POST /work HTTP/1.1\r\nHost: localhost\r\n\r\n";
const std::string post = "POST /work HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";

/// A server on a free port with GET /metrics, and with POST /work, which calls `handler_`.
class http_serving : public testing::Test {
 protected:
  http_serving() {
    section_.port = 0;
    section_.threads = 1;
    EXPECT_FALSE(routes_.add({.path = "/metrics",
                              .name = "metrics",
                              .description = "",
                              .access = http_access::local,
                              .executor = http_executor::metrics,
                              .handler = handler_}));
    EXPECT_FALSE(
        routes_.add({.method = "POST",
                     .path = "/work",
                     .name = "work",
                     .description = "",
                     .access = http_access::local,
                     .request_body = {{}},
                     .handler = [this](auto request, auto respond) { handler_(request, respond); },
                     .on_overload = [this] { ++overloads_; }}));
  }

  error try_start() {
    const auto config = load_server_config(section_);
    if (!config) return config.error();
    auto started = http_server::start(*config, {.routes = routes_,
                                                .metrics = metrics_,
                                                .log = logger(log_),
                                                .assign_ids = [](auto&, auto&) {}});
    if (!started) return started.error();
    server_ = *std::move(started);
    return {};
  }
  std::uint16_t start() {
    EXPECT_EQ(try_start().text, "");
    return server_->port();
  }
  /// The next request is not answered, but passed to the test.
  auto hold_next() {
    handler_ = [this](const http_request& request, const http_responder& respond) {
      held_.set_value({request, respond});
    };
    return held_.get_future();
  }

  http_section section_;
  http_handler handler_ = [](const http_request& request, const http_responder& respond) {
    respond({.body = request.body});
  };
  std::promise<std::pair<http_request, http_responder>> held_;
  std::atomic<int> overloads_ = 0;
  route_table routes_;
  std::shared_ptr<telemetry::memory_log> log_ = std::make_shared<telemetry::memory_log>();
  telemetry::metrics registry_;
  http_metrics metrics_{registry_};
  std::unique_ptr<http_server> server_;
};

TEST_F(http_serving, a_large_body_arrives_whole_and_is_compressed_only_on_request) {
  std::string body;
  for (int number = 0; body.size() < (8U << 20U); ++number) body += std::to_string(number);
  const auto port = start();
  EXPECT_TRUE(send_request(port, "POST", "/work", "", body).body == body);
  const auto compressed = send_request(port, "POST", "/work", "Accept-Encoding: gzip\r\n", body);
  EXPECT_EQ(compressed.header("Content-Encoding"), "gzip");
  EXPECT_TRUE(compressed.body.starts_with("\x1f\x8b"));
}

TEST_F(http_serving, metrics_are_served_while_all_work_threads_are_busy_and_many_clients_are_idle) {
  std::promise<void> release;
  handler_ = [released = release.get_future().share()](auto, const http_responder& respond) {
    released.wait();
    respond({});
  };
  const auto port = start();
  std::deque<raw_client> clients;
  for (int count = 0; count < 200; ++count) clients.emplace_back(port).send(count < 10 ? post : "");
  EXPECT_EQ(send_request(port, "GET", "/metrics").status, 200);
  release.set_value();
  EXPECT_EQ(parse_response(clients[9].receive()).status, 200);
}

TEST_F(http_serving, a_handler_with_a_defect_gives_500_and_only_the_log_has_the_reason) {
  handler_ = [](const http_request& request, const http_responder& respond) {
    if (request.body == "at once") throw std::runtime_error("at once");
    if (request.body == "later") respond.resume([] { throw std::runtime_error("later"); });
    if (request.body == "control character") respond({.headers = {{"X", "\n"}}});
  };
  const auto port = start();
  for (const auto* defect : {"at once", "later", "control character", "dropped"}) {
    const auto response = send_request(port, "POST", "/work", "", defect);
    EXPECT_EQ(response.status, 500);
    EXPECT_FALSE(contains(response.body, defect));
    EXPECT_TRUE(contains(log_->lines().end()[-2], defect)) << defect;
  }
}

TEST_F(http_serving, half_a_request_gets_408) {
  section_.request_time = 100ms;
  EXPECT_EQ(send_raw(start(), "GET /metrics HT").status, 408);
}

TEST_F(http_serving, a_handler_can_shorten_its_time) {
  auto held = hold_next();
  raw_client client(start());
  client.send(post);
  const auto [request, respond] = held.get();
  respond.expire_at(request.received);
  EXPECT_EQ(parse_response(client.receive()).status, 504);
}

TEST_F(http_serving, the_handler_learns_that_its_client_has_left) {
  auto held = hold_next();
  std::optional<raw_client> client(start());
  client->send(keep_alive_post);
  const auto [request, respond] = held.get();
  std::promise<void> stopped;
  const std::stop_callback on_stop(request.stop, [&] { stopped.set_value(); });
  client.reset();
  stopped.get_future().wait();
}

TEST_F(http_serving,
       requests_that_are_given_up_behind_a_stuck_thread_leave_the_queue_and_count_as_overload) {
  std::promise<void> release;
  handler_ = [released = release.get_future().share()](auto, auto) { released.wait(); };
  const auto port = start();
  while (overloads_ < 3) {
    raw_client(port).send(keep_alive_post);
    EXPECT_EQ(send_request(port, "GET", "/metrics").status, 200);
  }
  release.set_value();
}

TEST_F(http_serving, a_stop_closes_the_port_and_waits_for_the_response_in_progress) {
  auto held = hold_next();
  section_.port = test::free_port();
  const auto port = start();
  std::jthread stopper;
  raw_client client(port);
  client.send(post);
  const auto [request, respond] = held.get();
  stopper = std::jthread([this] { server_->stop(1h); });
  while (raw_client(port).connected()) std::this_thread::yield();
  respond({.body = "first"});
  respond({.body = "second"});
  EXPECT_EQ(parse_response(client.receive()).body, "first");
}

TEST_F(http_serving, a_stop_answers_for_a_late_handler_whose_responder_outlives_the_server) {
  auto held = hold_next();
  section_.port = test::free_port();
  raw_client client(start());
  client.send(post);
  const auto [request, respond] = held.get();
  server_->stop(1ms);
  server_.reset();
  EXPECT_EQ(parse_response(client.receive()).status, 503);
  respond({});
  EXPECT_EQ(send_request(start(), "GET", "/metrics").status, 200)
      << "the same port can be used again";
}

TEST_F(http_serving, a_hundred_stops_under_load_truncate_no_response_and_leak_no_descriptor) {
  const auto open_descriptors = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
  };
  section_.port = test::free_port();
  const auto before = open_descriptors();
  for (int round = 0; round < 100; ++round) {
    const auto port = start();
    std::atomic<int> answered = 0;
    std::vector<std::jthread> clients;
    for (int count = 0; count < 4; ++count) {
      clients.emplace_back([&] {
        auto response = send_request(port, "POST", "/work", "", "ok");
        for (; response.body == "ok"; ++answered)
          response = send_request(port, "POST", "/work", "", "ok");
        EXPECT_TRUE(response.status == 0 || contains(response.body, "is stopping\"}}"))
            << response.head;
      });
    }
    while (answered < 8) std::this_thread::yield();
    server_->stop(1h);
  }
  EXPECT_EQ(open_descriptors(), before);
}

TEST_F(http_serving, what_prevents_the_start_is_named) {
  section_.port = start();
  EXPECT_TRUE(contains(try_start().text, ": Address already in use; stop the other process"));
  section_.address = "localhost";
  EXPECT_EQ(try_start().text, "http.address: 'localhost' is not an IPv4 or IPv6 address in digits");
  section_.address = "::";
  EXPECT_TRUE(contains(try_start().text, "without authentication: set http.token_file"));
  section_.token_file = "/no/such/token";
  EXPECT_TRUE(contains(try_start().text, "/no/such/token cannot be read"));
  section_ = {};
  section_.certificate_file = "/dev/null";
  EXPECT_TRUE(contains(try_start().text, "TLS needs both"));
  section_.key_file = "/dev/null";
  EXPECT_TRUE(contains(try_start().text, "/dev/null has no usable certificate"));
  section_.buffer_bytes = 2 * section_.body_limit_bytes - 1;
  EXPECT_TRUE(contains(try_start().text, "at least twice"));
}

TEST(http_config, limits_leave_descriptors_to_the_process_and_connections_to_probes) {
  const auto small = fit_limits({}, 1024);
  EXPECT_EQ(small.max_connections, 768U);
  EXPECT_EQ(small.client_connections, 768U);
  EXPECT_EQ(small.max_requests, 153U);
  EXPECT_EQ(small.client_requests, 153U);
  http_section encrypted;
  encrypted.certificate_file = "certificate";
  EXPECT_EQ(fit_limits(encrypted, UINT64_MAX).max_connections, 4096U);
  EXPECT_EQ(fit_limits({}, 10'000).max_connections, 8976U);
  EXPECT_EQ(fit_limits({}, UINT64_MAX).max_connections, http_section().max_connections);
}

}  // namespace
}  // namespace troupe::http
