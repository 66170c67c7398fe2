#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "runtime/drivers/store/shared_state.hpp"
#include "tests/support/contains.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;
using word_message = google::protobuf::StringValue;

word_message word(const std::string& text) {
  word_message out;
  out.set_value(text);
  return out;
}

/// Its state is its last request. ">a>b" makes it await the key a with the request ">b".
struct obedient_key {
  cluster_handle* cluster = nullptr;
  word_message last = {};

  task<word_message> operator()(const word_message& request, call_context& context) {
    const std::string& order = request.value();
    co_await context.sleep(order == "slow" ? 1h : 20ms);
    if (order == "throw") throw std::runtime_error("thrown");
    last = request;
    if (order == "both") {
      const auto keys = cluster->service<word_message, word_message>("keys");
      const auto [quick, slow] = co_await when_all(keys.for_key("quick").call(word("fine")),
                                                   keys.for_key("slow").call(word("slow")));
      co_return quick ? slow : quick;
    }
    if (!order.starts_with('>')) co_return request;
    const auto next =
        cluster->service<word_message, word_message>("keys").for_key(order.substr(1, 1));
    co_return co_await next.call(word(order.substr(2)));
  }
  [[nodiscard]] word_message save() const { return last; }
  void restore(const word_message& saved) {
    if (saved.value() == "spoil") throw std::runtime_error("an old form of the state");
    last = saved;
  }
};

class troubled_keys : public testing::Test {
 protected:
  static simulation_options with_few_calls() {
    simulation_options out;
    out.settings.cluster.max_calls = 200;
    return out;
  }

  void start(std::size_t nodes) {
    cluster_.emplace(world_, nodes, [this](group& node, cluster_handle& members) {
      members.add_keyed<obedient_key>(
          "keys", {.recovery = key_recovery::store},
          [&members](const std::string&) { return obedient_key{&members}; });
      node.add_function("cached", [this](const word_message&) { return word(source_); },
                        {.cache = {.time_to_live = 1h}});
    });
    wait(1s);
  }
  service<word_message, word_message> key(const std::string& name) {
    return cluster_->service<word_message, word_message>("n1", "keys", name);
  }
  void wait(duration time) {
    cluster_->handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }
  void spoil(const std::string& name) {
    ASSERT_TRUE(key(name).call(word("spoil"), 1s));
    ASSERT_FALSE(key(name).call(word("throw"), 1s));
  }

  void expect_no_harm(const std::string& order, double rate, duration deadline) {
    world_.load(key("bad"), {.rate = rate, .deadline = deadline, .request = [order](rng&) {
                               return word(order);
                             }});
    const auto check = [this](const word_message&, const result<word_message>& response) {
      if (!response) world_.violate(response.error().text);
    };
    world_.load(key("good"),
                {.rate = 5, .request = [](rng&) { return word("fine"); }, .on_response = check});
    const simulation_report report = world_.run(5s);
    EXPECT_TRUE(report.passed()) << report;
    EXPECT_FALSE(report.errors.empty());
    EXPECT_EQ(report.restarts, 0U);
  }

  std::string source_ = "old";
  simulation world_{with_few_calls()};
  std::optional<cluster_simulation> cluster_;
};

TEST_F(troubled_keys, one_that_throws_harms_no_other) {
  start(1);
  expect_no_harm("throw", 30, 1s);
}

TEST_F(troubled_keys, one_that_is_slow_harms_no_other) {
  start(1);
  expect_no_harm("slow", 30, 30ms);
}

TEST_F(troubled_keys, one_that_is_hot_harms_no_other) {
  start(1);
  expect_no_harm("fine", 500, 5s);
}

TEST_F(troubled_keys, one_that_cannot_be_restored_harms_no_other) {
  start(1);
  spoil("bad");
  expect_no_harm("fine", 30, 1s);
}

TEST_F(troubled_keys, many_that_fail_open_the_breaker) {
  start(1);
  for (int number = 0; number < 20; ++number)
    ASSERT_FALSE(key(std::to_string(number)).call(word("throw"), 1s));
  EXPECT_TRUE(contains(key("good").call(word("fine"), 1s).error().text, "circuit breaker"));
}

TEST_F(troubled_keys, many_that_await_a_quick_and_a_slow_one_do_not_open_the_breaker) {
  start(1);
  for (int number = 0; number < 40; ++number) {
    const auto response = key(std::to_string(number)).call(word("both"), 200ms);
    ASSERT_FALSE(response || contains(response.error().text, "circuit breaker")) << number;
  }
  EXPECT_TRUE(key("good").call(word("fine"), 1s));
}

TEST_F(troubled_keys, many_that_pass_on_the_error_of_one_do_not_open_the_breaker) {
  start(1);
  for (int number = 0; number < 40; ++number)
    ASSERT_PRED2(contains, "crashed poisoned",
                 to_string(key(std::to_string(number)).call(word(">xthrow"), 1s).error().code));
  EXPECT_TRUE(key("good").call(word("fine"), 1s));
}

TEST_F(troubled_keys, an_operator_finds_the_worst_and_resets_it) {
  start(1);
  ASSERT_TRUE(key("a").call(word("fine"), 1s));
  spoil("b");
  ASSERT_FALSE(key("b").call(word("fine"), 1s));
  const auto worst = nlohmann::json::parse(world_.request("n1", {.path = "/v1/cluster/keys"})->body)
                         .at("keys")
                         .at(0);
  EXPECT_EQ(worst.at("key"), "b");
  EXPECT_EQ(worst.at("failures"), 2);
  const auto reset = [this](const std::string& name) {
    return world_
        .request("n1", {.method = "POST",
                        .path = "/v1/cluster/keys/reset",
                        .parameters = {{"service", name}, {"key", "b"}}})
        ->status;
  };
  EXPECT_EQ(reset("cached"), 400);
  EXPECT_EQ(reset("keys"), 200);
  EXPECT_TRUE(key("b").call(word("fine"), 1s));
}

TEST_F(troubled_keys, a_call_that_comes_back_to_its_key_names_the_circle) {
  start(3);
  EXPECT_TRUE(key("a").call(word(">b>c>d"), 1s));
  EXPECT_TRUE(contains(key("a").call(word(">a"), 1s).error().text, ": keys 'a' -> keys 'a';"));
  EXPECT_FALSE(contains(error_response(key("a").call(word(">a"), 1s).error()).body, "'a'"));
  EXPECT_TRUE(contains(key("a").call(word(">b>c>a"), 1s).error().text,
                       ": keys 'a' -> keys 'b' -> keys 'c' -> keys 'a';"));
}

TEST_F(troubled_keys, two_requests_that_cross_are_a_circle_and_two_that_meet_are_none) {
  start(3);
  std::string errors;
  const auto keep = [&](const result<word_message>& response) {
    errors += response ? "" : response.error().text;
  };
  key("a").call(word(">c"), 1h, keep);
  key("b").call(word(">c"), 1h, keep);
  wait(1s);
  EXPECT_EQ(errors, "");
  key("a").call(word(">b"), 1h, keep);
  key("b").call(word(">a"), 1h, keep);
  wait(1s);
  EXPECT_TRUE(contains(errors, "these keys wait for each other"));
}

using durable_keys = troubled_keys;

TEST_F(durable_keys, with_64_callers_a_call_costs_at_most_an_eighth_of_a_commit) {
  start(1);
  int calls = 0;
  const auto call_each_key = [&] {
    for (int caller = 0; caller < 64; ++caller) {
      key(std::to_string(caller)).call(word("fine"), 1s, [&](const result<word_message>& response) {
        calls += response ? 1 : 0;
      });
    }
  };
  call_each_key();  // The first call also claims the key.
  wait(1s);
  calls = 0;
  int commits = 0;  // Each use of the database is one statement here.
  const auto shared = cluster_->handle("n1").store().implementation();
  shared->pool.observe([&commits](duration, duration) { ++commits; });
  world_.inject("store_stall", "delay: 5ms");
  for (int round = 1; round <= 5; ++round) world_.at(round * 200ms, call_each_key);
  EXPECT_TRUE(world_.run(2s).passed());
  shared->pool.observe({});
  RecordProperty("commits", commits);
  EXPECT_EQ(calls, 320);
  EXPECT_GE(commits, 5);
  EXPECT_LE(commits, calls / 8);
}

using cluster_caches = troubled_keys;

TEST_F(cluster_caches, an_invalidation_reaches_all_nodes) {
  start(2);
  const auto cached = [this](const std::string& node) {
    return cluster_->handle(node).service<word_message, word_message>("cached");
  };
  const auto read = [&] {
    return cached("n2").call(word("a"), 1s)->value() + " " +
           cached("n2").call(word("b"), 1s)->value();
  };
  ASSERT_EQ(read(), "old old");
  source_ = "new";
  EXPECT_FALSE(cached("n1").invalidate(word("a")));
  wait(100ms);
  EXPECT_EQ(read(), "new old");
  EXPECT_FALSE(cached("n1").invalidate_all());
  wait(100ms);
  EXPECT_EQ(read(), "new new");
  source_ = "last";
  for (int number = 0; number < 1000; ++number)
    cached("n1").invalidate(word(number < 999 ? "a" : "b"));
  wait(100ms);
  EXPECT_EQ(read(), "last last") << "also beyond cluster.max_calls";
}

/// Its state is all that it has been told.
struct listening_key {
  word_message heard = {};

  result<word_message> operator()(const word_message& request) {
    if (request.value() == "fail") return error{errc::unavailable, "down"};
    heard.mutable_value()->append(request.value());
    return heard;
  }
  [[nodiscard]] word_message save() const { return heard; }
  void restore(const word_message& saved) { heard = saved; }
};

TEST_F(troubled_keys, sends_behind_an_open_breaker_outlast_the_move_of_their_key) {
  const auto install = [](group&, cluster_handle& members) {
    members.add_keyed<listening_key>("keys",
                                     {.service = {.breaker = {.open_time = 20s, .probes = 1}}});
  };
  cluster_.emplace(world_, 1, install);
  wait(1s);
  for (int number = 0; number < 20; ++number)
    ASSERT_FALSE(key("bad" + std::to_string(number)).call(word("fail"), 1s));
  ASSERT_TRUE(contains(key("0").call(word(""), 1s).error().text, "circuit breaker"));
  for (int number = 0; number < 20; ++number) {
    for (const char* letter : {"a", "b", "c"}) key(std::to_string(number)).send(word(letter));
  }
  cluster_->add_node("n2", install);
  wait(1min);
  for (int number = 0; number < 20; ++number) {
    const result<word_message> heard = key(std::to_string(number)).call(word(""), 1s);
    EXPECT_EQ(heard ? heard->value() : heard.error().text, "abc") << number;
  }
}

}  // namespace
}  // namespace troupe
