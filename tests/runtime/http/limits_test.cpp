// Clients that are slow, many or gone, and the stop of the server.

#include <gtest/gtest.h>

#include <troupe/rng.hpp>

#include "tests/runtime/http/simulated_server.hpp"
#include "tests/support/contains.hpp"

namespace troupe::http {
namespace {

using namespace std::chrono_literals;

class http_limits : public testing::Test, public simulated_server {
  void TearDown() override { require_rest(*this); }
};

TEST_F(http_limits,
       a_request_that_trickles_in_gets_408_after_the_request_time_from_its_first_byte) {
  const auto id = connect();
  advance(1min);
  write(id, "G");
  advance(settings.request_time - 1ns);
  write(id, "E");
  EXPECT_EQ(last_response(id).status, 0);
  advance(1ns);
  EXPECT_EQ(last_response(id).status, 408);
  EXPECT_EQ(metrics.timeouts.Value(), 1);
}

TEST_F(http_limits, an_idle_connection_is_closed_after_the_idle_time_without_a_response) {
  const auto id = connect();
  advance(settings.idle_time - 1ns);
  write(id, "\r\n");
  EXPECT_FALSE(peers[id].is_closed);
  advance(1ns);
  EXPECT_TRUE(peers[id].is_closed);
  EXPECT_TRUE(peers[id].output.empty());
  EXPECT_EQ(metrics.timeouts.Value(), 0);
}

TEST_F(http_limits,
       a_client_that_does_not_read_gets_no_further_work_and_is_closed_after_the_request_time) {
  const auto id = connect(work("1") + work("2"));
  peers[id].reads = false;
  finish(id);
  write(id, work("3"));
  advance(settings.request_time - 1ns);
  EXPECT_FALSE(peers[id].at_handler || peers[id].is_closed);
  EXPECT_EQ(peers[id].unread, work("3"));
  advance(1ns);
  EXPECT_TRUE(peers[id].is_closed);
  EXPECT_EQ(metrics.timeouts.Value(), 1);
}

TEST_F(http_limits, a_handler_that_is_late_is_replaced_by_504_and_its_response_is_discarded) {
  const auto usual = connect(work(""));
  const auto hurried = connect(work(""));
  state.expire_at(hurried, now + 1s, now);
  advance(30s - 1ns);
  EXPECT_EQ(last_response(hurried).status, 504);
  EXPECT_EQ(last_response(usual).status, 0);
  advance(1ns);
  EXPECT_TRUE(peers[usual].at_handler->stop.stop_requested());
  finish(usual);
  EXPECT_EQ(last_response(usual).status, 504);
}

TEST_F(http_limits,
       a_client_that_leaves_stops_its_request_which_keeps_its_slot_until_the_handler_ends) {
  const auto id = connect(work(""));
  leave(id);
  EXPECT_TRUE(peers[id].at_handler->stop.stop_requested());
  EXPECT_EQ(state.open_work(), 1U);
  finish(id);
  EXPECT_TRUE(peers[id].is_closed);
  EXPECT_TRUE(contains(log->lines().back(), "status=499"));
}

TEST_F(http_limits, a_probe_still_gets_its_response_after_the_end_of_its_input) {
  const auto id = connect(head("GET /metrics"));
  leave(id);
  finish(id);
  EXPECT_EQ(last_response(id).status, 200);
  EXPECT_TRUE(peers[id].is_closed);
}

TEST_F(http_limits, the_work_of_a_last_request_ends_with_its_input) {
  const std::string request = work("", "Connection: close\r\n");
  EXPECT_EQ(call(request).status, 200);
  const auto id = connect(request);
  leave(id);
  EXPECT_TRUE(peers[id].at_handler->stop.stop_requested());
  finish(id);
  EXPECT_TRUE(contains(last_response(id).body, "keep the sending side open"));
  EXPECT_TRUE(peers[id].is_closed);
}

TEST_F(http_limits, bodies_at_handlers_leave_a_quarter_of_the_buffers_free) {
  settings.buffer_bytes = 4000;
  configure();
  const auto large = connect(work(std::string(2999, 'x')));
  EXPECT_EQ(call(work("12")).status, 503);
  EXPECT_EQ(call(work("1")).status, 200);
  finish(large);
  EXPECT_EQ(call(work("12")).status, 200);
}

TEST_F(http_limits, half_a_request_is_logged_when_its_client_leaves_or_its_connection_breaks) {
  EXPECT_EQ(call("GET /li").status, 400);
  state.broken(connect("GET /li"), now);
  EXPECT_EQ(state.connections(), 0U);
  EXPECT_TRUE(contains(log->lines().back(), "status=499"));
}

TEST_F(http_limits, open_work_is_limited_for_each_client_and_in_total_but_never_blocks_monitoring) {
  settings.client_requests = 2;
  settings.max_requests = 3;
  settings.client_header = "X-Client";
  configure();
  const auto first = connect(work(""));
  connect(work(""));
  EXPECT_EQ(call(work("")).status, 429);
  EXPECT_TRUE(peers[connect(work("", "X-Client: other\r\n"))].at_handler);
  EXPECT_EQ(last_response(connect(work(""), "10.0.0.3")).status, 503);
  EXPECT_EQ(overloads, 2);
  EXPECT_EQ(call(head("GET /metrics")).status, 200);
  EXPECT_EQ(call(head("POST /order", "Authorization: Bearer admin\r\n")).status, 200);
  for (int count = 0; count < 4; ++count) EXPECT_TRUE(peers[connect(head("GET /live"))].at_handler);
  finish(first);
  EXPECT_EQ(call(work("")).status, 200);
}

TEST_F(http_limits, at_the_limit_the_connection_that_has_waited_longest_for_its_client_gives_way) {
  settings.max_connections = 3;
  configure();
  const auto busy = connect(work(""));
  const auto recent = connect();
  const auto slow = connect("GET /li");
  advance(1s);
  write(recent, head("GET /none"));
  EXPECT_EQ(metrics.evictions.Value(), 0);
  EXPECT_EQ(call(head("GET /live")).status, 200);
  EXPECT_TRUE(peers[slow].is_closed);
  EXPECT_FALSE(peers[busy].is_closed || peers[recent].is_closed);
  EXPECT_EQ(metrics.evictions.Value(), 1);
  EXPECT_EQ(metrics.max_connections.Value(), 3);
}

TEST_F(http_limits, an_address_at_its_limit_loses_only_its_own_connections) {
  settings.client_connections = 2;
  configure();
  const auto other = connect("", "10.0.0.2");
  for (int count = 0; count < 10; ++count) connect();
  EXPECT_FALSE(peers[other].is_closed);
  EXPECT_EQ(metrics.connections.Value(), 3);
}

TEST_F(http_limits, when_the_buffers_are_full_the_largest_unfinished_transfer_gives_way) {
  const auto upload = head("POST /work", "Content-Length: 60000000\r\n");
  settings.buffer_bytes = 2 * upload.size() + 8000;
  configure();
  const auto busy = connect(work(std::string(5000, 'x')));
  const auto small = connect(upload + std::string(1000, 'x'));
  const auto large = connect(upload + std::string(2000, 'x'));
  EXPECT_EQ(metrics.buffered_bytes.Value(), settings.buffer_bytes);
  write(small, "x");
  EXPECT_EQ(last_response(large).status, 503);
  EXPECT_EQ(last_response(small).status, 0);
  EXPECT_EQ(overloads, 1);
  peers[busy].reads = false;
  finish(busy, {.body = std::string(9000, 'x')});
  EXPECT_FALSE(peers[busy].is_closed) << "a response gets its chance";
  EXPECT_EQ(last_response(small).status, 503);
  EXPECT_EQ(call(head("GET /live")).status, 200);
  EXPECT_TRUE(peers[busy].is_closed);
}

TEST_F(http_limits, a_drain_rejects_new_work_and_still_serves_probes_and_accepted_work) {
  const auto accepted = connect(work(""));
  state.drain();
  EXPECT_EQ(call(work("")).status, 503);
  EXPECT_EQ(call(head("GET /metrics")).status, 200);
  finish(accepted);
  EXPECT_EQ(last_response(accepted).status, 200);
  EXPECT_EQ(last_response(accepted).header("Connection"), "close");
}

TEST_F(http_limits, a_stop_leaves_no_request_without_a_response) {
  const auto idle = connect();
  const auto sending = connect("POST /wo");
  const auto fast = connect(work(""));
  const auto stuck = connect(work(""));
  state.stop(now);
  EXPECT_TRUE(peers[idle].is_closed);
  EXPECT_EQ(last_response(sending).status, 503);
  finish(fast);
  EXPECT_EQ(last_response(fast).status, 200);
  EXPECT_TRUE(peers[fast].is_output_ended);
  state.abandon_handlers(now);
  EXPECT_EQ(last_response(stuck).status, 503);
}

// Each client sends the requests "0", "1", ... in random pieces.
void play_random_clients(simulated_server& server, rng& random) {
  std::string requests;
  for (int number = 0; number < 6; ++number)
    requests += work(std::to_string(number) + std::string(random.below(400), ' '));
  std::vector<std::string> unsent;
  for (int step = 0; step < 200; ++step) {
    if (unsent.empty() || random.chance(0.1)) {
      server.connect("", std::to_string(random.below(3)));
      unsent.push_back(requests);
    }
    const connection_id id = unsent.size() - random.below(std::min<std::size_t>(unsent.size(), 6));
    const auto piece = random.below(500);
    switch (random.below(20)) {
      case 0: server.leave(id); break;
      case 1: server.state.broken(id, server.now); break;
      case 2: server.peers[id].reads = !server.peers[id].reads; break;
      case 3: server.advance(random.between(0s, 20s)); break;
      default:
        server.write(id, unsent[id - 1].substr(0, piece));
        unsent[id - 1].erase(0, piece);
        if (random.chance(0.5)) server.finish(id);
    }
    require(server.state.connections() <= server.settings.max_connections,
            "connections are limited");
    require(server.state.open_work() <= server.settings.max_requests, "requests are limited");
  }
}

TEST(http_properties,
     whatever_clients_do_each_response_is_that_of_its_request_and_probes_are_served) {
  int successes = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    rng random(seed);
    simulated_server server;
    server.settings.max_connections = 6;
    server.settings.client_connections = 4;
    server.settings.max_requests = 3;
    server.settings.client_requests = 2;
    server.settings.buffer_bytes = 1500 + random.below(5000);
    server.configure();
    ASSERT_NO_THROW(play_random_clients(server, random));
    for (const auto& [id, client] : server.peers) {
      for (std::size_t index = 0; index < client.output.size(); ++index) {
        const auto response = parse_response(client.output[index]);
        if (response.status != 200) continue;
        ++successes;
        ASSERT_EQ(std::stoul(response.body), index);
      }
    }
    ASSERT_EQ(server.call(head("GET /live")).status, 200);
    if (random.chance(0.5)) server.state.stop(server.now);
    ASSERT_NO_THROW(require_rest(server));
  }
  EXPECT_GT(successes, 3000);
}

}  // namespace
}  // namespace troupe::http
