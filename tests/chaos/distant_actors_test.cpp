// Keys in memory over links that are slow or fail, with their real mailboxes.

#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

namespace troupe::distant_actors {
namespace {

using namespace std::chrono_literals;
using number = google::protobuf::Int32Value;
using period = google::protobuf::UInt32Value;  // in milliseconds
using command = google::protobuf::StringValue;
using query = google::protobuf::BoolValue;

template <class Message, class Value>
Message with_value(const Value& value) {
  Message message;
  message.set_value(value);
  return message;
}

/// It takes only the next number, so its count shows that all before it came once and in order.
struct ladder {
  using requests = one_of<number, period, command, query>;

  result<success> operator()(const number& next) {
    if (next.value() != count + 1) return error{errc::bad_input, "out of order"};
    ++count;
    return success{};
  }
  void operator()(const period& next, call_context& context) {
    ++count;
    this_key(context).set_timer("tick", next.value() * 1ms, next);
  }
  task<success> operator()(const command& request, call_context& context) {
    if (request.value() == "erase") this_key(context).erase();
    if (request.value() == "short") co_await context.sleep(2ms);
    if (request.value() == "slow") co_await context.sleep(50ms);
    if (request.value() != "release") co_return success{};
    this_key(context).release();
    co_await context.sleep(5s);
    co_return error{errc::bad_input, "late"};
  }
  number operator()(const query& /*request*/) const { return save(); }
  [[nodiscard]] number save() const { return with_value<number>(count); }
  void restore(const number& saved) { count = saved.value(); }

  int count = 0;
};

class distant_keys : public testing::Test {
 protected:
  // Until all know the owners, a new key may belong to another node.
  void SetUp() override {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, 1s);
  }
  actor_ref<ladder> key(const std::string& name, const std::string& node = "n1") {
    return cluster_.keys_of<ladder>(node, "ladders").for_key(name);
  }
  std::string new_key_of(const std::string& node) {
    return cluster_.keys_of<ladder>(node, "ladders").new_key().key();
  }
  void count_at(duration time, const std::string& name, int& count,
                const std::string& node = "n1") {
    world_.at(time, [this, name, node, &count] {
      key(name, node).call(query(), 1s, [&count](const result<number>& response) {
        count = response ? response->value() : -1;
      });
    });
  }
  int lost(const std::string& node) {
    std::istringstream page(world_.request(node, {.path = "/metrics"})->body);
    int sum = 0;
    for (std::string line; std::getline(page, line);) {
      if (line.starts_with("troupe_lost_messages_total{"))
        sum += std::stoi(line.substr(line.rfind(' ')));
    }
    return sum;
  }
  /// `check` runs at the end, while the nodes are still up.
  void play(duration time, const std::function<void()>& check = [] {}) {
    world_.require("the checks have run", [&] {
      check();
      return true;
    });
    EXPECT_EQ(world_.run(time).violations, std::vector<std::string>());
  }

  simulation world_{simulation_options()};
  cluster_simulation cluster_{world_, 3, [](group& /*node*/, cluster_handle& members) {
                                members.add_keyed<ladder>("ladders");
                              }};
};

TEST_F(distant_keys, keep_up_with_sends_that_come_faster_than_the_round_trip) {
  world_.inject("latency", "target: '*/link/*', delay: 5ms, jitter: 0s");
  const std::string name = new_key_of("n2");
  for (int step = 1; step <= 2000; ++step)
    world_.at(1s + step * 500us, [&, step] { key(name).send(with_value<number>(step)); });
  int count = 0;
  count_at(2001ms, name, count);
  play(4s);
  EXPECT_EQ(count, 2000);
}

TEST_F(distant_keys, are_no_faster_than_a_service_that_one_member_runs) {
  struct line {
    void operator()(const number& next) const { count += next.value() == count + 1 ? 1 : 0; }
    int& count;
  };
  int count = 0;
  world_.node("n2").add_function("line", line{count});
  world_.inject("latency", "target: '*/link/*', delay: 5ms, jitter: 0s");
  world_.at(1s, [&] {
    const auto remote = cluster_.service<number, success>("n1", "line");
    for (int step = 1; step <= 2000; ++step) remote.send(with_value<number>(step));
  });
  world_.at(1100ms, [&] { EXPECT_EQ(count, 2000); });
  play(2s);
}

TEST_F(distant_keys, get_the_sends_and_calls_of_a_sender_in_their_order) {
  const std::string name = new_key_of("n2");
  int answered = 0;
  world_.at(1s, [&] {
    for (int step = 1; step <= 100; ++step) {
      if (step % 10 != 0) {
        key(name).send(with_value<number>(step));
      } else {
        key(name).call(with_value<number>(step), 1s,
                       [&](const result<success>& response) { answered += response ? 1 : 0; });
      }
    }
  });
  play(3s, [&] { EXPECT_EQ(lost("n1"), 0); });
  EXPECT_EQ(answered, 10);
}

TEST_F(distant_keys, keep_the_order_of_a_burst_of_calls_that_outgrows_the_mailbox) {
  const std::string name = new_key_of("n2");
  int answered = 0;
  for (int step = 1; step <= 1000; ++step) {
    world_.at(1s + step / 250 * 30ms, [&, step] {
      const auto count = [&](const result<success>& response) { answered += response ? 1 : 0; };
      if (step % 50 == 1) key(name).call(with_value<command>("slow"), 30s, count);
      key(name).call(with_value<number>(step), 30s, count);
    });
  }
  play(10s);
  EXPECT_EQ(answered, 1020);
}

TEST_F(distant_keys, lose_only_the_send_whose_minute_has_passed_behind_others) {
  const std::string name = new_key_of("n2");
  world_.at(1s, [&] {
    for (int sent = 0; sent < 1400; ++sent) key(name, "n2").send(with_value<command>("slow"));
  });
  world_.at(2s, [&] {
    key(name).send(query());
    for (int step = 1; step <= 10; ++step) key(name).send(with_value<number>(step));
  });
  int count = 0;
  count_at(80s, name, count);
  play(82s, [&] { EXPECT_EQ(lost("n1"), 1); });
  EXPECT_EQ(count, 10);
}

TEST_F(distant_keys, take_each_send_once_across_a_short_partition) {
  world_.inject("partition", "how: alone, from: 2s, lasts: 2s");
  std::map<std::string, int> counts;
  for (const char* sender : {"n1", "n2", "n3"}) {
    for (const char* owner : {"n1", "n2", "n3"}) {
      const std::string name = new_key_of(owner);
      for (int step = 1; step <= 100; ++step) {
        world_.at(1s + step * 40ms,
                  [this, name, sender, step] { key(name, sender).send(with_value<number>(step)); });
      }
      count_at(15s, name, counts[name]);
    }
  }
  play(17s, [&] { EXPECT_EQ(lost("n1") + lost("n2") + lost("n3"), 0); });
  for (const auto& [name, count] : counts) EXPECT_EQ(count, 100);
}

TEST_F(distant_keys, answer_other_nodes_between_the_slow_sends_of_one) {
  const std::string name = new_key_of("n2");
  world_.at(1s, [&] {
    for (int sent = 0; sent < 100; ++sent) key(name).send(with_value<command>("slow"));
  });
  int count = -1;
  count_at(2s, name, count, "n3");
  play(10s, [&] { EXPECT_EQ(lost("n1"), 0); });
  EXPECT_EQ(count, 0);
}

TEST_F(distant_keys, take_a_batch_in_turns_with_a_standing_queue_of_their_own_node) {
  const std::string name = new_key_of("n2");
  for (duration time = 1s; time < 4s; time += 2ms) {
    world_.at(time, [&, count = time == 1s ? 250 : 1] {
      for (int sent = 0; sent < count; ++sent) key(name, "n2").send(with_value<command>("short"));
    });
  }
  world_.at(2s, [&] {
    for (int step = 1; step <= 40; ++step) key(name).send(with_value<number>(step));
  });
  int count = 0;
  world_.at(4s, [&] {
    key(name, "n3").call(query(), 30s, [&](const result<number>& response) {
      count = response ? response->value() : -1;
    });
  });
  play(15s);
  EXPECT_EQ(count, 40);
}

TEST_F(distant_keys, get_the_calls_that_have_waited_for_a_move_in_their_order) {
  const std::string name = new_key_of("n2");
  int climbed = 0;
  world_.at(1s, [&] {
    key(name).send(with_value<command>("none"));
    for (int step = 1; step <= 30; ++step) {
      key(name).call(with_value<command>("slow"), 30s, [](const result<success>&) {});
      key(name).call(with_value<number>(step), 30s,
                     [&](const result<success>& response) { climbed += response ? 1 : 0; });
    }
  });
  world_.at(1200ms, [&] { cluster_.handle("n2").drain(); });
  play(6s);
  EXPECT_EQ(climbed, 30);
}

TEST_F(distant_keys, go_on_after_a_send_that_releases_and_count_its_failure_themselves) {
  const std::string name = new_key_of("n2");
  world_.at(1s, [&] {
    key(name).send(with_value<command>("release"));
    key(name).send(with_value<number>(1));
  });
  int count = 0;
  count_at(1100ms, name, count);
  play(8s, [&] { EXPECT_EQ(std::pair(lost("n1"), lost("n2")), std::pair(0, 1)); });
  EXPECT_EQ(count, 1);
}

TEST_F(distant_keys, leave_a_node_that_drains_ahead_of_the_calls_from_others) {
  const std::string name = new_key_of("n2");
  int answered = 0;
  world_.at(1s, [&] {
    key(name).send(with_value<number>(1));
    for (int call = 0; call < 200; ++call) {
      key(name).call(with_value<command>("slow"), 30s,
                     [&](const result<success>& response) { answered += response ? 1 : 0; });
    }
  });
  world_.at(2s, [&] { cluster_.handle("n2").drain(); });
  world_.at(4s, [&] { EXPECT_TRUE(cluster_.handle("n2").view().drained); });
  int count = 0;
  count_at(15s, name, count);
  play(17s);
  EXPECT_EQ(answered, 200);
  EXPECT_EQ(count, 1);
}

TEST_F(distant_keys, ring_short_timers_on_time) {
  std::map<std::string, int> counts;
  for (const char* owner : {"n1", "n2"}) {
    const std::string name = new_key_of(owner);
    world_.at(1s, [this, name] { key(name).send(with_value<period>(20U)); });
    count_at(3010ms, name, counts[name]);
  }
  play(4s);
  for (const auto& [name, count] : counts) EXPECT_NEAR(count, 100, 1);
}

TEST_F(distant_keys,
       outlast_a_pause_of_their_node_unless_a_local_message_has_reached_them_elsewhere) {
  std::vector<std::string> names(12);
  std::vector<int> counts(names.size());
  for (std::size_t index = 0; index < names.size(); ++index) {
    const std::string& name = names[index] = new_key_of("n2");
    world_.at(1s, [&] { key(name).send(with_value<number>(1)); });
    if (index % 2 == 1) world_.at(8s, [&] { key(name).send(with_value<command>("erase")); });
    count_at(15s, name, counts[index]);
  }
  world_.inject("pause", "target: 'n2/*', from: 2s, lasts: 8s");
  play(17s);
  for (std::size_t index = 0; index < names.size(); ++index)
    EXPECT_EQ(counts[index], index % 2 == 0 ? 1 : 0) << index;
}

}  // namespace
}  // namespace troupe::distant_actors
