// The decisions of the client, without a socket and in virtual time.

#include "runtime/redis/redis_client.hpp"

#include <gtest/gtest.h>

#include "actors/apps/discovery/cache/result_codec.hpp"

namespace troupe::cache {
namespace {

using namespace std::chrono_literals;
using kind = store_reply::kind;
using command_list = std::vector<redis_command>;

const std::string prefix = redis_options{}.key_prefix;
const redis_reply pong{.type = redis_reply::kind::status, .text = "PONG"};
const redis_reply no_permission{.type = redis_reply::kind::error, .text = "NOPERM"};

redis_reply string_reply(std::string text) {
  return {.type = redis_reply::kind::string, .text = std::move(text)};
}
redis_reply integer_reply(std::int64_t number) {
  return {.type = redis_reply::kind::integer, .integer = number};
}
redis_reply scan_reply(std::string cursor, const std::vector<std::string>& keys) {
  redis_reply list{.type = redis_reply::kind::array};
  for (const auto& key : keys) list.elements.push_back(string_reply(key));
  return {.type = redis_reply::kind::array, .elements = {string_reply(std::move(cursor)), list}};
}
redis_command scan_command(const std::string& cursor, const std::string& model) {
  return {"SCAN", cursor, "MATCH", prefix + model + "*", "COUNT", "500"};
}

class redis_client_test : public ::testing::Test {
 protected:
  redis_client_test() { connect(); }

  void connect() {
    now_ = std::max(now_, client_.next_due().value());
    client_.tick(now_);
    respond({pong});
    take_commands();
    replies_.clear();
  }
  void respond(const std::vector<redis_reply>& replies) {
    for (const auto& reply : replies) client_.handle_reply(reply, now_);
  }
  /// Also moves the replies to calls into `replies_`.
  command_list take_commands() {
    command_list commands;
    while (const auto action = client_.next_action()) {
      if (const auto* command = std::get_if<redis_command>(&*action)) commands.push_back(*command);
      if (const auto* reply = std::get_if<store_reply>(&*action)) replies_.push_back(*reply);
    }
    return commands;
  }
  void expect_outcomes(const std::vector<std::pair<std::uint64_t, kind>>& expected) {
    take_commands();
    std::vector<std::pair<std::uint64_t, kind>> actual;
    for (const auto& reply : replies_) actual.emplace_back(reply.call, reply.type);
    EXPECT_EQ(actual, expected);
    EXPECT_EQ(client_.open_calls(), 0U);
  }

  time_point now_{1h};
  redis_client client_{redis_options{}};
  std::vector<store_reply> replies_;
};

TEST_F(redis_client_test, forgets_that_overlap_each_keep_their_own_pattern_cursor_and_outcome) {
  client_.submit(1, store_forget{0});
  client_.submit(2, store_forget{});
  client_.submit(3, store_forget{0xfedcba9876543210});
  EXPECT_EQ(take_commands(),
            (command_list{scan_command("0", "0000000000000000:"), scan_command("0", ""),
                          scan_command("0", "fedcba9876543210:")}));
  respond({scan_reply("18446744073709551610", {"a"}), scan_reply("4294967296", {}),
           scan_reply("0", {"b"})});
  EXPECT_EQ(take_commands(),
            (command_list{{"UNLINK", "a"},
                          scan_command("18446744073709551610", "0000000000000000:"),
                          scan_command("4294967296", ""),
                          {"UNLINK", "b"},
                          {"PING"}}));
  respond({no_permission, scan_reply("0", {"c"}), scan_reply("0", {}), integer_reply(0), pong,
           integer_reply(1), pong, integer_reply(0), pong});
  expect_outcomes({{3, kind::done}, {1, kind::rejected}, {2, kind::done}});
}

TEST_F(redis_client_test, a_forget_unlinks_every_key_of_any_number_of_steps) {
  client_.submit(1, store_forget{});
  take_commands();
  for (std::size_t step = 1; step <= 1100 && !HasFailure(); ++step) {
    redis_command keys(step % 500 == 0 ? 1200 : 1, "key");
    respond({scan_reply(std::to_string(step), keys), integer_reply(1)});
    keys.insert(keys.begin(), "UNLINK");
    EXPECT_EQ(take_commands(), (command_list{keys, scan_command(std::to_string(step), "")}));
  }
  respond({scan_reply("0", {}), pong});
  expect_outcomes({{1, kind::done}});
}

TEST_F(redis_client_test, a_forget_that_finds_nothing_still_shows_that_the_server_takes_writes) {
  client_.submit(1, store_forget{});
  respond({scan_reply("0", {})});
  EXPECT_EQ(take_commands(),
            (command_list{scan_command("0", ""), {"UNLINK", prefix + "*"}, {"PING"}}));
}

TEST_F(redis_client_test, a_replica_or_a_cluster_is_left_and_is_not_up_before_it_takes_a_write) {
  for (const std::string code :
       {"READONLY", "MASTERDOWN", "MOVED", "ASK", "CROSSSLOT", "CLUSTERDOWN"}) {
    const redis_reply problem{.type = redis_reply::kind::error, .text = code + " and more"};
    client_.submit(1, store_get{});
    respond({problem, integer_reply(1)});
    take_commands();
    EXPECT_TRUE(replies_.at(0).reason.starts_with("127.0.0.1:6379: " + code + ": it is "));
    client_.tick(now_ += 50ms);
    EXPECT_EQ(take_commands(),
              (command_list{{"UNLINK", prefix + "{a}", prefix + "{b}"}, {"PING"}}));
    respond({problem, pong});
    client_.tick(now_ += 100ms);
    respond({integer_reply(0), pong});
    expect_outcomes({{0, kind::down}, {0, kind::down}, {0, kind::up}});
    replies_.clear();
  }
}

TEST_F(redis_client_test, a_value_without_a_remaining_time_is_returned_as_the_oldest_possible) {
  for (const int remaining : {-2, -1, 0}) {
    client_.submit(1, store_get{});
    respond({string_reply("value"), integer_reply(remaining)});
    take_commands();
    ASSERT_TRUE(replies_.back().bytes);
    EXPECT_EQ(replies_.back().ttl, 0s);
  }
}

TEST_F(redis_client_test, the_pause_doubles_up_to_two_seconds_and_stays_there_in_a_long_outage) {
  for (int outage = 0; outage < 2; ++outage) {
    client_.drop(now_);
    duration pause = 50ms;
    for (int attempt = 0; attempt < 300 && !HasFailure(); ++attempt) {
      EXPECT_EQ(client_.next_due(), now_ + pause) << attempt;
      take_commands();
      client_.submit(1, store_get{});
      client_.tick(now_ + pause - 1ns);
      EXPECT_EQ(take_commands(), command_list{});
      client_.tick(now_ += pause);
      EXPECT_EQ(client_.next_due(), now_ + 1s);
      if (attempt % 3 == 0) client_.tick(now_ += 1s);
      if (attempt % 3 == 1) respond({no_permission});
      if (attempt % 3 == 2) client_.disconnect("Connection refused", now_);
      pause = std::min<duration>(2 * pause, 2s);
    }
    connect();
  }
}

}  // namespace
}  // namespace troupe::cache
