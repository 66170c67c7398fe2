// What a reload or a stop means for connections that are open, and rare inputs of the small rules.

#include <gtest/gtest.h>
#include <zlib.h>

#include <troupe/rng.hpp>

#include "runtime/http/http_rules.hpp"
#include "runtime/http/responses.hpp"
#include "tests/runtime/http/simulated_server.hpp"
#include "tests/support/contains.hpp"

namespace troupe::http {
namespace {

using namespace std::chrono_literals;

class http_changes : public testing::Test, public simulated_server {
 protected:
  /// Plays one request on a connection that is open.
  int status_on(connection_id id, const std::string& request) {
    write(id, request);
    finish(id);
    return last_response(id).status;
  }

  const std::string order_ = head("POST /order", "Authorization: Bearer admin\r\n");

 private:
  void TearDown() override { require_rest(*this); }
};

TEST_F(http_changes, a_token_that_was_revoked_or_lowered_counts_on_no_open_connection) {
  const auto id = connect();
  EXPECT_EQ(status_on(id, order_), 200);
  token_set lowered;
  lowered.add("admin", {http_access::viewer, "admin"});
  state.configure(settings, lowered);
  EXPECT_EQ(status_on(id, order_), 403);
  token_set replaced;
  replaced.add("another", {http_access::admin, "admin"});
  state.configure(settings, replaced);
  EXPECT_EQ(status_on(id, order_), 401);
  configure();
  EXPECT_EQ(status_on(id, order_), 200);
}

TEST_F(http_changes, an_open_connection_follows_new_settings_with_its_next_request) {
  const auto id = connect();
  EXPECT_EQ(status_on(id, work("123")), 200);
  settings.trust_loopback = false;
  configure();
  EXPECT_EQ(status_on(id, head("GET /metrics")), 401);
  settings.trust_loopback = true;
  settings.body_limit_bytes = 2;
  configure();
  EXPECT_EQ(status_on(id, work("12")), 200);
  EXPECT_EQ(status_on(id, work("123")), 413);
}

TEST_F(http_changes, only_a_node_on_a_loopback_address_has_local_clients) {
  for (const auto& [address, status] :
       {std::pair{"::1", 200}, std::pair{"127.0.0.2", 200}, std::pair{"::", 401},
        std::pair{"192.168.0.1", 401}, std::pair{"fe80::1", 401}}) {
    settings.address = address;
    configure();
    const auto id = connect("", "127.0.0.1");
    EXPECT_EQ(status_on(id, head("GET /metrics")), status) << address;
  }
}

TEST_F(http_changes, a_node_without_tokens_serves_exactly_the_paths_that_need_none) {
  state.configure(settings, {});
  EXPECT_EQ(call(head("GET /metrics")).status, 200);
  EXPECT_EQ(call(head("GET /metrics", "Authorization: Bearer old\r\n")).status, 200);
  EXPECT_EQ(call(head("GET /metrics", "X-Forwarded-For: 127.0.0.1\r\n")).status, 401);
  EXPECT_EQ(call(head("POST /order")).header("WWW-Authenticate"), "Bearer");
  settings.trust_loopback = false;
  state.configure(settings, {});
  EXPECT_EQ(call(head("GET /metrics")).status, 401);
  EXPECT_EQ(call(head("GET /live")).status, 200);
}

TEST_F(http_changes, a_route_that_is_added_later_is_found_on_an_open_connection) {
  const auto id = connect();
  EXPECT_EQ(status_on(id, head("GET /late")), 404);
  ASSERT_FALSE(routes.add({.path = "/late",
                           .name = "late",
                           .description = "",
                           .access = http_access::anybody,
                           .handler = [](auto, auto) {}}));
  EXPECT_EQ(status_on(id, head("GET /late")), 200);
}

TEST_F(http_changes, a_reload_keeps_the_sampling_of_the_log_and_the_drain) {
  settings.access_log_rate = 1;
  configure();
  call(head("GET /live"));
  call(head("GET /live"));
  state.drain();
  configure();
  call(head("GET /live"));
  EXPECT_EQ(call(work("")).status, 503);
  EXPECT_TRUE(contains(log->lines().back(), "skipped=2"));
}

TEST_F(http_changes, buffers_that_were_lowered_end_as_many_uploads_as_needed_and_no_more) {
  const auto upload = head("POST /work", "Content-Length: 60000\r\n");
  std::vector<connection_id> uploads;
  for (const std::size_t size : {3000U, 1000U, 5000U, 4000U})
    uploads.push_back(connect(upload + std::string(size, 'x')));
  settings.buffer_bytes = 6000;
  configure();
  write(uploads[1], "x");
  std::vector<int> statuses;
  for (const auto id : uploads) statuses.push_back(last_response(id).status);
  EXPECT_EQ(statuses, (std::vector{0, 0, 503, 503}));
  EXPECT_EQ(metrics.evictions.Value(), 2);
}

TEST_F(http_changes, a_drain_rejects_work_as_stopping_even_where_there_is_no_slot) {
  settings.client_requests = 1;
  configure();
  const auto accepted = connect(work("1") + work("2"));
  state.drain();
  const auto rejected = call(work(""));
  EXPECT_EQ(rejected.status, 503);
  EXPECT_TRUE(contains(rejected.body, "\"stopping\""));
  EXPECT_EQ(rejected.header("Connection"), "close");
  EXPECT_EQ(overloads, 0);
  EXPECT_EQ(call(order_).status, 200);
  finish(accepted);
  EXPECT_EQ(last_response(accepted).body, "1");
  EXPECT_FALSE(peers[accepted].at_handler);
}

TEST_F(http_changes, work_behind_a_response_that_began_before_a_drain_is_rejected) {
  const auto id = connect(work("1") + work("2"));
  peers[id].reads = false;
  finish(id);
  state.drain();
  peers[id].reads = true;
  settle();
  EXPECT_EQ(last_response(id).status, 503);
}

TEST_F(http_changes, only_requests_for_work_hold_up_a_drain) {
  connect(head("GET /metrics"));
  connect(order_);
  connect(head("POST /work", "Content-Length: 1\r\n"));
  EXPECT_EQ(state.open_work(), 0U);
  connect(work("123"));
  EXPECT_EQ(state.open_work(), 1U);
  EXPECT_EQ(state.held().slots, 3U);
  EXPECT_EQ(state.held().body_bytes, 3U);
}

TEST_F(http_changes, a_stop_answers_every_request_once_and_counts_as_no_overload_or_timeout) {
  const std::vector ids{connect(head("POST /work", "Content-Length: 1\r\n")), connect(work("a")),
                        connect(work("b")), connect(order_), connect(head("GET /metrics"))};
  for (int round = 0; round < 2; ++round) state.stop(now);
  EXPECT_FALSE(peers[ids[1]].at_handler->stop.stop_requested());
  for (int round = 0; round < 2; ++round) state.abandon_handlers(now);
  EXPECT_EQ(state.held().slots + state.held().body_bytes, 0U);
  for (const auto id : ids) {
    finish(id);
    EXPECT_EQ(peers[id].output.size(), 1U);
    EXPECT_TRUE(contains(last_response(id).body, "\"stopping\""));
    EXPECT_FALSE(peers[id].is_closed) << "the client may still read the response";
  }
  EXPECT_EQ(log->lines().size(), ids.size());
  EXPECT_EQ(overloads + metrics.timeouts.Value() + metrics.evictions.Value(), 0);
}

TEST_F(http_changes, a_stop_neither_shortens_nor_extends_the_time_of_a_response_that_is_written) {
  const auto id = connect(work("1"));
  peers[id].reads = false;
  finish(id);
  advance(settings.request_time - 1ns);
  state.stop(now);
  state.abandon_handlers(now);
  EXPECT_FALSE(peers[id].is_closed);
  advance(1ns);
  EXPECT_TRUE(peers[id].is_closed);
}

TEST_F(http_changes, a_stop_does_not_cut_off_a_connection_that_lingers) {
  const auto id = connect(head("POST /none", "Content-Length: 9\r\n"));
  state.stop(now);
  advance(connection::linger_time - 1ns);
  EXPECT_FALSE(peers[id].is_closed);
}

TEST_F(http_changes, a_connection_that_breaks_at_any_handler_keeps_its_slot_and_is_logged_once) {
  for (const auto& request : {work("a", "Connection: close\r\n"), order_, work("a") + work("b")}) {
    const auto earlier = log->lines().size();
    const auto id = connect(request);
    state.broken(id, now);
    EXPECT_TRUE(peers[id].at_handler->stop.stop_requested());
    EXPECT_EQ(state.held().slots, 1U);
    finish(id);
    EXPECT_EQ(state.held().slots, 0U);
    EXPECT_TRUE(peers[id].is_closed);
    EXPECT_EQ(log->lines().size(), earlier + 1);
    EXPECT_TRUE(contains(log->lines().back(), "status=499"));
  }
}

TEST_F(http_changes, the_deadline_of_a_handler_holds_after_its_client_has_left) {
  const auto id = connect(work("a"));
  advance(10s);
  leave(id);
  advance(20s - 1ns);
  EXPECT_EQ(state.open_work(), 1U);
  advance(1ns);
  EXPECT_EQ(state.open_work(), 0U);
}

TEST_F(http_changes, a_connection_that_breaks_while_it_is_written_is_not_logged_again) {
  const auto id = connect(work("a") + work("b"));
  peers[id].reads = false;
  finish(id);
  state.broken(id, now);
  EXPECT_EQ(log->lines().size(), 1U);
  EXPECT_EQ(metrics.buffered_bytes.Value(), 0);
}

TEST_F(http_changes, status_100_that_is_sent_late_does_not_end_the_request) {
  const auto id = connect();
  peers[id].reads = false;
  write(id, head("POST /work", "Expect: 100-continue\r\nContent-Length: 1\r\n"));
  write(id, "a");
  peers[id].reads = true;
  settle();
  EXPECT_EQ(metrics.buffered_bytes.Value(), 1);
  finish(id);
  EXPECT_EQ(last_response(id).body, "a");
  EXPECT_EQ(state.held().body_bytes, 0U);
}

TEST_F(http_changes, the_duration_of_a_request_counts_from_its_own_first_byte_until_its_response) {
  const auto id = connect(work(""));
  finish(id);
  advance(20s);
  const auto request = work("ab");
  write(id, request.substr(0, 1));
  advance(1s);
  write(id, request.substr(1, request.size() - 2));
  advance(2s);
  write(id, "b");
  advance(4s);
  finish(id);
  EXPECT_TRUE(contains(log->lines().back(), "duration_us=7000000 "));
  EXPECT_TRUE(contains(registry.text(), "troupe_http_request_seconds_sum{endpoint=\"work\"} 7"));
}

TEST_F(http_changes, an_invalid_request_inherits_nothing_from_the_one_before_it) {
  const auto id = connect();
  status_on(id, head("HEAD /metrics", "X-Request-Id: 42\r\n"));
  EXPECT_EQ(status_on(id, "\x16\x03\r\n\r\n"), 400);
  EXPECT_EQ(last_response(id).header("X-Request-Id"), "7");
  EXPECT_NE(last_response(id).body, "");
  EXPECT_TRUE(contains(registry.text(), "{endpoint=\"other\",status=\"400\"} 1\n"));
}

TEST(http_key, differs_from_keys_whose_differences_could_cancel_out) {
  const std::string key(300, 'a');
  for (const auto& other : {key + '\0', key + std::string(256, 'a'), key.substr(256),
                            "bb" + key.substr(2), "\xe1\xe1" + key.substr(2), key.substr(1) + "b"})
    EXPECT_FALSE(constant_time_equal(other, key));
}

TEST(http_compression, can_be_undone_for_bytes_that_shrink_and_for_those_that_do_not) {
  rng random(1);
  for (const std::uint64_t symbols : {2U, 256U}) {
    std::string original(200'000, '\0');
    for (auto& byte : original) byte = static_cast<char>(random.below(symbols));
    http_response response{.body = original};
    compress(response);
    std::string restored(original.size(), '\0');
    z_stream stream{};
    ASSERT_EQ(inflateInit2(&stream, MAX_WBITS + 16), Z_OK);
    stream.next_in = reinterpret_cast<Bytef*>(response.body.data());
    stream.avail_in = static_cast<uInt>(response.body.size());
    stream.next_out = reinterpret_cast<Bytef*>(restored.data());
    stream.avail_out = static_cast<uInt>(restored.size());
    EXPECT_EQ(inflate(&stream, Z_FINISH), Z_STREAM_END);
    EXPECT_EQ(stream.avail_in, 0U);
    inflateEnd(&stream);
    EXPECT_TRUE(restored == original);
  }
}

TEST(http_route_definitions, a_route_that_is_rejected_changes_nothing) {
  const http_route first{
      .path = "/a", .name = "first", .description = "", .handler = [](auto, auto) {}};
  route_table table;
  std::vector<http_route> others(6, first);
  others[0].path = "/b";
  others[1].name = "again";
  others[2].method = "post";
  others[3].path = "/a?b";
  others[4].path = "/\xc3\xa4";
  others[5].path = "/c";
  others[5].max_time = -1s;
  ASSERT_FALSE(table.add(first));
  for (const auto& route : others) EXPECT_EQ(!table.add(route), route.path == "/b") << route.path;
  EXPECT_EQ(table.all().size(), 2U);
  EXPECT_EQ(table.find("HEAD", "/a")->name, "first");
}

TEST(http_route_definitions, a_required_parameter_with_choices_needs_one_of_them) {
  const http_route route{
      .path = "/a",
      .name = "a",
      .description = "",
      .parameters = {{.name = "order", .description = "", .choices = {"on"}, .required = true}},
      .handler = {}};
  EXPECT_FALSE(check_parameters(route, {.parameters = {{"order", "on"}}}));
  for (const auto& parameters : std::vector<http_fields>{{},
                                                         {{"order", ""}},
                                                         {{"order", "on "}},
                                                         {{"Order", "on"}},
                                                         {{"order", "off"}, {"order", "on"}}})
    EXPECT_TRUE(check_parameters(route, {.parameters = parameters}));
}

}  // namespace
}  // namespace troupe::http
