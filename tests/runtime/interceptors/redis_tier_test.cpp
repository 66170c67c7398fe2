// The caches of services on two nodes, with a real redis-server.

#include <troupe/cache/redis_io.hpp>
#include <troupe/redis.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "tests/runtime/discovery/cache/real_redis.hpp"
#include "tests/runtime/service/quiet_node.hpp"
#include "tests/support/contains.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

/// A response that cannot be read back if it is negative.
struct stock {
  int count = 0;

  [[nodiscard]] google::protobuf::Int32Value to_proto() const {
    google::protobuf::Int32Value message;
    message.set_value(count);
    return message;
  }
  static stock from_proto(const google::protobuf::Int32Value& message) {
    if (message.value() < 0) throw std::runtime_error("negative");
    return {message.value()};
  }
};

/// A node whose service responds with `count`, whatever the request.
class warehouse {
 public:
  warehouse(std::uint16_t port, cache_tier tier, duration timeout = long_time,
            const std::string& user = {})
      : node_(settings_for(port, timeout, user), {redis_module()}),
        service_(node_.add_function("stock", [this](const std::string&) { return stock{count}; },
                                    {.cache = {.time_to_live = 1h, .tier = tier}})),
        personal_(node_.add_function(
            "orders", [this](const std::string&, call_context&) { return stock{count}; },
            {.cache = {.time_to_live = 1h, .tier = cache_tier::redis}})) {}

  [[nodiscard]] int ask(const std::string& item) const {
    return service_.call(item, 3 * long_time)->count;
  }
  /// Asks a service whose responses may depend on the caller, and returns when Redis has the response.
  [[nodiscard]] int ask_as(const std::string& caller, const std::string& item) {
    const int response =
        personal_.with_attributes({.caller = caller}).call(item, 3 * long_time)->count;
    static_cast<void>(personal_.call("flush " + std::to_string(++flushes_), 3 * long_time));
    return response;
  }
  [[nodiscard]] const service<std::string, stock>& personal() const { return personal_; }
  /// Returns when Redis has executed what this node has sent, because the call goes there, too.
  void flush() { static_cast<void>(ask("flush " + std::to_string(++flushes_))); }
  [[nodiscard]] bool shows(const std::string& sample) const {
    return node_.metrics_text().find("troupe_service_cache_" + sample + "\n") != std::string::npos;
  }
  [[nodiscard]] bool becomes_connected(bool is_connected) const {
    return eventually([&] {
      return shows(R"(connected{service="services/stock"} )" +
                   std::string(is_connected ? "1" : "0"));
    });
  }
  [[nodiscard]] const service<std::string, stock>& handle() const { return service_; }

  template <class Condition>
  static bool eventually(const Condition& condition) {
    const auto until = std::chrono::steady_clock::now() + long_time;
    while (!condition() && std::chrono::steady_clock::now() < until) std::this_thread::yield();
    return condition();
  }

  std::atomic<int> count = 0;

 private:
  static options settings_for(std::uint16_t port, duration timeout, const std::string& user) {
    options settings = quiet();
    settings.of<cache::redis_settings>().user = user;
    settings.cache.redis_port = port;
    settings.cache.redis_timeout = timeout;
    return settings;
  }

  node node_;
  service<std::string, stock> service_;
  service<std::string, stock> personal_;
  int flushes_ = 0;
};

class redis_tier : public testing::Test {
 protected:
  void SetUp() override {
    if (!real_redis::is_installed()) GTEST_SKIP() << "redis-server is absent";
    ASSERT_TRUE(first_.becomes_connected(true) && second_.becomes_connected(true));
    first_.count = 1;
    second_.count = 2;
  }

  real_redis server_;
  warehouse first_{server_.port(), cache_tier::redis};
  warehouse second_{server_.port(), cache_tier::hybrid};
};

TEST_F(redis_tier, nodes_share_responses_and_a_hybrid_cache_keeps_them_in_memory) {
  EXPECT_EQ(first_.ask("tea"), 1);
  first_.flush();
  EXPECT_EQ(second_.ask("tea"), 1);
  EXPECT_EQ(second_.ask("tea"), 1);
  EXPECT_TRUE(second_.shows(R"(responses_total{service="services/stock",source="redis"} 1)"));
  EXPECT_TRUE(second_.shows(R"(responses_total{service="services/stock",source="memory"} 1)"));
  EXPECT_TRUE(first_.shows(R"(entries{service="services/stock"} 0)"));
}

TEST_F(redis_tier, an_invalidation_holds_at_once_on_its_node_and_reaches_the_others) {
  for (const char* item : {"tea", "milk", "salt"}) static_cast<void>(first_.ask(item));
  first_.flush();
  first_.count = 3;
  EXPECT_EQ(first_.handle().invalidate("tea"), error{});
  EXPECT_EQ(first_.ask("tea"), 3);
  EXPECT_EQ(second_.ask("milk"), 1);
  EXPECT_EQ(second_.handle().invalidate_all(), error{});
  EXPECT_EQ(second_.ask("milk"), 2);
  EXPECT_TRUE(warehouse::eventually([&] { return first_.ask("salt") == 3; }));
}

TEST_F(redis_tier, nodes_share_a_response_only_for_its_caller_and_an_invalidation_reaches_all) {
  for (const warehouse* each : {&first_, &second_}) {
    ASSERT_TRUE(warehouse::eventually(
        [&] { return each->shows(R"(connected{service="services/orders"} 1)"); }));
  }
  EXPECT_EQ(first_.ask_as("ann", "tea"), 1);
  EXPECT_EQ(first_.ask_as("ann", "milk"), 1);
  EXPECT_EQ(second_.ask_as("ann", "tea"), 1);
  EXPECT_EQ(second_.ask_as("ben", "tea"), 2);
  EXPECT_EQ(first_.ask_as("ben", "tea"), 2);
  first_.count = second_.count = 3;
  EXPECT_EQ(first_.personal().invalidate("tea"), error{});
  EXPECT_TRUE(warehouse::eventually([&] { return second_.ask_as("ann", "tea") == 3; }));
  EXPECT_EQ(second_.ask_as("ben", "tea"), 3);
  EXPECT_EQ(second_.ask_as("ann", "milk"), 1);
}

TEST_F(redis_tier, a_value_that_cannot_be_read_is_computed_again) {
  first_.count = -1;
  static_cast<void>(first_.ask("tea"));
  first_.flush();
  EXPECT_EQ(second_.ask("tea"), 2);
}

TEST_F(redis_tier, calls_succeed_while_redis_hangs_or_is_down_and_use_it_when_it_is_back) {
  const warehouse hasty(server_.port(), cache_tier::redis, 5ms);
  ASSERT_TRUE(hasty.becomes_connected(true));
  server_.stall();
  EXPECT_EQ(hasty.ask("tea"), 0);
  server_.end();
  ASSERT_TRUE(first_.becomes_connected(false));
  EXPECT_EQ(first_.ask("tea"), 1);
  server_.start();
  ASSERT_TRUE(first_.becomes_connected(true));
  static_cast<void>(first_.ask("tea"));
  first_.count = 3;
  EXPECT_EQ(first_.ask("tea"), 1);
}

TEST_F(redis_tier, an_invalidation_without_a_connection_is_repeated_when_there_is_one) {
  static_cast<void>(first_.ask("tea"));
  first_.flush();
  first_.count = 3;
  server_.stall();
  const warehouse cut_off(server_.port(), cache_tier::redis);
  EXPECT_EQ(cut_off.handle().invalidate("tea"), error{});
  server_.resume();
  EXPECT_TRUE(warehouse::eventually([&] { return first_.ask("tea") == 3; }));
}

TEST_F(redis_tier, a_node_that_stops_right_after_an_invalidation_waits_for_redis) {
  static_cast<void>(first_.ask("tea"));
  first_.flush();
  first_.count = 3;
  server_.stall();
  std::optional<warehouse> leaving(std::in_place, server_.port(), cache_tier::redis);
  EXPECT_EQ(leaving->handle().invalidate("tea"), error{});
  const service<std::string, stock> handle = leaving->handle();
  std::jthread stopper([&] { leaving.reset(); });
  EXPECT_TRUE(warehouse::eventually([&] {
    const result<stock> response = handle.call("milk", 1ms);
    return !response && response.error().code == errc::stopping;
  }));
  server_.resume();
  stopper.join();
  EXPECT_EQ(first_.ask("tea"), 3);
}

TEST_F(redis_tier, an_invalidation_that_a_demoted_primary_rejects_is_repeated_for_a_named_user) {
  const auto order = [&](const std::string& words) {
    const auto line =
        concat({"redis-cli -p ", std::to_string(server_.port()), " ", words, " >/dev/null"});
    ASSERT_EQ(std::system(line.c_str()), 0);
  };
  static_cast<void>(first_.ask("tea"));
  first_.flush();
  first_.count = 3;
  order("ACL SETUSER shop on nopass '~troupe:*' +@all");
  order("ACL SETUSER default -unlink");
  const warehouse named(server_.port(), cache_tier::redis, long_time, "shop");
  ASSERT_TRUE(named.becomes_connected(true));
  const auto [listener, silent_port] = test::listen_anywhere();
  order("REPLICAOF 127.0.0.1 " + std::to_string(silent_port));
  EXPECT_EQ(named.handle().invalidate("tea"), error{});
  EXPECT_TRUE(named.becomes_connected(false));
  EXPECT_EQ(first_.ask("tea"), 1);
  order("REPLICAOF NO ONE");
  EXPECT_TRUE(warehouse::eventually([&] { return first_.ask("tea") == 3; }));
  close(listener);
}

TEST(redis_tiers, a_node_without_the_module_says_what_it_needs) {
  node plain(quiet());
  try {
    plain.add_function("stock", [](const std::string&) { return stock{}; },
                       {.cache = {.time_to_live = 1h, .tier = cache_tier::redis}});
    ADD_FAILURE() << "the service was added";
  } catch (const std::invalid_argument& thrown) {
    EXPECT_TRUE(
        contains(thrown.what(), "Redis needs troupe::redis_module() of <troupe/redis.hpp>"));
  }
}

}  // namespace
}  // namespace troupe::test
