#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "runtime/store/shared_state.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/without_general_rules.hpp"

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
    if (order == "pause") co_await context.sleep(20ms);
    if (order == "throw") throw std::runtime_error("thrown");
    if (order == "refuse") co_return error{errc::internal, "refused"};
    last = request;
    if (order == "both") {
      const auto keys = cluster->service<word_message, word_message>("keys");
      const auto [quick, slow] = co_await when_all(keys.for_key("quick").call(word("fine")),
                                                   keys.for_key("slow").call(word("slow")));
      co_return quick ? slow : quick;
    }
    if (order == "mixed") {
      const auto keys = cluster->service<word_message, word_message>("keys");
      const auto [bad, good] = co_await when_all(keys.for_key("bad").call(word("refuse")),
                                                 keys.for_key("good").call(word("pause")));
      co_return bad ? good : bad;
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
    out.settings.cluster.message_limit_bytes = 1U << 20U;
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
  simulation world_{without_general_rules(with_few_calls())};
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

TEST_F(troubled_keys, many_that_await_a_failing_and_a_later_good_one_do_not_open_the_breaker) {
  start(1);
  for (int number = 0; number < 80; ++number) {
    const auto response = key(std::to_string(number)).call(word("mixed"), 1s);
    ASSERT_EQ(response ? "" : response.error().text, "refused") << number;
  }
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

class partitioned_caches : public troubled_keys {
 protected:
  service<word_message, word_message> cached(const std::string& node) {
    return cluster_->handle(node).service<word_message, word_message>("cached");
  }
  std::string read_all() {
    std::string words;
    for (const char* node : {"n1", "n2", "n3"})
      words += cached(node).call(word("a"), 1s)->value() + " ";
    return words;
  }
  /// One of three nodes is alone for this long. Meanwhile one of them invalidates the response.
  std::string read_after_partition(std::chrono::seconds length, duration invalidation_time,
                                   bool by_lone_node) {
    start(3);
    EXPECT_EQ(read_all(), "old old old ");
    source_ = "new";
    world_.inject("partition",
                  "how: alone, from: 1s, lasts: " + std::to_string(length.count()) + "s");
    world_.at(invalidation_time, [this, by_lone_node] {
      for (const char* node : {"n1", "n2", "n3"}) {
        if (cluster_->handle(node).view().partitioned != by_lone_node) continue;
        EXPECT_FALSE(cached(node).invalidate(word("a")));
        return;
      }
      ADD_FAILURE() << "there is no partition";
    });
    std::string words;
    world_.at(length + 15s, [this, &words] { words = read_all(); });
    EXPECT_TRUE(world_.run(length + 20s).passed());
    return words;
  }
};

TEST_F(partitioned_caches, an_invalidation_reaches_a_member_that_was_down) {
  EXPECT_EQ(read_after_partition(15s, 10s, false), "new new new ");
}

TEST_F(partitioned_caches, an_invalidation_of_the_minority_is_repeated_after_its_deadline) {
  EXPECT_EQ(read_after_partition(50s, 10s, true), "new new new ");
}

TEST_F(partitioned_caches, a_member_that_the_others_had_forgotten_empties_its_caches) {
  EXPECT_EQ(read_after_partition(660s, 650s, false), "new new new ");
}

/// Its state is all that it has been told.
struct listening_key {
  word_message heard = {};

  task<word_message> operator()(const word_message& request, call_context& context) {
    if (request.value() == "fail") co_return error{errc::unavailable, "down"};
    if (request.value() == "tell") {
      for (const char* letter : {"a", "b", "c"})
        this_key(context).send("keys", "listener", word(letter));
    }
    if (request.value() == "y") co_await context.sleep(10ms);
    if (request.value() == "z") co_await context.sleep(1s);
    heard.mutable_value()->append(request.value());
    co_return heard;
  }
  [[nodiscard]] word_message save() const { return heard; }
  void restore(const word_message& saved) { heard = saved; }
};

TEST_F(troubled_keys, a_send_outlasts_callers_that_have_all_slots_of_its_node) {
  cluster_.emplace(world_, 1, [](group&, cluster_handle& members) {
    members.add_keyed<listening_key>("keys", {.recovery = key_recovery::store});
  });
  wait(1s);
  int rejected = 0;
  for (int number = 0; number < 300; ++number) {
    key(std::to_string(number)).call(word("z"), 5s, [&](const result<word_message>& response) {
      rejected += response ? 0 : 1;
    });
  }
  wait(100ms);
  ASSERT_GT(rejected, 0);
  EXPECT_FALSE(key("listener").send(word("a")));
  wait(10s);
  EXPECT_EQ(key("listener").call(word(""), 1s)->value(), "a");
}

class a_key_with_a_long_queue : public troubled_keys {
 protected:
  /// Returns what it has heard of its calls, and of the outboxes that begin to send after `delay`.
  std::string heard_of(const std::string& letter, int calls, duration delay,
                       std::initializer_list<const char*> speakers) {
    cluster_.emplace(world_, 1, [](group&, cluster_handle& members) {
      members.add_keyed<listening_key>("keys", {.recovery = key_recovery::store, .max_outbox = 10});
    });
    wait(1s);
    for (int count = 0; count < calls; ++count)
      key("listener").call(word(letter), 1min, [](const result<word_message>&) {});
    wait(delay);
    for (const char* speaker : speakers) EXPECT_TRUE(key(speaker).call(word("tell"), 1s));
    wait(1min);
    return key("listener").call(word(""), 1s)->value();
  }
};

TEST_F(a_key_with_a_long_queue, lets_the_sends_of_an_outbox_take_turns_and_sheds_no_call_for_them) {
  EXPECT_EQ(heard_of("z", 30, 3500ms, {"ann"}), "zzzzzazbzc" + std::string(23, 'z'));
}

TEST_F(a_key_with_a_long_queue, sheds_no_call_for_a_send_that_has_too_many_others_before_it) {
  const std::string heard =
      heard_of("z", 30, 10500ms, {"ann", "bob", "cy", "di", "ed", "flo", "gus", "hal", "ida"});
  EXPECT_EQ(std::ranges::count(heard, 'z'), 30) << heard;
  EXPECT_EQ(heard.size(), 30U + 27U) << heard;
}

TEST_F(a_key_with_a_long_queue, of_short_calls_lets_two_outboxes_take_turns) {
  const std::string heard = heard_of("y", 80, 200ms, {"ann", "ann", "ann", "bob", "bob", "bob"});
  EXPECT_EQ(heard.size(), 80U + 18U);
  EXPECT_TRUE(heard.ends_with(std::string(10, 'y'))) << heard;
}

TEST_F(troubled_keys, a_send_outlasts_the_backlog_of_its_link) {
  const auto counted = std::make_shared<int>(0);
  const auto install = [counted](group& node, cluster_handle& members) {
    if (members.view().self != "n2") return;
    for (int number = 0; number < 14; ++number) {
      node.add_function("reader" + std::to_string(number), [counted](const word_message&) {
        ++*counted;
        return word("");
      });
    }
  };
  cluster_.emplace(world_, 2, install);
  wait(1s);
  // The sends of a node may hold eight times the limit of a message, and a link four times.
  for (int number = 0; number < 14; ++number) {
    const auto reader =
        cluster_->service<word_message, word_message>("n1", "reader" + std::to_string(number));
    ASSERT_FALSE(reader.send(word(std::string(500'000, 'x'))));
  }
  wait(30s);
  EXPECT_EQ(*counted, 14);
}

class moving_keys : public troubled_keys {
 protected:
  static constexpr int key_count = 20;

  /// Each key has heard "0".
  void start_with(const service_options& options) {
    install_ = [options](group&, cluster_handle& members) {
      members.add_keyed<listening_key>("keys", {.service = options});
    };
    cluster_.emplace(world_, 1, install_);
    wait(1s);
    for (int number = 0; number < key_count; ++number)
      ASSERT_TRUE(key(std::to_string(number)).call(word("0"), 1s));
  }
  void start_with_open_breaker() {
    start_with({.breaker = {.open_time = 30s, .probes = 1}});
    wait(11s);
    for (int number = 0; number < 50; ++number)
      ASSERT_FALSE(key("bad" + std::to_string(number)).call(word("fail"), 1s));
    // It holds back the keys that have failed since it opened, while none succeeds.
    for (int number = 0; number < key_count; ++number)
      ASSERT_FALSE(key(std::to_string(number)).call(word("fail"), 1s));
    ASSERT_TRUE(contains(heard_by(0), "circuit breaker"));
  }
  void send_to_each(std::string_view letters) {
    for (int number = 0; number < key_count; ++number) {
      for (const char letter : letters) key(std::to_string(number)).send(word({letter}));
    }
  }
  std::string heard_by(int number) {
    const result<word_message> heard = key(std::to_string(number)).call(word(""), 100ms);
    return heard ? heard->value() : heard.error().text;
  }

  std::function<void(group&, cluster_handle&)> install_;
};

TEST_F(moving_keys, sends_behind_an_open_breaker_outlast_the_move) {
  start_with_open_breaker();
  send_to_each("abc");
  cluster_->add_node("n2", install_);
  wait(1min);
  for (int number = 0; number < key_count; ++number) EXPECT_EQ(heard_by(number), "0abc") << number;
}

TEST_F(moving_keys, sends_that_a_rate_limit_holds_up_for_long_outlast_the_move) {
  start_with({.rate_limit = {.total = 10, .total_burst = key_count}});
  send_to_each("abcdefghijkl");
  cluster_->add_node("n2", install_);
  wait(1min);
  for (int number = 0; number < key_count; ++number) {
    EXPECT_EQ(heard_by(number), "0abcdefghijkl") << number;
    wait(1s);
  }
}

TEST_F(moving_keys, sends_behind_a_rate_limit_outlast_the_move) {
  start_with({.rate_limit = {.total = 30}});
  send_to_each("abcde");
  cluster_->add_node("n2", install_);
  wait(1min);
  for (int number = 0; number < key_count; ++number)
    EXPECT_EQ(heard_by(number), "0abcde") << number;
}

// The first send passes the breaker, and after its success the key is no longer held back.
TEST_F(moving_keys, slow_sends_behind_an_open_breaker_outlast_the_move) {
  start_with_open_breaker();
  const std::string letters(25, 'z');
  send_to_each(letters);
  cluster_->add_node("n2", install_);
  wait(3s);
  for (int number = 0; number < key_count; ++number)
    heard_by(number);  // The cluster wants each key now.
  wait(10min);
  for (int number = 0; number < key_count; ++number)
    EXPECT_EQ(heard_by(number), "0" + letters) << number;
}

}  // namespace
}  // namespace troupe
