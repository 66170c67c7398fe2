// A request to an entity with `save` takes effect as a whole.

#include <chrono>
#include <stdexcept>
#include <string>
#include <tuple>
#include <vector>

#include "tests/chaos/scripted_entity.hpp"
#include "tests/support/contains.hpp"

namespace troupe::test::scripted {
namespace {

class a_request_with_save : public scripted_test<false> {
 protected:
  /// Adds one and sends the new balance. Then the text says how it ends.
  static error pay(account_state& state, const std::string& text, call_context& context) {
    listener_of(context).send(with_value<number>(++state.balance));
    ++state.unsaved;
    if (text == "throw") throw std::runtime_error("broken");
    return text == "refuse" ? error{errc::bad_input, "refused"} : error();
  }
};
INSTANTIATE_TEST_SUITE_P(in, a_request_with_save, all_homes, name_of);

TEST_P(a_request_with_save, sends_only_if_it_succeeds) {
  code_.at_once = pay;
  start();
  for (const char* text : {"", "throw", "refuse", ""}) std::ignore = order(key(), text);
  wait(1s);
  EXPECT_EQ(seen_.received, (std::vector{1, 2}));
  EXPECT_EQ(balance(), 2);
}

TEST_P(a_request_with_save, sends_once_if_its_second_attempt_succeeds) {
  int attempts = 0;
  code_.at_once = [&](account_state& state, const std::string&, call_context& context) {
    return pay(state, ++attempts == 1 ? "throw" : "", context);
  };
  start();
  EXPECT_TRUE(order(key()));
  wait(1s);
  EXPECT_EQ(attempts, 2);
  EXPECT_EQ(seen_.received, std::vector{1});
}

TEST_P(a_request_with_save, keeps_the_order_of_the_sends_of_many_requests) {
  code_.at_once = pay;
  start();
  std::vector<int> expected;
  for (int count = 1; count <= 200; ++count) {
    key().send(with_value<command>(""));
    expected.push_back(count);
  }
  wait(20s);
  EXPECT_EQ(seen_.received, expected);
}

TEST_P(a_request_with_save, that_is_refused_leaves_the_object_as_it_was) {
  code_.at_once = pay;
  start();
  ASSERT_TRUE(order(key()));
  ASSERT_FALSE(order(key(), "refuse"));
  EXPECT_EQ(balance(), 1);
  EXPECT_EQ(unsaved(), 2);
  ASSERT_FALSE(order(key(), "throw"));
  EXPECT_EQ(unsaved(), 0);
}

TEST_P(a_request_with_save, spawns_watches_and_stops_only_if_it_succeeds) {
  actor_ref<child> first;
  code_.at_once = [&](account_state& state, const std::string& text, call_context& context) {
    ++state.balance;
    if (text == "first") {
      listener_of(context).send(number());  // A termination message begins no entity.
      first = spawn_child(context);
      return error();
    }
    spawn_child(context);
    first.monitor(listener_of(context));
    first.stop();
    return text == "refuse" ? error{errc::bad_input, "refused"} : error();
  };
  start();
  ASSERT_TRUE(order(key(), "first"));
  ASSERT_FALSE(order(key(), "refuse"));
  wait(1s);
  EXPECT_EQ(seen_.children, 1);
  EXPECT_TRUE(first.call(number(), 1s));
  ASSERT_TRUE(order(key()));
  wait(1s);
  EXPECT_EQ(seen_.children, 1);
  EXPECT_FALSE(first.call(number(), 1s));
  EXPECT_EQ(seen_.events, std::vector<std::string>{"down"});
}

TEST_P(a_request_with_save, lets_out_its_earlier_sends_when_it_awaits_a_call_and_is_not_repeated) {
  code_.awaited = [](account_state& state, call_context& context) -> task<success> {
    ++state.balance;
    listener_of(context).send(with_value<number>(1));
    std::ignore = co_await listener_of(context).call(with_value<number>(2));
    listener_of(context).send(with_value<number>(3));
    throw std::runtime_error("broken");
  };
  start();
  const result<success> outcome = key().call(awaited_command(), 10s);
  ASSERT_FALSE(outcome);
  EXPECT_TRUE(contains(outcome.error().text, "not tried again"));
  wait(1s);
  EXPECT_EQ(seen_.received, (std::vector{1, 2}));
  EXPECT_EQ(balance(), 0);
}

TEST_P(a_request_with_save, that_is_late_sends_nothing) {
  code_.awaited = [](account_state& /*state*/, call_context& context) -> task<success> {
    listener_of(context).send(number());
    co_await context.sleep(2s);
    co_return success{};
  };
  start();
  EXPECT_FALSE(key().call(awaited_command(), 1s));
  wait(5s);
  EXPECT_EQ(seen_.received, std::vector<int>());
}

TEST_P(a_request_with_save, fails_if_it_changes_the_state_and_releases_its_entity) {
  code_.at_once = [](account_state& state, const std::string& text, call_context& context) {
    state.balance += text == "change" ? 1 : 0;
    this_key(context).release();
    listener_of(context).send(with_value<number>(7));
    return error();
  };
  start();
  const result<number> changed = order(key(), "change");
  ASSERT_FALSE(changed);
  EXPECT_TRUE(contains(changed.error().text, "release()"));
  EXPECT_TRUE(order(key()));
  wait(1s);
  EXPECT_EQ(seen_.received, std::vector{7});
}

TEST_P(a_request_with_save, runs_once_for_each_idempotency_key) {
  code_.at_once = pay;
  start();
  const entity once = key().with_attributes({.idempotency_key = "first"});
  EXPECT_EQ(order(once)->value(), 1);
  EXPECT_EQ(order(key())->value(), 2);
  EXPECT_EQ(order(once)->value(), 1);
  EXPECT_EQ(order(once, "other").error().code, errc::bad_input);
  wait(1s);
  EXPECT_EQ(seen_.received, (std::vector{1, 2}));
}

TEST_P(a_request_with_save, that_only_spawns_a_child_keeps_its_new_entity) {
  code_.at_once = [this](account_state&, const std::string&, call_context& context) {
    spawn_child(context);
    return error();
  };
  start();
  ASSERT_TRUE(order(key()));
  wait(6min);
  EXPECT_EQ(balance(), 0);
  wait(1s);
  EXPECT_EQ(seen_.children, 1);
}

TEST_P(a_request_with_save, that_only_reads_a_new_entity_does_not_keep_it) {
  int first_balance = 100;
  make_balance_ = [&] { return first_balance; };
  code_.at_once = [](account_state&, const std::string&, call_context&) { return error(); };
  start(1, 0, {.max_keys = 3});
  for (int index = 0; index < 10; ++index) {
    EXPECT_EQ(balance(std::to_string(index)), 100);
    EXPECT_TRUE(order(key("unchanged" + std::to_string(index))));
  }
  first_balance = 200;
  EXPECT_EQ(balance("0"), 200);
  EXPECT_EQ(balance("unchanged0"), 200);
}

TEST_P(a_request_with_save, keeps_a_new_entity_whose_constructor_makes_an_id) {
  make_balance_ = [next = 0] mutable { return ++next; };
  start(1, 0, {.max_keys = is_stored() ? 1U : 10U});
  const int id = balance();
  EXPECT_NE(balance("ben"), id);
  EXPECT_EQ(balance(), id);
}

TEST_P(a_request_with_save,
       keeps_new_entities_once_a_coarse_clock_in_their_constructor_has_ticked) {
  int seconds = 1;
  make_balance_ = [&] { return seconds; };
  start(1, 0, {.max_keys = is_stored() ? 1U : 10U});
  EXPECT_EQ(balance("first"), 1);
  seconds = 2;
  EXPECT_EQ(balance(), 2);
  seconds = 3;
  EXPECT_EQ(balance("ben"), 3);
  EXPECT_EQ(balance(), 2);
}

class a_stored_request : public a_request_with_save {};
INSTANTIATE_TEST_SUITE_P(in, a_stored_request, testing::Values(home::store, home::pipelined),
                         name_of);

TEST_P(a_stored_request, sends_nothing_before_its_commit) {
  code_.at_once = pay;
  world_.inject("store_stall", "from: 4s, lasts: 8s");
  start();
  world_.at(3s, [&] { key().send(with_value<command>("")); });
  world_.at(4500ms, [&] { key().call(with_value<command>(""), 5s, [](const auto&) {}); });
  world_.at(11s, [&] { EXPECT_EQ(seen_.received, std::vector{1}); });
  world_.require("no send lacks its change",
                 [&] { return std::ssize(seen_.received) <= balance(); });
  EXPECT_TRUE(world_.run(30s).passed());
}

struct connection {
  task<success> operator()(const std::string& /*event*/, call_context& context) const {
    co_await context.sleep(10s);
    co_return success{};
  }
};

int accepted_by(const actor_ref<connection>& receiver, const std::string& event) {
  int count = 0;
  while (!receiver.send(event)) ++count;
  return count;
}

TEST(a_mailbox, may_have_as_much_as_is_still_free) {
  simulation world;
  const auto all = world.node("a").add_keyed<connection>("connections", {.max_messages = 1024});
  // The first message of each does not wait.
  for (const int waiting : {512, 256, 128, 64})
    EXPECT_EQ(accepted_by(all.for_key(std::to_string(waiting)), "small"), waiting + 1);
}

TEST(a_mailbox, is_bounded_in_bytes_and_takes_one_message_of_any_size) {
  simulation world;
  const auto all =
      world.node("a").add_keyed<connection>("connections", {.max_waiting_bytes = 100UZ * 1024});
  EXPECT_EQ(accepted_by(all.for_key("first"), std::string(10UZ * 1024, 'x')), 7);
  EXPECT_EQ(accepted_by(all.for_key("second"), std::string(1024UZ * 1024, 'x')), 2);
  EXPECT_FALSE(all.for_key("first").send(std::string("small")));
}

struct echo {
  int operator()(const int& value) const { return value; }
};

struct survey {
  task<int> operator()(const int& count, call_context& context) const {
    const auto all = keys_of<echo>(context, "echoes");
    std::vector<task<int>> calls;
    calls.reserve(static_cast<std::size_t>(count));
    for (int index = 0; index < count; ++index)
      calls.push_back(all.for_key(std::to_string(index)).call(1));
    int sum = 0;
    for (const result<int>& each : co_await when_all(std::move(calls))) sum += each ? *each : 0;
    co_return sum;
  }
};

TEST(when_all_of_many_calls, begins_them_in_a_window_that_fits_into_their_service) {
  simulation world({.records_traces = false});
  world.node("a").add_keyed<echo>("echoes");
  EXPECT_EQ(*world.node("a").add_spawned<survey>("surveys").spawn().call(15'000, 60s), 15'000);
}

}  // namespace
}  // namespace troupe::test::scripted
