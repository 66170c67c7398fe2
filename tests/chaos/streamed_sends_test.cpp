// Many sends between members, to entities in memory and in the store, under faults.

#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <map>
#include <ranges>
#include <sstream>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "runtime/store/shared_state.hpp"

namespace troupe::streamed_sends {
namespace {

using namespace std::chrono_literals;
using number = google::protobuf::Int32Value;
using text = google::protobuf::StringValue;
using query = google::protobuf::BoolValue;

number number_of(int value) {
  number message;
  message.set_value(value);
  return message;
}

text text_of(const std::string& value) {
  text message;
  message.set_value(value);
  return message;
}

/// It takes only the next number, so its count shows that all before it came once and in order.
struct ladder {
  using requests = one_of<number, text, query>;

  result<success> operator()(const number& next) {
    if (next.value() != count + 1) return error{errc::bad_input, "out of order"};
    ++count;
    return success{};
  }
  task<success> operator()(const text& request, call_context& context) {
    if (request.value() == "slow") co_await context.sleep(50s);
    co_return success{};
  }
  number operator()(const query& request) const {
    if (request.value()) seen.push_back(count);
    return save();
  }
  [[nodiscard]] number save() const { return number_of(count); }
  void restore(const number& saved) { count = saved.value(); }

  static inline std::vector<int> seen;  // by the queries with a value
  int count = 0;
};

query noted_query() {
  query message;
  message.set_value(true);
  return message;
}

class many_sends : public testing::Test {
 protected:
  void SetUp() override {
    ladder::seen.clear();
    cluster_.handle("n1").wait_until([](const cluster_view& /*view*/) { return false; }, 1s);
  }
  actor_ref<ladder> key(const std::string& service, const std::string& name) {
    return cluster_.keys_of<ladder>("n1", service).for_key(name);
  }
  std::string new_key_of(const std::string& node, const std::string& service = "memory") {
    return cluster_.keys_of<ladder>(node, service).new_key().key();
  }
  /// Ten bursts of ten, from 1 s to 5.5 s.
  void climb(const std::string& service, const std::string& name) {
    for (int burst = 0; burst < 10; ++burst) {
      world_.at(1s + (burst * 499ms), [this, service, name, burst] {
        for (int step = 1; step <= 10; ++step)
          key(service, name).send(number_of((10 * burst) + step));
      });
    }
  }
  void count_at(duration time, const std::string& service, const std::string& name) {
    int& count = counts_[service + "/" + name] = -2;
    world_.at(time, [this, service, name, &count] {
      key(service, name).call(query(), 10s, [&count](const result<number>& response) {
        count = response ? response->value() : -1;
      });
    });
  }
  void expect_counts(int expected) {
    for (const auto& [name, count] : counts_) EXPECT_EQ(count, expected) << name;
  }
  /// Returns the sends that n1 has counted as lost.
  int play(duration time) {
    int lost = 0;
    world_.require("the losses were read", [&] {
      std::istringstream page(world_.request("n1", {.path = "/metrics"})->body);
      lost = 0;
      for (std::string line; std::getline(page, line);) {
        if (line.starts_with("troupe_lost_messages_total{"))
          lost += std::stoi(line.substr(line.rfind(' ')));
      }
      return true;
    });
    EXPECT_EQ(world_.run(time).violations, std::vector<std::string>());
    return lost;
  }

  std::map<std::string, int> counts_;
  simulation world_{simulation_options()};
  cluster_simulation cluster_{
      world_, 3, [](group& /*node*/, cluster_handle& members) {
        members.add_keyed<ladder>("memory");
        members.add_keyed<ladder>("narrow", {.max_messages = 4});
        members.add_keyed<ladder>("stored", {.recovery = key_recovery::store});
        members.add_keyed<ladder>("piped",
                                  {.recovery = key_recovery::store, .pipelined_commits = true});
      }};
};

TEST_F(many_sends, pass_one_entity_that_is_slow_and_has_used_up_its_credit) {
  const std::string slow = new_key_of("n2");
  world_.at(1s, [&] {
    key("memory", slow).send(text_of("slow"));
    for (int step = 1; step <= 3000; ++step) key("memory", slow).send(number_of(step));
  });
  for (int index = 0; index < 1000; ++index) {
    const std::string name = new_key_of("n2");
    world_.at(2s, [this, name] { key("memory", name).send(number_of(1)); });
    count_at(2100ms + (index * 100us), "memory", name);
  }
  world_.at(2300ms, [&] { EXPECT_EQ(std::ranges::count(counts_ | std::views::values, 1), 1000); });
  count_at(55s, "memory", slow);
  EXPECT_EQ(play(56s), 0);
  EXPECT_EQ(counts_.at("memory/" + slow), 3000);
}

TEST_F(many_sends, keep_their_order_where_a_full_mailbox_returns_some) {
  for (const char* owner : {"n2", "n3"}) {
    const std::string name = new_key_of(owner, "narrow");
    climb("narrow", name);
    count_at(7s, "narrow", name);
  }
  EXPECT_EQ(play(8s), 0);
  expect_counts(100);
}

TEST_F(many_sends, keep_their_order_beside_large_ones) {
  const std::string name = new_key_of("n2");
  world_.at(1s, [&] {
    for (int step = 1; step <= 20; ++step) {
      key("memory", name).send(text_of(std::string(static_cast<std::size_t>(step) * 20'000, 'x')));
      key("memory", name).send(number_of(step));
    }
  });
  count_at(1001ms, "memory", name);
  EXPECT_EQ(play(5s), 0);
  expect_counts(20);
}

TEST_F(many_sends, are_lost_with_their_receiver_only_within_its_credit) {
  const std::string name = new_key_of("n2");
  world_.inject("node_crash", "target: 'n2/*', from: 2s, down: 1m");
  world_.at(1s, [&] {
    key("memory", name).send(text_of("slow"));
    for (int sent = 0; sent < 1023; ++sent) key("memory", name).send(query());
    for (int step = 1; step <= 10; ++step) key("memory", name).send(number_of(step));
  });
  count_at(15s, "memory", name);
  EXPECT_EQ(play(17s), 1024);
  expect_counts(10);
}

TEST_F(many_sends, do_not_run_on_a_node_that_wakes_after_it_was_declared_down) {
  const std::string name = new_key_of("n2");
  world_.inject("pause", "target: 'n2/*', from: 2s, lasts: 10s");
  world_.at(1s, [&] { key("memory", name).send(number_of(1)); });
  world_.at(2001ms, [&] { key("memory", name).send(noted_query()); });
  EXPECT_EQ(play(20s), 1);
  EXPECT_EQ(ladder::seen, std::vector<int>());
}

TEST_F(many_sends, that_only_read_a_stored_entity_run_once_although_their_reply_is_lost) {
  world_.inject("latency", "target: '*/link/*', delay: 5ms, jitter: 0s");
  world_.inject("loss", "target: '*/link/*', share: 100%, from: 2s, lasts: 3500ms");
  for (int index = 0; index < 10; ++index) {
    const std::string name = new_key_of("n2", "stored");
    world_.at(1s, [this, name] { key("stored", name).send(number_of(1)); });
    world_.at(2s - (index * 4ms), [this, name] {
      key("stored", name).send(number_of(2));
      key("stored", name).send(noted_query());
      key("stored", name).send(number_of(3));
    });
    count_at(25s, "stored", name);
  }
  EXPECT_EQ(play(30s), 0);
  EXPECT_EQ(ladder::seen, std::vector(10, 2));
  expect_counts(3);
}

TEST(a_send_that_only_reads_a_stored_entity, keeps_its_effect_although_the_store_is_away) {
  struct relay {
    using requests = one_of<number, query>;
    void operator()(const number& next) { count = next; }
    void operator()(const query& /*request*/) const { std::ignore = target.send(noted_query()); }
    [[nodiscard]] number save() const { return count; }
    void restore(const number& saved) { count = saved; }
    actor_ref<ladder> target;
    number count = {};
  };
  ladder::seen.clear();
  simulation world{simulation_options()};
  const auto start = [](group& /*node*/, cluster_handle& members) {
    const actor_ref<ladder> target = members.add_keyed<ladder>("memory").for_key("a");
    members.add_keyed<relay>("relays", {.recovery = key_recovery::store},
                             [target](const std::string& /*key*/) { return relay{target}; });
  };
  cluster_simulation cluster{world, 1, start};
  world.inject("store_stall", "from: 2s, lasts: 8s");
  const auto entity = cluster.keys_of<relay>("n1", "relays").for_key("a");
  world.at(1s, [&] { entity.send(number_of(1)); });
  world.at(2001ms, [&] { entity.send(query()); });
  EXPECT_EQ(world.run(30s).violations, std::vector<std::string>());
  EXPECT_EQ(ladder::seen.size(), 1U);
}

// The nodes send while they join, so no entity has an owner yet.
TEST(a_send_that_has_waited_for_its_receiver, outlasts_the_end_of_its_link) {
  simulation world{simulation_options()};
  int sent = 0;
  const auto start = [&sent](group& /*node*/, cluster_handle& members) {
    const auto keys = members.add_keyed<ladder>("memory");
    for (int index = 0; index < 6; ++index)
      EXPECT_FALSE(keys.for_key(std::to_string(++sent)).send(text_of("slow")));
  };
  const cluster_simulation cluster{world, 3, start};
  world.inject("loss", "target: '*/link/*', share: 100%, from: 10s, lasts: 3500ms");
  world.require("no send is lost", [&] {
    return std::ranges::none_of(std::array{"n1", "n2", "n3"}, [&](const char* node) {
      return world.request(node, {.path = "/metrics"})
          ->body.contains("troupe_lost_messages_total{");
    });
  });
  EXPECT_EQ(world.run(60s).violations, std::vector<std::string>());
  EXPECT_EQ(sent, 18);
}

TEST_F(many_sends, and_calls_share_the_commits_of_a_stored_entity_on_a_quick_disk) {
  int requests = 0;
  for (const char* node : {"n1", "n2", "n3"}) {
    cluster_.handle(node).store().implementation()->pool.observe(
        [&requests](duration /*wait*/, duration /*use*/) { ++requests; });
  }
  world_.inject("store_stall", "delay: 400us");
  constexpr int messages = 640;
  int before = 0;
  world_.at(1s, [&] { key("piped", "a").send(query()); });
  world_.at(2s, [&] {
    before = requests;
    for (int step = 1; step <= messages; ++step) key("piped", "a").send(number_of(step));
    key("piped", "a").call(query(), 10s, [&](const result<number>& response) {
      EXPECT_EQ(response ? response->value() : -1, messages);
      EXPECT_LE(requests - std::exchange(before, -1), messages / 10);
    });
  });
  EXPECT_EQ(play(4s), 0);
  EXPECT_EQ(before, -1);
  for (const char* node : {"n1", "n2", "n3"})
    cluster_.handle(node).store().implementation()->pool.observe({});
}

struct fault_case {
  const char* name;
  const char* kind;
  const char* parameters;
  bool keeps_memory;
};

class many_sends_under_a_fault : public many_sends,
                                 public testing::WithParamInterface<fault_case> {};

TEST_P(many_sends_under_a_fault, take_effect_once_and_in_their_order) {
  world_.inject("latency", "target: '*/link/*', delay: 5ms, jitter: 0s");
  world_.inject(GetParam().kind, GetParam().parameters);
  for (const char* service : {"memory", "stored", "piped"}) {
    if (service == std::string("memory") && !GetParam().keeps_memory) continue;
    for (const char* name : {"a", "b", "c", "d", "e", "f", "g", "h"}) {
      climb(service, name);
      count_at(30s, service, name);
    }
  }
  EXPECT_EQ(play(35s), 0);
  expect_counts(100);
}

INSTANTIATE_TEST_SUITE_P(
    each, many_sends_under_a_fault,
    testing::Values(
        fault_case{"broken_link", "loss",
                   "target: 'n1/link/to-n2', share: 100%, from: 2s, lasts: 1m", true},
        fault_case{"ended_links", "loss",
                   "target: '*/link/*', share: 100%, from: 2s, lasts: 3500ms", true},
        fault_case{"stop", "node_crash", "how: stop, target: 'n2/*', from: 2s, down: 2s", true},
        fault_case{"pause", "pause", "target: 'n2/*', from: 2s, lasts: 2s", true},
        fault_case{"kill", "node_crash", "target: 'n2/*', from: 2006ms, down: 1s", false},
        fault_case{"store_down", "store_stall", "from: 2006ms, lasts: 15s", true},
        fault_case{"store_cut", "store_stall", "target: 'n3/*', from: 2006ms, lasts: 15s", true}),
    [](const testing::TestParamInfo<fault_case>& tested) { return tested.param.name; });

}  // namespace
}  // namespace troupe::streamed_sends
