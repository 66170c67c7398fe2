// The test plays the Redis server, so it sees each command and can give replies that a real server
// seldom or never gives.

#include <troupe/cache/redis_io.hpp>

#include <gtest/gtest.h>

#include <filesystem>

#include "actors/apps/discovery/cache/result_codec.hpp"
#include "tests/runtime/discovery/cache/reply_queue.hpp"
#include "tests/runtime/discovery/cache/scripted_server.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using kind = store_reply::kind;

const std::string prefix = cache::redis_options{}.key_prefix;
const std::string redis_key = prefix + "00000000000000ab:00000000000000010000000000000002";

std::string bulk(const std::string& text) {
  return std::string("$").append(std::to_string(text.size())).append("\r\n") + text + "\r\n";
}

std::string array_of(const std::vector<std::string>& words) {
  auto out = std::string("*").append(std::to_string(words.size())).append("\r\n");
  for (const auto& word : words) out += bulk(word);
  return out;
}

std::string scan_reply(const std::string& cursor, const std::vector<std::string>& keys) {
  return std::string("*2\r\n").append(bulk(cursor)).append(array_of(keys));
}

class redis_protocol_test : public ::testing::Test {
 protected:
  redis_protocol_test() {
    options_.port = server_.port();
    options_.connect_timeout = 1h;
    options_.reconnect_base = 1ms;
    options_.reconnect_max = 1ms;
  }

  void start() {
    io_ = cache::make_redis_io(options_);
    io_->start([this](store_reply reply) { replies_.add(std::move(reply)); });
  }
  void admit_client() {
    server_.accept_connection();
    expect_command({"PING"});
    server_.respond("+PONG\r\n");
    expect_reply(0, kind::up);
  }
  void connect() {
    start();
    admit_client();
  }

  void expect_command(const std::vector<std::string>& words) {
    const auto expected = array_of(words);
    std::string received;
    while (received.size() < expected.size()) {
      const auto part = server_.receive(expected.size() - received.size());
      received += part;
      if (part.empty() || expected.compare(received.size() - part.size(), part.size(), part) != 0) {
        FAIL() << "expected " << expected.substr(0, 200) << "received " << received.substr(0, 200);
      }
    }
  }
  store_reply expect_reply(std::uint64_t call, kind type) {
    auto reply =
        replies_.next({kind::up, kind::down, kind::value, kind::done, kind::rejected, kind::lost});
    EXPECT_EQ(reply.call, call);
    EXPECT_EQ(reply.type, type) << reply.reason;
    return reply;
  }
  void expect_down(const std::string& reason) {
    EXPECT_EQ(expect_reply(0, kind::down).reason,
              options_.address + ":" + std::to_string(options_.port) + ": " + reason);
  }

  void get(std::uint64_t call) {
    io_->submit(call, store_get{{1, 2}, 0xab});
    expect_command({"GET", redis_key});
    expect_command({"PTTL", redis_key});
  }
  void put(std::uint64_t call, const std::string& bytes, duration ttl) {
    io_->submit(call, store_put{.key = {1, 2},
                                .model_version = 0xab,
                                .bytes = std::make_shared<const std::string>(bytes),
                                .ttl = ttl});
  }
  void forget_all(std::uint64_t call) {
    io_->submit(call, store_forget{});
    expect_command({"SCAN", "0", "MATCH", prefix + "*", "COUNT", "500"});
  }

  scripted_server server_;
  cache::redis_options options_;
  reply_queue replies_;
  std::unique_ptr<store_io> io_;
};

TEST_F(redis_protocol_test, gets_that_are_open_together_each_get_their_own_value_and_time_to_live) {
  connect();
  get(7);
  get(8);
  server_.respond(bulk("first") + ":1500\r\n" + bulk("second") + ":2\r\n");
  const auto first = expect_reply(7, kind::value);
  const auto second = expect_reply(8, kind::value);
  ASSERT_TRUE(first.bytes && second.bytes);
  EXPECT_EQ(*first.bytes, "first");
  EXPECT_EQ(first.ttl, 1500ms);
  EXPECT_EQ(*second.bytes, "second");
  EXPECT_EQ(second.ttl, 2ms);
}

TEST_F(redis_protocol_test, a_missing_key_has_no_bytes_and_no_negative_time_to_live) {
  connect();
  get(7);
  server_.respond("$-1\r\n:-2\r\n");
  const auto reply = expect_reply(7, kind::value);
  EXPECT_FALSE(reply.bytes);
  EXPECT_EQ(reply.ttl, 0ms);
}

TEST_F(redis_protocol_test, a_get_is_rejected_if_either_of_its_replies_has_another_type) {
  connect();
  for (const auto* replies : {"-WRONGTYPE\r\n:5\r\n", ":1\r\n:5\r\n", "$1\r\nx\r\n-NOPERM\r\n"}) {
    get(7);
    server_.respond(replies);
    EXPECT_FALSE(expect_reply(7, kind::rejected).bytes) << replies;
  }
}

TEST_F(redis_protocol_test, a_put_expires_after_whole_milliseconds_and_at_least_one) {
  connect();
  for (const auto& [ttl, text] : {std::pair{2999us, "2"}, std::pair{999us, "1"}}) {
    put(7, "x", ttl);
    expect_command({"SET", redis_key, "x", "PX", text});
    server_.respond("+OK\r\n");
    expect_reply(7, kind::done);
  }
}

TEST_F(redis_protocol_test, a_put_that_gets_an_error_is_rejected) {
  connect();
  put(7, "x", 1s);
  expect_command({"SET", redis_key, "x", "PX", "1000"});
  server_.respond("-OOM\r\n");
  expect_reply(7, kind::rejected);
}

TEST_F(redis_protocol_test, a_value_larger_than_the_buffer_of_the_socket_is_sent_completely) {
  connect();
  const std::string value(8U << 20U, 'x');
  put(7, value, 1s);
  expect_command({"SET", redis_key, value, "PX", "1000"});
}

TEST_F(redis_protocol_test, long_binary_values_pass_unchanged_and_the_limit_is_for_each_reply) {
  options_.reply_limit_bytes = 50'000;
  connect();
  const auto value = std::string("a\0\r\n%s ", 7) + std::string(40'000, '\xff');
  for (std::uint64_t call = 1; call < 8; call += 2) {
    put(call, value, 24h);
    expect_command({"SET", redis_key, value, "PX", "86400000"});
    get(call + 1);
    server_.respond("+OK\r\n" + bulk(value) + ":5000000000\r\n");
    expect_reply(call, kind::done);
    const auto reply = expect_reply(call + 1, kind::value);
    EXPECT_TRUE(reply.bytes && *reply.bytes == value);
    EXPECT_EQ(reply.ttl, 5'000'000'000ms);
  }
}

TEST_F(redis_protocol_test, a_burst_of_calls_is_sent_and_answered_completely_and_in_order) {
  connect();
  std::string replies;
  for (std::uint64_t call = 1; call <= 600; ++call) put(call, std::to_string(call), 1s);
  for (std::uint64_t call = 1; call <= 600 && !HasFailure(); ++call) {
    expect_command({"SET", redis_key, std::to_string(call), "PX", "1000"});
    replies += "+OK\r\n";
  }
  server_.respond(replies);
  for (std::uint64_t call = 1; call <= 600 && !HasFailure(); ++call) expect_reply(call, kind::done);
}

TEST_F(redis_protocol_test, a_forget_follows_the_cursor_and_unlinks_what_each_step_finds) {
  connect();
  const auto pattern = prefix + "00000000000000ab:*";
  io_->submit(7, store_forget{0xab});
  expect_command({"SCAN", "0", "MATCH", pattern, "COUNT", "500"});
  server_.respond(scan_reply("17", {"a", "b"}));
  expect_command({"UNLINK", "a", "b"});
  expect_command({"SCAN", "17", "MATCH", pattern, "COUNT", "500"});
  server_.respond(":2\r\n" + scan_reply("4", {}));
  expect_command({"SCAN", "4", "MATCH", pattern, "COUNT", "500"});
  server_.respond("*2\r\n$1\r\n0\r\n*2\r\n:1\r\n$1\r\nc\r\n");  // a number is no key
  expect_command({"UNLINK", "c"});
  expect_command({"PING"});
  server_.respond(":1\r\n+PONG\r\n");
  expect_reply(7, kind::done);
}

TEST_F(redis_protocol_test, a_forget_whose_last_unlink_fails_is_rejected) {
  connect();
  forget_all(7);
  server_.respond(scan_reply("0", {"a"}));
  expect_command({"UNLINK", "a"});
  expect_command({"PING"});
  server_.respond("-NOPERM\r\n+PONG\r\n");
  EXPECT_EQ(expect_reply(7, kind::rejected).reason, "NOPERM");
}

TEST_F(redis_protocol_test, a_forget_is_rejected_unless_the_scan_returns_a_cursor_and_a_list) {
  connect();
  for (const auto* reply : {"-NOPERM\r\n", "*1\r\n$1\r\n0\r\n", "*3\r\n$1\r\n0\r\n*0\r\n:1\r\n",
                            "*2\r\n:0\r\n*0\r\n", "*2\r\n$1\r\n0\r\n:1\r\n"}) {
    forget_all(7);
    server_.respond(reply);
    expect_reply(7, kind::rejected);
  }
}

TEST_F(redis_protocol_test, calls_before_the_first_pong_are_lost_and_never_sent) {
  start();
  server_.accept_connection();
  expect_command({"PING"});
  put(6, "x", 1s);
  expect_reply(6, kind::lost);
  server_.respond("+PONG\r\n");
  expect_reply(0, kind::up);
  get(7);
}

TEST_F(redis_protocol_test, each_failed_handshake_is_reported_with_its_own_reason) {
  start();
  for (const auto& [reply, reason] :
       {std::pair{"-LOADING wait\r\n", "LOADING wait"}, std::pair{"+OK\r\n", "it is no Redis"},
        std::pair{"-PONG\r\n", "PONG"}, std::pair{"$4\r\nPONG\r\n", "it is no Redis"},
        std::pair{"-BUSY\r\n+PONG\r\n", "BUSY"},
        std::pair{"HTTP/1.1 400\r\n", "Protocol error, got \"H\" as reply type byte"}}) {
    server_.accept_connection();
    expect_command({"PING"});
    server_.respond(reply);
    expect_down(reason);
  }
  admit_client();
  get(7);
}

class redis_password_test : public redis_protocol_test {
 protected:
  void reply_to_handshake(const std::string& replies) {
    server_.accept_connection();
    expect_command({"AUTH", "secret"});
    expect_command({"PING"});
    server_.respond(replies);
  }
  void SetUp() override {
    options_.password = "secret";
    start();
  }
};

TEST_F(redis_password_test, each_connection_sends_the_password_and_a_rejection_names_the_setting) {
  reply_to_handshake("-WRONGPASS\r\n-NOAUTH\r\n");
  expect_down("it refuses the password of cache.redis_password_file: WRONGPASS");
  reply_to_handshake("+OK\r\n-LOADING\r\n");
  expect_down("LOADING");
  reply_to_handshake("+OK\r\n+PONG\r\n");
  expect_reply(0, kind::up);
}

TEST_F(redis_password_test, a_password_that_the_server_does_not_need_is_not_blamed_for_an_outage) {
  reply_to_handshake("-ERR no password is set\r\n+PONG\r\n");
  expect_reply(0, kind::up);
  server_.hang_up();
  expect_down("Server closed the connection");
}

TEST_F(redis_protocol_test, a_server_that_never_answers_the_handshake_is_left_at_the_timeout) {
  options_.connect_timeout = 5ms;
  start();
  expect_down("it does not let us in");
  expect_down("it does not let us in");
}

TEST_F(redis_protocol_test, a_closed_port_is_reported_with_the_reason_of_the_system) {
  options_.address = "127.0.0.2";  // the server listens only on 127.0.0.1
  start();
  expect_down("Connection refused");
  expect_down("Connection refused");
}

TEST_F(redis_protocol_test, an_address_that_cannot_be_dialled_is_reported_with_the_reason) {
  options_.address = "255.255.255.255";
  start();
  expect_down("Network is unreachable");
}

TEST_F(redis_protocol_test, a_new_connection_expects_no_replies_to_the_calls_of_the_dropped_one) {
  connect();
  get(7);
  server_.respond(bulk("old"));
  io_->drop();
  expect_down("it does not answer");
  EXPECT_EQ(server_.receive(1), "");
  admit_client();
  get(8);
  server_.respond("$-1\r\n:-2\r\n");
  EXPECT_FALSE(expect_reply(8, kind::value).bytes);
}

TEST_F(redis_protocol_test, a_reply_without_a_command_ends_the_connection) {
  connect();
  server_.respond("+OK\r\n");
  expect_down("it answers what nobody asked for");
}

TEST_F(redis_protocol_test, a_reply_may_fill_the_limit_but_not_exceed_it) {
  // After a long reply the reader discards what it has consumed, so only the next reply counts.
  const auto filler = bulk(std::string(2000, 'x'));
  options_.reply_limit_bytes = 3000;
  connect();
  get(8);
  get(9);
  const auto unfinished = bulk(std::string(5000, 'x'));
  server_.respond(":1\r\n" + filler + unfinished.substr(0, 3000));
  expect_reply(8, kind::rejected);
  get(10);
  server_.respond("x");
  expect_down("its reply is longer than any answer of ours");
}

TEST_F(redis_protocol_test, during_the_pause_calls_are_lost_and_a_drop_changes_nothing) {
  options_.reconnect_base = options_.reconnect_max = 1h;
  connect();
  server_.hang_up();
  expect_down("Server closed the connection");
  for (const std::uint64_t call : {7U, 8U, 9U}) {
    io_->drop();
    put(call, "x", 1s);
    expect_reply(call, kind::lost);
  }
}

TEST_F(redis_protocol_test, the_pause_never_exceeds_its_maximum) {
  options_.reconnect_base = 1h;
  connect();
  server_.hang_up();
  expect_down("Server closed the connection");
  admit_client();
}

TEST_F(redis_protocol_test, each_successful_handshake_sets_the_pause_back_to_its_base) {
  options_.reconnect_max = 1h;
  connect();
  // A pause that doubled each time would grow to more than a minute.
  for (int outages = 0; outages < 18 && !HasFailure(); ++outages) {
    server_.hang_up();
    expect_down("Server closed the connection");
    admit_client();
  }
}

TEST_F(redis_protocol_test, stop_closes_the_connection_and_reports_nothing) {
  connect();
  get(7);
  io_->stop();
  EXPECT_EQ(server_.receive(1), "");
  replies_.add({.call = 99, .type = kind::done});
  expect_reply(99, kind::done);
}

TEST_F(redis_protocol_test, a_destroyed_client_leaves_no_descriptor_open) {
  const auto open_descriptors = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
  };
  const auto before = open_descriptors();
  connect();
  io_.reset();
  server_.hang_up();
  EXPECT_EQ(open_descriptors(), before);
}

}  // namespace
}  // namespace troupe::test
