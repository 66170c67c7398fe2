// What real links do without the cluster's actor, and when they leave a message to it.

#include <troupe/cluster.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <future>
#include <latch>
#include <list>
#include <thread>

#include "runtime/cluster/cluster_module.hpp"
#include "runtime/node/node_core.hpp"

namespace troupe::links {
namespace {

using namespace std::chrono_literals;
using number = google::protobuf::Int32Value;
using steps = cluster_service<number, number>;

constexpr duration patience = 60s;  // It only keeps a failing test from hanging.

number number_of(int value) {
  number message;
  message.set_value(value);
  return message;
}

int ask(const service<number, number>& target, int value) {
  const result<number> response = target.call(number_of(value), patience);
  return response ? response->value() : -1;
}

/// It takes only the next number, and responds with its count. So that shows that all came once and in order.
struct ladder {
  number operator()(const number& next) {
    if (next.value() == count.value() + 1) {
      count = next;
      if (climbed != nullptr) climbed->count_down();
    }
    return count;
  }
  [[nodiscard]] number save() const { return count; }
  void restore(const number& saved) { count = saved; }

  std::latch* climbed = nullptr;
  number count = {};
};

/// The cluster's actor of the node does nothing for as long as it exists.
class held_actor {
 public:
  explicit held_actor(cluster_node& node) {
    const auto is_held = std::make_shared<std::latch>(1);
    detail::core_of(node).find_module<cluster::cluster_module>().hub()->post(
        {[is_held, release = release_.get_future().share()](cluster::cluster_state& /*state*/) {
          is_held->count_down();
          release.wait();
        }});
    is_held->wait();
  }

 private:
  std::promise<void> release_;
};

class linked_nodes : public testing::Test {
 protected:
  cluster_node& start(const std::string& name, const std::function<void(options&)>& change = {}) {
    options settings;
    settings.node.name = name;
    settings.log.level = "error";
    settings.cluster.listen = "127.0.0.1:0";
    if (!nodes_.empty()) settings.cluster.join = nodes_.back().view().address;
    if (change) change(settings);
    return nodes_.emplace_front(settings);
  }
  static steps handle_of(cluster_node& node, const std::string& name, long providers = 1) {
    const auto provides = [&](const cluster_member& shown) {
      return shown.state == member_state::up && std::ranges::count(shown.services, name) > 0;
    };
    EXPECT_TRUE(node.wait_until(
        [&](const cluster_view& view) {
          return std::ranges::count_if(view.members, provides) == providers;
        },
        patience));
    return node.service<number, number>(name);
  }

  std::list<cluster_node> nodes_;
};

// A heartbeat that waits for the actor holds up the frames behind it, so it takes an attempt between two.
TEST_F(linked_nodes, carry_calls_and_sends_while_both_actors_are_held) {
  const auto slow_beat = [](options& settings) { settings.cluster.heartbeat_interval = 2s; };
  cluster_node& server = start("server", slow_beat);
  cluster_node& client = start("client", slow_beat);
  std::atomic<int> sends = 0;
  server.add_keyed<ladder>("ladders");
  server.add_function("counter", [&](const number& /*request*/) { return number_of(++sends); });
  const service<number, number> key = handle_of(client, "ladders").for_key("a");
  const steps counter = handle_of(client, "counter");
  ASSERT_EQ(ask(key, 0), 0);
  bool has_passed = false;
  for (int attempt = 0; attempt < 100 && !has_passed; ++attempt) {
    const int earlier = ask(counter, 0);
    const held_actor receiver(server);
    const held_actor sender(client);
    EXPECT_FALSE(counter.send({}));
    has_passed = true;
    for (int call = 0; has_passed && (call < 3 || sends == earlier); ++call)
      has_passed = call < 10'000 && key.call({}, 500ms);
  }
  EXPECT_TRUE(has_passed);
}

// So it is for a process that wakes up from a pause.
TEST_F(linked_nodes, admit_no_local_call_after_their_tenure_although_the_actor_is_held) {
  const auto fast_beat = [](options& settings) { settings.cluster.heartbeat_interval = 100ms; };
  start("oldest", fast_beat);
  cluster_node& server = start("server", fast_beat);
  server.add_keyed<ladder>("ladders");
  const service<number, number> key = handle_of(server, "ladders").for_key("a");
  ASSERT_EQ(ask(key, 1), 1);
  const held_actor held(server);
  const auto end = std::chrono::steady_clock::now() + patience;
  while (key.call({}, 500ms)) ASSERT_LT(std::chrono::steady_clock::now(), end);
}

TEST_F(linked_nodes, on_several_threads_keep_the_order_of_each_key_while_a_node_joins) {
  const auto many_threads = [](options& settings) { settings.node.scheduler_threads = 12; };
  constexpr int keys = 20;
  constexpr int last_step = 200;
  for (const char* name : {"a", "b"}) start(name, many_threads).add_keyed<ladder>("ladders");
  const steps ladders = handle_of(start("client", many_threads), "ladders", 2);
  const auto climb = [&](const std::string& prefix) {
    for (int step = 1; step <= last_step; ++step) {
      for (int index = 0; index < keys; ++index) {
        const service<number, number> key = ladders.for_key(prefix + std::to_string(index));
        if ((step + index) % 20 != 0 && step < last_step) {
          EXPECT_FALSE(key.send(number_of(step)));
        } else {
          ASSERT_EQ(ask(key, step), step) << prefix << index;
        }
      }
    }
  };
  const std::jthread first_climber(climb, "x");
  const std::jthread second_climber(climb, "y");
  start("c", many_threads).add_keyed<ladder>("ladders");
}

TEST_F(linked_nodes, on_several_threads_keep_the_order_of_the_sends_to_a_service) {
  const auto many_threads = [](options& settings) { settings.node.scheduler_threads = 12; };
  constexpr int last_step = 20'000;
  std::atomic<int> count = 0;
  start("server", many_threads).add_function("ladder", [&](const number& next) {
    if (next.value() == count + 1) ++count;
    return number_of(count);
  });
  const steps remote = handle_of(start("client", many_threads), "ladder");
  for (int step = 1; step <= last_step; ++step) {
    EXPECT_FALSE(remote.send(number_of(step)));
    if (step % 4 == 0) std::this_thread::yield();  // So they take many frames.
  }
  EXPECT_EQ(ask(remote, 0), last_step);
}

TEST_F(linked_nodes, have_one_limit_for_sends_and_calls_wherever_their_entity_is) {
  using bytes = google::protobuf::BytesValue;
  struct counter {
    number operator()(const bytes& /*request*/) { return count = number_of(count.value() + 1); }
    [[nodiscard]] number save() const { return count; }
    void restore(const number& saved) { count = saved; }
    number count = {};
  };
  constexpr std::uint32_t limit = 1U << 20U;
  const auto small_limit = [](options& settings) { settings.cluster.message_limit_bytes = limit; };
  const auto local = start("server", small_limit).add_keyed<counter>("counters");
  cluster_node& client = start("client", small_limit);
  std::ignore = handle_of(client, "counters");
  bytes largest;
  largest.mutable_value()->resize(limit - 4);
  ASSERT_EQ(largest.ByteSizeLong(), limit);
  bytes above = largest;
  above.mutable_value()->push_back('x');
  for (const auto& entity :
       {local.for_key("a"), client.service<bytes, number>("counters").for_key("b")}) {
    for (int call = 0; call < 3; ++call) ASSERT_TRUE(entity.call(bytes(), patience));
    EXPECT_EQ(entity.send(above).code, errc::too_large);
    const result<number> refused = entity.call(above, patience);
    EXPECT_EQ(refused ? errc::none : refused.error().code, errc::too_large);
    EXPECT_FALSE(entity.send(largest));
    const result<number> count = entity.call(largest, patience);
    EXPECT_EQ(count ? count->value() : -1, 5);
  }
}

TEST_F(linked_nodes, take_sends_for_more_keys_than_may_be_under_way) {
  constexpr int keys = 300;
  constexpr int last_step = 5;
  const auto climbed = std::make_shared<std::latch>(keys * last_step);
  start("server").add_keyed<ladder>(
      "ladders", {}, [climbed](const std::string& /*key*/) { return ladder{climbed.get()}; });
  const steps ladders = handle_of(
      start("client", [](options& settings) { settings.cluster.max_calls = 16; }), "ladders");
  for (int step = 1; step <= last_step; ++step) {
    for (int index = 0; index < keys; ++index)
      EXPECT_FALSE(ladders.for_key(std::to_string(index)).send(number_of(step)));
  }
  EXPECT_EQ(ask(ladders.for_key(std::to_string(keys - 1)), 0), last_step);
  climbed->wait();
}

TEST_F(linked_nodes, bring_sends_to_many_keys_of_two_services_past_one_that_is_slow) {
  constexpr int keys = 600;
  constexpr int last_step = 3;
  const auto climbed = std::make_shared<std::latch>(2 * keys * last_step);
  const auto make = [climbed](const std::string& /*key*/) { return ladder{climbed.get()}; };
  cluster_node& server =
      start("server", [](options& settings) { settings.node.scheduler_threads = 2; });
  server.add_keyed<ladder>("left", {}, make);
  server.add_keyed<ladder>("right", {}, make);
  server.add_function("slow",
                      [climbed](const number& request) { return climbed->wait(), request; });
  cluster_node& client = start("client");
  const std::array services{handle_of(client, "left"), handle_of(client, "right")};
  EXPECT_FALSE(handle_of(client, "slow").send({}));
  for (int step = 1; step <= last_step; ++step) {
    for (int index = 0; index < 2 * keys; ++index) {
      const steps& chosen = services.at(static_cast<std::size_t>(index / 3 % 2));
      EXPECT_FALSE(chosen.for_key(std::to_string(index)).send(number_of(step)));
    }
  }
  climbed->wait();
  EXPECT_EQ(ask(services[0].for_key("0"), 0), last_step);
}

TEST_F(linked_nodes, run_each_send_to_many_keys_once_although_their_link_ends_again_and_again) {
  struct adder : ladder {
    number operator()(const number& next) {
      count.set_value(next.value() == 0 ? count.value() : (10 * count.value()) + next.value());
      return count;
    }
  };
  constexpr int keys = 200;
  const auto slow_beat = [](options& settings) { settings.cluster.heartbeat_interval = 2s; };
  start("server", slow_beat).add_keyed<adder>("adders");
  cluster_node& client = start("client", slow_beat);
  const steps adders = handle_of(client, "adders");
  for (int step = 1; step <= 4; ++step) {
    for (int index = 0; index < keys; ++index) {
      EXPECT_FALSE(adders.for_key(std::to_string(index)).send(number_of(step)));
      if (index != keys / 2) continue;
      detail::core_of(client).find_module<cluster::cluster_module>().hub()->post(
          {[](cluster::cluster_state& state) { state.links().disconnect("server"); }});
    }
    ASSERT_GT(ask(adders.for_key(std::to_string(keys - 1)), 0), 0);
  }
  for (int index = 0; index < keys; ++index)
    ASSERT_EQ(ask(adders.for_key(std::to_string(index)), 0), 1234) << index;
}

TEST_F(linked_nodes, go_on_with_quick_sends_to_a_key_whose_handler_has_released_it) {
  struct releaser : ladder {
    number operator()(const number& next, call_context& context) {
      if (next.value() >= 0) return ladder::operator()(next);
      this_key(context).release();
      climbed->wait();
      return count;
    }
  };
  constexpr int last_step = 4000;
  const auto climbed = std::make_shared<std::latch>(last_step);
  start("server", [](options& settings) { settings.node.scheduler_threads = 4; })
      .add_keyed<releaser>(
          "ladders", {.service = {.workers = 4}},
          [climbed](const std::string& /*key*/) { return releaser{{climbed.get()}}; });
  const service<number, number> key = handle_of(start("client"), "ladders").for_key("a");
  for (int step = 1; step <= last_step; ++step) {
    if (step == last_step - 100) EXPECT_FALSE(key.send(number_of(-1)));
    EXPECT_FALSE(key.send(number_of(step)));
  }
  EXPECT_EQ(ask(key, 0), last_step);
}

TEST_F(linked_nodes, let_no_call_overtake_the_invalidation_before_it) {
  std::atomic<int> runs = 0;
  service_options cached;
  cached.cache.time_to_live = 1h;
  start("server").add_function(
      "prices", [&](const number& /*request*/) { return number_of(++runs); }, cached);
  cluster_node& client = start("client");
  const steps prices = handle_of(client, "prices");
  ASSERT_EQ(ask(prices, 0), 1);
  ASSERT_EQ(ask(prices, 0), 1);
  const held_actor held(client);
  EXPECT_FALSE(prices.invalidate(number_of(0)));
  EXPECT_EQ(prices.call(number_of(0), 200ms).error().code, errc::deadline_exceeded);
}

}  // namespace
}  // namespace troupe::links
