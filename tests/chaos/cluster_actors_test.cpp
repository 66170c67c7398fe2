// Sends, own handles and several messages, across nodes.

#include <troupe/cluster_simulation.hpp>
#include <troupe/topic.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include "tests/support/contains.hpp"

namespace troupe::cluster_actors {
namespace {

using namespace std::chrono_literals;
using number = google::protobuf::Int32Value;
using command = google::protobuf::StringValue;
using query = google::protobuf::BoolValue;

template <class Message, class Value>
Message with_value(const Value& value) {
  Message message;
  message.set_value(value);
  return message;
}
number step(int value) { return with_value<number>(value); }
command order(const std::string& text) { return with_value<command>(text); }

/// It takes only the next number, so its count shows that all before it came in order.
struct ladder {
  using requests = one_of<number, command, query>;

  task<success> operator()(const number& next, call_context& context) {
    co_await context.sleep(5ms);
    if (next.value() != count + 1) co_return error{errc::bad_input, "out of order"};
    ++count;
    co_return success{};
  }
  number operator()(const query& /*request*/) const { return step(count); }
  /// ">a>b" makes it await the key a with the request ">b".
  task<success> operator()(const command& request, call_context& context) {
    const std::string& text = request.value();
    if (text.starts_with('>')) {
      const actor_ref<ladder> next = this_service<ladder>(context).for_key(text.substr(1, 1));
      co_return co_await next.call(order(text.substr(2)));
    }
    if (text == "release") {
      this_key(context).release();
      co_await context.sleep(5s);
      co_return error{errc::bad_input, "late"};
    }
    if (text == "self") this_actor<ladder>(context).send(step(count + 1));
    if (text == "timer") this_key(context).set_timer("next", 1s, step(count + 1));
    if (text == "outbox") this_key(context).send("memory", "a", step(1));
    if (text == "erase") this_key(context).erase();
    if (text != "child") co_return success{};
    const actor_ref<ladder> child = this_service<ladder>(context).new_key();
    EXPECT_FALSE(child.watch(this_actor<ladder>(context), step(count + 1)));
    child.send(order("erase"));
    co_return success{};
  }

  [[nodiscard]] number save() const {
    ++saves;
    return step(count);
  }
  void restore(const number& saved) { count = saved.value(); }

  static inline int saves = 0;
  int count = 0;
};

/// A later release, with its messages in another order.
struct newer_ladder {
  using requests = one_of<google::protobuf::FloatValue, query>;
  void operator()(const google::protobuf::FloatValue& /*request*/) {}
  number operator()(const query& /*request*/) const { return {}; }
};

/// It counts the periods of a timer, and its hooks.
struct metronome {
  using requests = one_of<number, command, query>;

  task<void> operator()(const actor_start& start, call_context& context) {
    if (start.reason != start_reason::created) co_return;
    ++starts;
    timers_of<metronome>(context).repeat_timer("beat", 1s, step(1));
  }
  void operator()(const actor_end& /*end*/, call_context& /*context*/) const { ++ends; }
  void operator()(const number& /*beat*/) { ++count; }
  void operator()(const command& request, call_context& context) const {
    if (request.value() == "throw") throw std::runtime_error("broken");
    if (request.value() == "lookup")
      keys_of<ladder>(context, "memory").for_key("found").send(step(1));
    if (request.value() == "erase") this_key(context).erase();
  }
  number operator()(const query& /*request*/) const { return step(count); }
  [[nodiscard]] number save() const { return step(count); }
  void restore(const number& saved) { count = saved.value(); }

  static inline int starts = 0;
  static inline int ends = 0;
  int count = 0;
};

class actors_in_a_cluster : public testing::Test {
 protected:
  void start(std::size_t nodes, const keyed_options& options = {}) {
    cluster_.emplace(world_, nodes, [options](group& /*node*/, cluster_handle& members) {
      members.add_keyed<ladder>("memory", options);
      members.add_keyed<ladder>("stored", {.recovery = key_recovery::store, .max_outbox = 9});
      members.add_keyed<metronome>("beats");
      members.add_keyed<metronome>("stored_beats", {.recovery = key_recovery::store});
    });
    wait(2s);
  }
  cluster_handle& first() { return cluster_->handle("n1"); }
  void wait(duration time) {
    first().wait_until([](const cluster_view&) { return false; }, time);
  }
  actor_ref<ladder> key(const std::string& name, const std::string& service = "memory") {
    return first().keys_of<ladder>(service).for_key(name);
  }
  std::vector<actor_ref<ladder>> some_keys(const std::vector<std::string>& services = {"memory",
                                                                                       "stored"}) {
    std::vector<actor_ref<ladder>> keys;
    for (const std::string& service : services) {
      for (const char name : std::string("abcdefgh")) keys.push_back(key({name}, service));
    }
    return keys;
  }
  static void send_steps(const actor_ref<ladder>& actor, int from, int to) {
    for (int value = from; value <= to; ++value) EXPECT_FALSE(actor.send(step(value)));
  }
  static int count_of(const actor_ref<ladder>& actor, duration max_time = 20s) {
    const result<number> count = actor.call(query(), max_time);
    EXPECT_TRUE(count) << count.error().text;
    return count ? count->value() : -1;
  }
  int lost(const std::string& code, const std::string& service) {
    const std::string metrics = world_.request("n1", {.path = "/metrics"})->body;
    const std::string labels = "reason=\"" + code + "\",receiver=\"services/" + service + "\"}";
    const std::size_t offset = metrics.find(labels);
    return offset == std::string::npos ? 0 : std::stoi(metrics.substr(offset + labels.size()));
  }

  simulation world_{simulation_options()};
  std::optional<cluster_simulation> cluster_;
};

TEST_F(actors_in_a_cluster, run_each_hook_once_and_keep_a_repeating_timer_when_they_move) {
  start(2);
  metronome::starts = metronome::ends = 0;
  std::vector<actor_ref<metronome>> keys;
  for (const char* service : {"beats", "stored_beats"}) {
    for (const char name : std::string("abcdef"))
      keys.push_back(first().keys_of<metronome>(service).for_key({name}));
  }
  for (const auto& each : keys) EXPECT_TRUE(each.call(query(), 5s));
  EXPECT_FALSE(keys.front().call(order("throw"), 5s));
  EXPECT_FALSE(keys.back().call(order("throw"), 5s));
  wait(5s);
  cluster_->handle("n2").drain();
  wait(15s);
  for (const auto& each : keys) {
    const result<number> beats = each.call(query(), 5s);
    EXPECT_NEAR(beats ? beats->value() : 0, 20, 1) << each.key();
    EXPECT_TRUE(each.call(order("erase"), 5s));
  }
  wait(3s);
  EXPECT_EQ(metronome::starts, 12);
  EXPECT_EQ(metronome::ends, 12);
}

TEST_F(actors_in_a_cluster, find_each_other_by_name_and_have_equal_handles_on_all_nodes) {
  start(2);
  EXPECT_TRUE(first().keys_of<metronome>("beats").for_key("a").call(order("lookup"), 5s));
  wait(1s);
  EXPECT_EQ(count_of(key("found")), 1);
  EXPECT_EQ(cluster_->handle("n2").keys_of<ladder>("memory").for_key("a"), key("a"));
  EXPECT_NE(key("a", "stored"), key("a"));
  EXPECT_EQ(key("a").stop().code, errc::bad_input);
}

TEST_F(actors_in_a_cluster, that_work_are_answered_while_most_others_throw) {
  start(3);
  for (const char* service : {"beats", "stored_beats"}) {
    const auto keys = first().keys_of<metronome>(service);
    int answered = 0;
    for (int round = 0; round < 300; ++round) {
      for (int index = 0; index < 5; ++index) {
        keys.for_key("bad" + std::to_string(round % 60 * 5 + index))
            .call(order("throw"), 1s, [](const auto& /*response*/) {});
      }
      answered += keys.for_key("good" + std::to_string(round % 100)).call(query(), 1s) ? 1 : 0;
      wait(100ms);
    }
    EXPECT_EQ(answered, 300) << service;
  }
}

TEST_F(actors_in_a_cluster, sends_keep_their_order_and_no_call_passes_them) {
  start(2);
  for (const actor_ref<ladder>& actor : some_keys()) {
    send_steps(actor, 1, 10);
    EXPECT_EQ(count_of(actor), 10);
  }
}

TEST_F(actors_in_a_cluster, sends_keep_their_order_while_their_keys_move) {
  start(2);
  for (int round = 0; round < 4; ++round) {
    for (const actor_ref<ladder>& actor : some_keys())
      send_steps(actor, 20 * round + 1, 20 * round + 20);
    round % 2 == 0 ? first().drain() : first().resume();
    wait(50ms + round * 400ms);
  }
  for (const actor_ref<ladder>& actor : some_keys()) EXPECT_EQ(count_of(actor), 80);
}

TEST_F(actors_in_a_cluster, a_call_behind_sends_ends_at_its_deadline_without_running) {
  start(1);
  send_steps(key("a", "stored"), 1, 20);
  const result<success> late = key("a", "stored").call(step(21), 20ms);
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().code, errc::deadline_exceeded);
  EXPECT_EQ(count_of(key("a", "stored")), 20);
}

TEST_F(actors_in_a_cluster, a_send_that_fails_is_counted_by_its_sender) {
  start(2);
  for (const actor_ref<ladder>& actor : some_keys()) {
    send_steps(actor, 0, 1);
    EXPECT_EQ(count_of(actor), 1);
  }
  key("a", "unknown").send(step(1));
  wait(1s);
  EXPECT_EQ(lost("bad_input", "memory"), 8);
  EXPECT_EQ(lost("bad_input", "stored"), 8);
  EXPECT_EQ(lost("unavailable", "unknown"), 1);
}

TEST_F(actors_in_a_cluster, one_receiver_takes_half_of_the_bound_and_a_sender_can_wait) {
  start(1);
  const command large = order(std::string(8U << 20U, 'x'));
  for (int sent = 0; sent < 8; ++sent) EXPECT_FALSE(key("a", "stored").send(large));
  EXPECT_EQ(key("a", "stored").send(step(1)).code, errc::overloaded);
  EXPECT_FALSE(key("b", "stored").send(step(1)));
  EXPECT_FALSE(key("a", "stored").send_when_ready(step(1), 10s));
  EXPECT_EQ(count_of(key("a", "stored")), 1);
  EXPECT_EQ(lost("overloaded", "stored"), 1);
}

TEST_F(actors_in_a_cluster, a_send_that_releases_its_key_lets_the_next_ones_come) {
  start(1);
  key("a", "stored").send(order("release"));
  send_steps(key("a", "stored"), 1, 2);
  EXPECT_EQ(count_of(key("a", "stored"), 1s), 2);
  wait(6s);
  EXPECT_EQ(lost("bad_input", "stored"), 1);
}

TEST_F(actors_in_a_cluster, a_key_reaches_itself_by_its_handle_and_by_a_timer_that_moves_along) {
  start(2);
  for (const char* text : {"self", "timer"}) {
    for (const actor_ref<ladder>& actor : some_keys()) ASSERT_TRUE(actor.call(order(text), 1s));
  }
  first().drain();
  wait(5s);
  for (const actor_ref<ladder>& actor : some_keys()) EXPECT_EQ(count_of(actor), 2);
}

TEST_F(actors_in_a_cluster, a_parent_watches_its_new_key_on_any_node) {
  start(3);
  for (const actor_ref<ladder>& actor : some_keys({"memory"})) actor.send(order("child"));
  wait(1s);
  for (const actor_ref<ladder>& actor : some_keys({"memory"})) EXPECT_EQ(count_of(actor), 1);
}

TEST_F(actors_in_a_cluster, a_watch_outlasts_the_move_of_its_key_and_begins_no_watcher) {
  start(2);
  const actor_ref<ladder> watched = first().keys_of<ladder>("memory").new_key();
  ASSERT_TRUE(watched.call(step(1), 1s) && key("a", "stored").call(step(1), 1s));
  EXPECT_FALSE(watched.watch(key("a", "stored"), step(2)));
  EXPECT_FALSE(watched.watch(key("gone", "stored"), step(1)));
  first().drain();
  wait(3s);
  EXPECT_EQ(first().view().keys, 0U);
  EXPECT_EQ(count_of(key("a", "stored")), 1);
  EXPECT_FALSE(watched.send(order("erase")));
  wait(1s);
  EXPECT_EQ(count_of(key("a", "stored")), 2);
  EXPECT_EQ(lost("unavailable", "stored") + lost("cancelled", "stored"), 0);
  EXPECT_EQ(count_of(key("gone", "stored")), 0);
  EXPECT_FALSE(watched.watch(key("a"), step(1)));
  EXPECT_EQ(key("a", "stored").watch(key("a"), step(1)).code, errc::bad_input);
}

TEST_F(actors_in_a_cluster, a_watch_ends_if_the_message_on_its_way_never_begins_the_key) {
  start(1);
  ASSERT_TRUE(key("watcher").call(step(1), 1s));
  EXPECT_FALSE(first().keys_of<ladder>("memory", {.member = "absent"}).for_key("a").send(step(1)));
  EXPECT_FALSE(key("a").watch(key("watcher"), step(2)));
  wait(61s);
  EXPECT_EQ(count_of(key("watcher")), 2);
}

TEST_F(actors_in_a_cluster, circles_of_keys_in_memory_are_found_across_nodes) {
  start(2);
  for (const actor_ref<ladder>& actor : some_keys({"memory"})) {
    for (const std::string others : {"", ">t>u>v>w>x>y>z"}) {
      const result<success> outcome = actor.call(order(others + ">" + actor.key()), 1s);
      EXPECT_PRED2(contains, outcome.error().text, "these keys wait for each other");
    }
  }
}

TEST_F(actors_in_a_cluster, the_limits_of_keys_in_memory_hold_for_calls_from_other_nodes) {
  start(2, {.max_keys = 2, .idle_time = 10s});
  first().drain();
  wait(2s);
  EXPECT_TRUE(key("a").call(step(1), 1s) && key("b").call(step(1), 1s));
  EXPECT_EQ(key("c").call(step(1), 1s).error().code, errc::overloaded);
  wait(9900ms);
  EXPECT_EQ(count_of(key("a")), 1);
  wait(200ms);
  EXPECT_EQ(count_of(key("b")), 0);
  EXPECT_EQ(count_of(key("a")), 1);
}

TEST_F(actors_in_a_cluster, a_const_handler_neither_saves_nor_writes) {
  start(2);
  for (const actor_ref<ladder>& actor : some_keys()) ASSERT_TRUE(actor.call(step(1), 1s));
  const auto rows = [this] {
    return *first().store().query("SELECT * FROM troupe_values WHERE lease LIKE 'stored:%'", {});
  };
  const std::pair before(ladder::saves, rows());
  for (const actor_ref<ladder>& actor : some_keys()) EXPECT_EQ(count_of(actor), 1);
  EXPECT_EQ(std::pair(ladder::saves, rows()), before);
}

TEST_F(actors_in_a_cluster, a_const_handler_gives_no_state_that_another_owner_has_replaced) {
  start(1);
  ASSERT_TRUE(key("a", "stored").call(step(1), 1s));
  const auto other = first().store().acquire("stored:a", "another node", 1ms);
  ASSERT_TRUE(other);
  ASSERT_FALSE(other->put("state", step(7).SerializeAsString()));
  wait(1s);
  EXPECT_EQ(count_of(key("a", "stored")), 7);
}

TEST_F(actors_in_a_cluster, outboxes_and_topics_bring_one_of_the_messages) {
  start(1);
  const topic<number> steps(first(), "steps", {.stored = true});
  const topic<google::protobuf::FloatValue> others(first(), "others", {.stored = true});
  steps.subscribe("one", key("a"));
  steps.subscribe("by-key", first().keys_of<ladder>("stored"), [](const number&) { return "b"; });
  EXPECT_FALSE(steps.subscribe_stored("stored", "c", 5s));
  EXPECT_EQ(others.subscribe_stored("stored", "c", 5s).code, errc::bad_input);
  key("b", "stored").send(order("outbox"));
  key("b", "stored").send(step(1));
  wait(2s);
  EXPECT_FALSE(steps.publish(step(2)));
  wait(1s);
  EXPECT_EQ(count_of(key("a")), 2);
  EXPECT_EQ(count_of(key("b", "stored")), 2);
}

TEST_F(actors_in_a_cluster, a_message_of_a_later_release_gets_an_error_with_its_type) {
  start(1);
  send_steps(key("a"), 1, 1);
  const auto newer = cluster_->keys_of<newer_ladder>("n1", "memory").for_key("a");
  EXPECT_EQ(newer.call(query(), 1s)->value(), 1);
  EXPECT_PRED2(contains, newer.call(google::protobuf::FloatValue(), 1s).error().text,
               "has no message of the type google.protobuf.FloatValue");
}

TEST_F(actors_in_a_cluster, a_singleton_takes_several_messages_and_sends_to_itself) {
  start(2);
  const actor_ref<ladder> added = cluster_->handle("n2").add_singleton<ladder>("single");
  wait(3s);
  const actor_ref<ladder> remote = cluster_->actor_of<ladder>("n1", "single");
  send_steps(remote, 1, 5);
  ASSERT_TRUE(remote.call(order("self"), 1s));
  EXPECT_EQ(count_of(added), 6);
}

}  // namespace
}  // namespace troupe::cluster_actors
