// Keys on a node without a cluster.

#include <troupe/actors.hpp>

#include <sstream>
#include <thread>

#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test::light {
namespace {

using namespace std::chrono_literals;

/// Runs the functions that it gets on its number.
struct puppet {
  using action = std::function<result<int>(int&, call_context&)>;
  struct read {};
  struct nap {
    duration time;
  };
  struct ask {
    std::string key;
  };
  struct ask_both {
    std::string first;
    std::string second;
  };
  struct stash {
    bool releases = true;
  };
  struct flood {
    std::string key;
    int count = 0;
  };
  using requests = one_of<int, action, read, nap, ask, ask_both, stash, flood>;

  int operator()(const int& digit) {
    for (const troupe::reply<int>& respond : std::exchange(stashed, {})) respond(digit);
    return number = number * 10 + digit;
  }
  result<int> operator()(const action& act, call_context& context) { return act(number, context); }
  int operator()(read /*request*/) const { return number; }
  task<int> operator()(const nap& request, call_context& context) {
    std::ignore = co_await sleep(request.time).shielded(1h);
    co_return context.expired() ? number += 100 : ++number;
  }
  task<int> operator()(const ask& request, call_context& context) const {
    co_await context.sleep(1ms);
    const actor_ref<puppet> other = this_service<puppet>(context).for_key(request.key);
    co_return co_await other.call(read{});
  }
  task<int> operator()(const ask_both& request, call_context& context) const {
    const actor_ref<puppet> first = this_service<puppet>(context).for_key(request.first);
    const actor_ref<puppet> second = this_service<puppet>(context).for_key(request.second);
    const auto [left, right] = co_await when_all(first.call(read{}), second.call(read{}));
    co_return left ? right : left;
  }
  void operator()(const stash& request, call_context& context, const troupe::reply<int>& respond) {
    stashed.push_back(respond);
    if (request.releases) this_key(context).release();
  }
  task<int> operator()(const flood& request, call_context& context) const {
    const actor_ref<puppet> other = this_service<puppet>(context).for_key(request.key);
    for (int count = 0; count < request.count; ++count) {
      const result<success> sent = co_await other.send_when_ready(0);
      if (!sent) co_return sent.error();
    }
    co_return request.count;
  }
  static task<int> sleep(duration time) {
    co_await detail::sleep_time{time};
    co_return 0;
  }

  int number = 0;
  std::vector<troupe::reply<int>> stashed;
};
using action = puppet::action;

struct saved_number {
  int value = 0;
  // NOLINTBEGIN(readability-identifier-naming): see `protobuf_message`
  [[nodiscard]] std::string SerializeAsString() const { return std::to_string(value); }
  bool ParseFromString(const std::string& bytes) { return (value = std::stoi(bytes)) >= 0; }
  static std::string GetTypeName() { return "test.Number"; }
  // NOLINTEND(readability-identifier-naming)
};

struct saving_puppet : puppet {
  int* saves = nullptr;

  [[nodiscard]] saved_number save() const {
    ++*saves;
    return {number};
  }
  void restore(const saved_number& saved) { number = saved.value; }
};

action increment() {
  return [](int& number, call_context&) { return ++number; };
}
action refusal() {
  return
      [](int& number, call_context&) { return error{errc::bad_input, std::to_string(++number)}; };
}
action crash() {
  return [](int&, call_context&) -> int { throw std::runtime_error("broken"); };
}
action erasure() {
  return [](int& number, call_context& context) {
    this_key(context).erase();
    return number;
  };
}
template <class Message>
action timer(duration delay, const Message& message) {
  return [=](int& number, call_context& context) {
    this_key(context).set_timer("only", delay, message);
    return number;
  };
}

class a_local_key : public virtual_node {
 protected:
  actor_ref<puppet> add(const keyed_options& options = {}) {
    keys_ = services_.add_keyed<puppet>("keys", options);
    settle();
    return keys_.for_key("a");
  }
  actor_ref<saving_puppet> add_saving() {
    const auto make = [this](const std::string&) { return saving_puppet{{}, &saves_}; };
    return services_.add_keyed<saving_puppet>("keys", {}, make).for_key("a");
  }
  /// The text is "open" until the response is there, and then its value or its code.
  template <class Message>
  std::shared_ptr<std::string> begin(const actor_ref<puppet>& key, const Message& message,
                                     duration max_time = 1min) {
    auto outcome = std::make_shared<std::string>("open");
    key.call(message, max_time, [outcome](const result<int>& response) {
      *outcome = describe(response).substr(0, describe(response).find(':'));
    });
    settle();
    return outcome;
  }
  template <class Worker>
  static int number_of(const actor_ref<Worker>& key) {
    const result<int> number = key.call(puppet::read{}, 1h);
    return number ? *number : -1;
  }
  void pass(duration time) {
    const time_point end = now() + time;
    while (host_->advance(end)) {
    }
  }
  double lost(const std::string& code) {
    return metric(R"(troupe_lost_messages_total{reason=")" + code +
                  R"(",receiver="services/keys"})");
  }
  double alive() { return metric(R"(troupe_service_keys{service="services/keys"})"); }

  keyed_service<puppet> keys_;
  int saves_ = 0;
};

TEST_F(a_local_key, gets_sends_and_calls_in_their_order_on_any_lane) {
  const auto key = add({.service = {.workers = 4}});
  key.send(puppet::nap{1s});
  key.send(2);
  const auto third = begin(key, 3);
  key.send(4);
  EXPECT_EQ(*keys_.for_key("b").call(9, 1ms), 9);
  EXPECT_EQ(metric(R"(troupe_service_key_messages{service="services/keys"})"), 3);
  EXPECT_EQ(number_of(key), 1234);
  EXPECT_EQ(*third, "123");
  EXPECT_EQ(open_in_node(), 0U);
}

TEST_F(a_local_key, without_save_keeps_its_changes_after_an_error) {
  const auto key = add();
  key.send(refusal());
  EXPECT_EQ(number_of(key), 1);
  EXPECT_EQ(lost("bad_input"), 1);
}

TEST_F(a_local_key, that_throws_starts_empty_and_loses_none_of_a_thousand_waiting_messages) {
  const auto key = add();
  key.send(7);
  key.send(timer(1s, 1));
  key.send(crash());
  for (int count = 0; count < 1000; ++count) key.send(increment());
  pass(2s);
  EXPECT_EQ(number_of(key), 1000);
  EXPECT_EQ(lost("poisoned"), 1);
  EXPECT_EQ(starts_of("keys/workers/worker-1"), 1U);
}

TEST_F(a_local_key, with_save_undoes_a_failure_and_saves_nothing_for_a_const_handler) {
  const auto key = add_saving();
  key.send(7);
  key.send(refusal());
  EXPECT_FALSE(key.call(crash(), 10s));
  const int saves = saves_;
  EXPECT_EQ(number_of(key), 7);
  EXPECT_EQ(saves_, saves);
  EXPECT_EQ(*key.call(1, 1s), 71);
}

TEST_F(a_local_key, stays_busy_until_its_late_handler_has_ended) {
  const auto key = add();
  const auto late = begin(key, puppet::nap{5s}, 1s);
  const auto next = begin(key, puppet::read{});
  pass(4s);
  EXPECT_EQ((texts{*late, *next}), (texts{"deadline_exceeded", "open"}));
  pass(2s);
  EXPECT_EQ(*next, "100");
}

TEST_F(a_local_key, ends_a_waiting_call_at_its_deadline_or_cancellation) {
  const auto key = add();
  key.send(puppet::nap{5s});
  std::stop_source source;
  const auto cancelled = begin(key.with_attributes({.cancel = source.get_token()}), 2);
  const auto expired = begin(key, 3, 1s);
  kill("keys/keys");
  source.request_stop();
  pass(999ms);
  EXPECT_EQ((texts{*cancelled, *expired}), (texts{"cancelled", "open"}));
  pass(1ms);
  EXPECT_EQ(*expired, "deadline_exceeded");
  EXPECT_EQ(number_of(key), 1);
}

TEST_F(a_local_key, can_keep_a_reply_for_a_later_message) {
  const auto key = add();
  const auto stashed = begin(key, puppet::stash{});
  EXPECT_EQ(*begin(key, 5), "5");
  EXPECT_EQ(*stashed, "5");
  begin(key, puppet::stash{false}, 1s);
  const auto next = begin(key, 6);
  EXPECT_EQ(*next, "open");
  pass(2s);
  EXPECT_EQ(*next, "56");
}

TEST_F(a_local_key, that_expires_with_a_kept_reply_names_its_idle_time) {
  const auto key = add({.idle_time = 1s});
  const std::string outcome = describe(key.call(puppet::stash{}, 1min));
  EXPECT_TRUE(outcome.starts_with("unavailable") && outcome.ends_with("idle_time")) << outcome;
}

TEST_F(a_local_key, does_not_wait_for_room_in_its_own_mailbox) {
  const auto key = add({.max_messages = 20});
  EXPECT_EQ(*begin(key, puppet::flood{"a", 10}), "10");
  EXPECT_EQ(*begin(key, puppet::flood{"a", 11}), "overloaded");
  EXPECT_EQ(lost("overloaded"), 1);
}

TEST_F(a_local_key, that_sends_to_itself_does_not_wait_for_others_that_do_the_same) {
  add({.max_messages = 20});
  std::vector<std::shared_ptr<std::string>> outcomes;
  for (const char* name : {"a", "b", "c"}) {
    keys_.for_key(name).send(puppet::nap{1s});
    outcomes.push_back(begin(keys_.for_key(name), puppet::flood{name, 1}));
    for (int count = 0; count < 4; ++count) ASSERT_FALSE(keys_.for_key(name).send(puppet::nap{1s}));
  }
  pass(1s);
  for (const auto& outcome : outcomes) EXPECT_EQ(*outcome, "1");
}

TEST_F(a_local_key, that_waits_in_vain_for_room_in_another_mailbox_says_so) {
  const auto key = add({.max_messages = 20});
  keys_.for_key("b").send(puppet::nap{30s});
  EXPECT_EQ(describe(key.call(puppet::flood{"b", 10}, 1s)),
            "deadline_exceeded: the receiver had no room for the message in time");
  EXPECT_EQ(lost("overloaded"), -1);
}

TEST_F(a_local_key, holds_nothing_open_for_stashed_sends_and_counts_those_that_it_drops) {
  const auto key = add({.service = {.waiting_limit = 8}});
  for (int count = 0; count < 100; ++count) key.send(puppet::stash{});
  settle();
  EXPECT_EQ(open_in_node(), 0U);
  EXPECT_EQ(*begin(key, erasure()), "0");
  EXPECT_EQ(lost("unavailable"), 100);
  EXPECT_EQ(lost("cancelled"), -1);
  EXPECT_EQ(requests_total("keys", "failed"), 0);
}

TEST_F(a_local_key, rejects_and_counts_a_sender_that_never_stops) {
  const auto key = add({.max_messages = 20});
  for (int count = 0; count < 11; ++count) EXPECT_FALSE(key.send(increment()));
  for (int count = 0; count < 100; ++count) EXPECT_EQ(key.send(increment()).code, errc::overloaded);
  EXPECT_FALSE(keys_.for_key("b").send(1));
  EXPECT_EQ(number_of(key), 11);
  for (int count = 0; count < 100; ++count) EXPECT_FALSE(key.send_when_ready(increment(), 1s));
  EXPECT_EQ(number_of(key), 111);
  EXPECT_EQ(lost("overloaded"), 100);
}

result<int> spawn_two(int& number, call_context& context) {
  for (int count = 0; count < 2; ++count)
    this_service<puppet>(context).new_key().send(action(spawn_two));
  return number;
}

TEST_F(a_local_key, that_spawns_without_end_stops_at_max_keys) {
  add({.max_keys = 200}).send(action(spawn_two));
  settle();
  EXPECT_EQ(alive(), 200);
  EXPECT_EQ(lost("overloaded"), 201);
  EXPECT_EQ(open_in_node(), 0U);
}

TEST_F(a_local_key, gets_its_turn_while_suspended_keys_that_await_it_fill_the_service) {
  const auto key = add({.service = {.waiting_limit = 8}});
  for (int count = 0; count < 200; ++count) keys_.new_key().send(puppet::ask{"a"});
  key.send(1);
  pass(1s);
  EXPECT_EQ(requests_total("keys", "good"), 401);
  EXPECT_EQ(requests_total("keys", "failed"), 0);
}

TEST_F(a_local_key, keeps_the_sends_that_a_rate_limit_holds_up) {
  const auto key = add({.service = {.rate_limit = {.total = 1, .total_burst = 1}}});
  for (const int digit : {1, 2, 3, 4}) key.send(digit);
  pass(10s);
  EXPECT_EQ(number_of(key), 1234);
}

TEST_F(a_local_key, that_is_hot_sheds_the_caller_with_the_most_calls) {
  const auto key = add({.service = {.waiting_limit = 6}});
  key.send(puppet::nap{1s});
  std::vector<std::shared_ptr<std::string>> greedy(4);
  for (auto& call : greedy) call = begin(key.with_attributes({.caller = "greedy"}), 2);
  begin(key, 3);
  EXPECT_EQ((texts{*greedy[1], *greedy[2], *greedy[3]}),
            (texts{"open", "overloaded", "overloaded"}));
  pass(2s);
  EXPECT_EQ(number_of(key), 1223);
}

TEST_F(a_local_key, that_closes_a_circle_gets_an_error_at_once) {
  const auto key = add();
  const auto first = begin(key, puppet::ask{"b"});
  const auto second = begin(keys_.for_key("b"), puppet::ask{"c"});
  const result<int> third = keys_.for_key("c").call(puppet::ask{"a"}, 1s);
  EXPECT_NE(describe(third).find("keys 'c' -> keys 'a' -> keys 'b' -> keys 'c'"),
            std::string::npos);
  settle();
  EXPECT_EQ((texts{*first, *second}), (texts{"0", "0"}));
  EXPECT_EQ(key.call(puppet::ask{"a"}, 1s).error().code, errc::bad_input);
}

TEST(local_keys_on_threads, are_drained_behind_a_handler_that_has_outlived_its_call) {
  std::atomic<bool> is_handled = false;
  node running;
  const auto key = running.add_keyed<puppet>("keys").for_key("a");
  std::ignore = key.call(puppet::nap{300ms}, 50ms);
  key.send(action([&](int& number, call_context&) {
    is_handled = true;
    return number;
  }));
  running.stop();
  EXPECT_TRUE(is_handled);
}

TEST(local_keys_on_threads, stop_without_a_handler_that_has_outlived_its_call_if_nothing_waits) {
  options settings;
  settings.node.drain_time = 1h;
  node running(settings);
  const auto key = running.add_keyed<puppet>("keys").for_key("a");
  EXPECT_EQ(key.call(puppet::nap{1h}, 50ms).error().code, errc::deadline_exceeded);
  running.stop();
  EXPECT_EQ(key.send(1).code, errc::stopping);
}

struct impatient_parent {
  struct give_up {};
  using requests = one_of<give_up, int>;

  task<int> operator()(const give_up& /*request*/, call_context& context) const {
    const auto child = this_service<impatient_parent>(context).new_key();
    co_return co_await when_first(child.call(1), at_once());
  }
  int operator()(const int& number) const { return number; }
  static task<int> at_once() { co_return 0; }
};

TEST_F(a_local_key, does_not_stay_alive_if_its_first_call_is_cancelled_before_it_runs) {
  const auto parent = services_.add_keyed<impatient_parent>("keys").for_key("parent");
  settle();
  EXPECT_EQ(describe(parent.call(impatient_parent::give_up{}, 1s)), "0");
  settle();
  EXPECT_EQ(alive(), 1);
}

TEST_F(a_local_key, gets_its_latest_timer_and_is_idle_only_after_that) {
  const auto key = add({.idle_time = 1s});
  key.send(timer(1s, 1));
  key.send(timer(5s, 2));
  pass(4999ms);
  EXPECT_EQ(number_of(key), 0);
  pass(1ms);
  EXPECT_EQ(number_of(key), 2);
  pass(999ms);
  EXPECT_EQ(alive(), 1);
  pass(1ms);
  EXPECT_EQ(alive(), 0);
}

TEST_F(a_local_key, with_save_gets_a_failed_timer_again_until_it_refuses_it) {
  int runs = 0;
  const action failing = [&](int&, call_context&) {
    return error{++runs < 3 ? errc::internal : errc::bad_input, "not now"};
  };
  add_saving().send(timer(1s, failing));
  pass(1min);
  EXPECT_EQ(runs, 3);
  EXPECT_EQ(lost("bad_input"), 1);
}

TEST_F(a_local_key, notifies_a_watcher_once_when_it_is_erased_lost_or_missing) {
  const auto watcher = add();
  watcher.send(1);
  const auto child = keys_.new_key();
  EXPECT_FALSE(child.watch(watcher, 2));
  EXPECT_EQ(number_of(watcher), 1);
  EXPECT_TRUE(child.call(erasure(), 1s));
  EXPECT_EQ(number_of(watcher), 12);
  child.watch(watcher, 3);
  child.send(0);
  child.watch(watcher, 4);
  EXPECT_EQ(number_of(watcher), 123);
  child.send(crash());
  child.send(erasure());
  pass(1s);
  EXPECT_EQ(number_of(watcher), 1234);
}

TEST_F(a_local_key, has_a_bound_of_watches_and_revives_no_watcher_that_is_gone) {
  const auto watcher = add({.max_messages = 4});
  watcher.send(1);
  const auto child = keys_.new_key();
  EXPECT_FALSE(child.watch(watcher, 1));
  EXPECT_FALSE(child.watch(watcher, 2));
  EXPECT_EQ(child.watch(watcher, 3).code, errc::overloaded);
  child.send(erasure());
  watcher.send(erasure());
  settle();
  EXPECT_EQ(alive(), 0);
  EXPECT_LE(std::max(lost("unavailable"), lost("cancelled")), 0);
}

TEST_F(a_local_key, forgets_watchers_that_are_gone_when_it_needs_their_room) {
  const auto parent = add({.max_messages = 4});
  parent.send(1);
  const auto lasting = keys_.for_key("b");
  lasting.send(1);
  parent.watch(lasting, 2);
  for (int count = 0; count < 10; ++count) {
    const auto child = keys_.new_key();
    child.send(erasure());
    EXPECT_FALSE(parent.watch(child, 1));
    settle();
  }
  EXPECT_TRUE(parent.call(erasure(), 1s));
  EXPECT_EQ(number_of(lasting), 12);
}

TEST_F(a_local_key, that_cannot_begin_notifies_its_watcher) {
  const auto parent = add({.max_keys = 1});
  parent.send(1);
  const auto child = keys_.new_key();
  child.watch(parent, 2);
  EXPECT_EQ(child.send(1).code, errc::overloaded);
  EXPECT_EQ(number_of(parent), 12);
}

TEST_F(a_local_key, gets_its_sends_while_those_of_a_limited_caller_pause) {
  const auto key = add({.service = {.rate_limit = {.per_caller = 2, .caller_burst = 2}}});
  for (int count = 0; count < 100; ++count)
    keys_.new_key().with_attributes({.caller = "eager"}).send(1);
  key.send(7);
  EXPECT_EQ(*begin(key, 1), "71");
}

TEST_F(a_local_key, keeps_its_sends_and_timers_for_as_long_as_the_breaker_is_open) {
  const actor_ref<puppet> key = add({.service = {.breaker = {.open_time = 10min, .probes = 1}}});
  ASSERT_TRUE(key.call(timer(20s, 2), 1s));
  pass(11s);  // The breaker spares new keys for 10 s after a success.
  const action failure = [](int&, call_context&) { return error{errc::unavailable, "down"}; };
  for (int index = 0; index < 50; ++index) begin(keys_.new_key(), failure);
  begin(key, failure);
  const actor_ref<puppet> other = keys_.for_key("b");
  ASSERT_EQ(*begin(other, 1), "unavailable");
  other.send(3);
  pass(11min);
  EXPECT_EQ(number_of(key), 2);
  EXPECT_EQ(number_of(other), 3);
}

TEST_F(a_local_key, opens_no_breaker_by_expiring_while_one_of_several_keys_keeps_it_waiting) {
  add().send(puppet::stash{.releases = false});
  for (int index = 0; index < 100; ++index) begin(keys_.new_key(), puppet::ask_both{"a", "b"}, 1s);
  pass(1s);
  EXPECT_EQ(*begin(keys_.for_key("c"), 1), "1");
}

TEST_F(a_local_key, survives_its_lane_unless_its_handler_is_suspended_there) {
  const auto key = add();
  const auto other = keys_.for_key("b");
  other.send(5);
  key.send(7);
  key.send(puppet::nap{5s});
  key.send(1);
  settle();
  kill("keys/workers/worker-1");
  EXPECT_EQ(number_of(key), 1);
  EXPECT_EQ(lost("unavailable"), 1);
  kill("keys/router");
  other.send(6);
  EXPECT_EQ(number_of(other), 56);
}

TEST_F(a_local_key, goes_on_with_a_suspended_handler_on_another_worker) {
  const auto key = add({.service = {.workers = 2}});
  key.send(7);
  key.send(puppet::nap{5s});
  key.send(1);
  settle();
  kill("keys/workers/worker-1");
  kill("keys/workers/worker-2");
  EXPECT_EQ(number_of(key), 81);  // The nap adds one.
  EXPECT_LE(lost("unavailable"), 0);
}

TEST_F(a_local_key, counts_what_waits_and_frees_its_state_when_its_service_is_removed) {
  const auto key = add();
  const auto token = std::make_shared<int>();
  keys_.for_key("b").send(timer(1h, action([token, key](int&, call_context&) { return 0; })));
  key.send(puppet::nap{50s});
  for (int count = 0; count < 9; ++count) key.send(increment());
  const auto waiting = begin(key, 1);
  services_.remove("keys");
  settle();
  EXPECT_EQ(key.send(1).code, errc::unavailable);
  EXPECT_EQ(std::max(lost("stopping"), 0.0) + lost("unavailable"), 11);
  EXPECT_NE(*waiting, "open");
  EXPECT_EQ(token.use_count(), 1);
  EXPECT_EQ(open_in_node(), 0U);
}

TEST_F(a_local_key, needs_a_fitting_name_and_options_that_a_node_can_keep) {
  EXPECT_THROW(add({.recovery = key_recovery::store}), std::invalid_argument);
  EXPECT_THROW(add({.service = {.idempotent = true}}), std::invalid_argument);
  EXPECT_THROW(add({.max_messages = 1}), std::invalid_argument);
  add().send(4);
  EXPECT_EQ(keys_.for_key("").send(1).code, errc::bad_input);
  EXPECT_FALSE(keys_.for_key(std::string(512, 'k')).send(1));
  EXPECT_EQ(keys_.for_key(std::string(513, 'k')).send(1).code, errc::too_large);
  const actor_ref<puppet> all = keys_.as_service();
  EXPECT_EQ(number_of(all.with_attributes({.routing_key = "a"})), 4);
}

options with_four_threads() {
  options settings;
  settings.node.scheduler_threads = 4;
  settings.node.drain_time = 5min;
  return settings;
}

TEST(local_keys_on_threads, keep_the_order_of_each_sender_and_are_drained_by_a_stop) {
  constexpr int rounds = 300;
  std::array<std::array<int, 3>, 5> in_order{};  // Only its key touches a row.
  node running(with_four_threads());
  const auto keys = running.add_keyed<puppet>("keys");
  const auto send_all = [&](std::size_t sender) {
    for (int round = 0; round < rounds; ++round) {
      for (std::size_t row = 0; row < in_order.size(); ++row) {
        const auto key = keys.for_key(std::to_string(row));
        key.send(action([round, &next = in_order[row][sender]](int&, call_context&) {
          return next += next == round ? 1 : 0;
        }));
        std::stop_source source;
        key.with_attributes({.cancel = source.get_token()})
            .call(puppet::nap{1us}, 1min, [](const result<int>&) {});
        source.request_stop();
      }
    }
  };
  {
    const std::array senders{std::jthread(send_all, 0U), std::jthread(send_all, 1U),
                             std::jthread(send_all, 2U)};
  }
  running.stop();
  for (const auto& row : in_order) EXPECT_EQ(row, (std::array{rounds, rounds, rounds}));
}

TEST(local_keys_on_threads, count_the_sends_that_a_stop_leaves_or_rejects) {
  options settings = with_four_threads();
  settings.node.drain_time = 1ms;
  node running(settings);
  const auto key = running.add_keyed<puppet>("keys").for_key("a");
  ASSERT_FALSE(key.send(puppet::nap{1h}));
  for (int count = 0; count < 10; ++count) ASSERT_FALSE(key.send(1));
  running.stop();
  EXPECT_EQ(key.send(1).code, errc::stopping);
  double lost = 0;
  std::istringstream lines(running.metrics_text());
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("troupe_lost_messages_total{"))
      lost += std::stod(line.substr(line.rfind(' ')));
  }
  EXPECT_EQ(lost, 12);
}

TEST(local_keys_on_threads, go_on_while_a_handler_holds_its_lane) {
  std::atomic<bool> may_end = false;
  node running(with_four_threads());
  const auto keys = running.add_keyed<puppet>("keys");
  keys.for_key("held").send(action([&](int& number, call_context&) {
    may_end.wait(false);
    return number;
  }));
  for (int index = 0; index < 200; ++index) keys.for_key(std::to_string(index)).send(1);
  int served = 0;
  while (served < 200 && keys.for_key(std::to_string(served)).call(2, 30s)) ++served;
  EXPECT_EQ(served, 200);
  may_end = true;
  may_end.notify_all();
}

}  // namespace
}  // namespace troupe::test::light
