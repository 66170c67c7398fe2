// The start hook runs for each new object of an actor, and may await.

#include <troupe/simulation_rules.hpp>

#include <chrono>
#include <functional>
#include <stdexcept>
#include <string>
#include <tuple>
#include <vector>

#include "tests/chaos/scripted_entity.hpp"

namespace troupe::test::scripted {
namespace {

using texts = std::vector<std::string>;

class a_start_hook_with_save : public scripted_test<true> {
 protected:
  /// The hook credits a new account, sets a member that is not saved, and spawns a child.
  a_start_hook_with_save() {
    code_.start = [this](account_state& state, const actor_start& start,
                         call_context& context) -> task<success> {
      seen_.events.emplace_back(to_string(start.reason));
      co_await context.sleep(20ms);
      if (start.reason == start_reason::created) state.balance = 100;
      state.unsaved = 7;
      spawn_child(context);
      co_return success{};
    };
    code_.at_once = [](account_state& /*state*/, const std::string& text, call_context&) {
      if (text == "throw") throw std::runtime_error("broken");
      return text == "refuse" ? error{errc::bad_input, "refused"} : error();
    };
  }
};
INSTANTIATE_TEST_SUITE_P(in, a_start_hook_with_save, all_homes, name_of);

TEST_P(a_start_hook_with_save, precedes_the_first_message_and_outlasts_a_refusal) {
  start();
  EXPECT_EQ(balance(), 100);
  ASSERT_FALSE(order(key(), "refuse"));
  EXPECT_EQ(unsaved(), 7);
  wait(1s);
  EXPECT_EQ(seen_.events, texts{"created"});
  EXPECT_EQ(seen_.children, 1);
}

TEST_P(a_start_hook_with_save, runs_again_after_an_exception_and_replaces_the_children) {
  start(1, 0, {.service = {.retries = {.attempts = 1}}});
  ASSERT_TRUE(order(key()));
  ASSERT_FALSE(order(key(), "throw"));
  ASSERT_FALSE(order(key(), "refuse"));
  EXPECT_EQ(unsaved(), 7);
  EXPECT_EQ(balance(), 100);
  wait(1s);
  EXPECT_EQ(seen_.events, (texts{"created", "restarted"}));
  EXPECT_EQ(seen_.children, 1);
}

TEST_P(a_start_hook_with_save, creates_nothing_if_the_first_request_fails) {
  start();
  ASSERT_FALSE(order(key(), "refuse"));
  wait(1s);
  EXPECT_EQ(seen_.children, 0);
  EXPECT_EQ(balance(), 100);
  EXPECT_EQ(seen_.events, (texts{"created", "created"}));
}

TEST_P(a_start_hook_with_save, that_awaits_its_own_entity_gets_an_error) {
  code_.start = [](account_state&, const actor_start&, call_context& context) -> task<success> {
    const result<number> own = co_await this_actor<account<true>>(context).call(query());
    co_return own ? result<success>(success{}) : own.error();
  };
  start();
  const result<number> outcome = order(key());
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, errc::bad_input) << outcome.error().text;
}

TEST_P(a_start_hook_with_save, does_not_run_for_the_retry_of_a_request_that_has_erased_the_entity) {
  code_.at_once = [](account_state&, const std::string&, call_context& context) {
    this_key(context).erase();
    return error();
  };
  start();
  const entity once = key().with_attributes({.idempotency_key = "close"});
  ASSERT_TRUE(order(once));
  EXPECT_EQ(order(once).has_value(), !is_stored()) << "A stored entity erases its responses too.";
  wait(1s);
  EXPECT_EQ(seen_.events, texts{"created"});
  EXPECT_EQ(seen_.children, 0);
}

TEST_P(a_start_hook_with_save, that_only_awaits_a_call_lets_a_read_create_nothing) {
  code_.start = [](account_state&, const actor_start&, call_context& context) -> task<success> {
    co_return co_await listener_of(context).call(number());
  };
  start(1, 0, {.max_keys = 3});
  for (int index = 0; index < 10; ++index)
    EXPECT_TRUE(key(std::to_string(index)).call(query(), 10s));
  EXPECT_EQ(balance("0"), 0);
  EXPECT_EQ(seen_.received.size(), 11U);
}

TEST_P(a_start_hook_with_save, that_sends_before_it_awaits_creates_its_entity_once) {
  code_.start = [](account_state&, const actor_start&, call_context& context) -> task<success> {
    listener_of(context).send(with_value<number>(1));
    co_return co_await listener_of(context).call(with_value<number>(2));
  };
  start();
  EXPECT_EQ(balance() + balance(), 0);
  EXPECT_EQ(seen_.received, (std::vector{1, 2}));
}

class a_start_hook_in_a_cluster : public a_start_hook_with_save {};
INSTANTIATE_TEST_SUITE_P(in, a_start_hook_in_a_cluster, testing::Values(home::cluster, home::store),
                         name_of);

TEST_P(a_start_hook_in_a_cluster, gives_each_entity_its_child_on_its_new_node) {
  constexpr int entities = 12;
  const auto read_all = [&] {
    for (int index = 0; index < entities; ++index)
      key(std::to_string(index)).call(query(), 10s, [](const auto&) {});
  };
  world_.inject("node_crash", "how: stop, target: 'n2/*', from: 5s, down: 2s");
  start(3);
  world_.at(3s, read_all);
  if (is_stored()) world_.at(20s, read_all);  // A stored entity is loaded when it is needed.
  world_.at(30s, [&] {
    EXPECT_EQ(seen_.children, entities);
    EXPECT_EQ(std::ranges::count(seen_.events, "created"), entities);
    EXPECT_GT(std::ranges::count(seen_.events, is_stored() ? "loaded" : "moved"), 0);
  });
  EXPECT_TRUE(world_.run(31s).passed());
}

TEST_P(a_start_hook_in_a_cluster, leaves_a_moved_entity_its_idempotency_keys) {
  constexpr int entities = 12;
  code_.at_once = [](account_state& state, const std::string&, call_context&) {
    ++state.balance;
    return error();
  };
  int responses = 0;
  const auto deposit = [&] {
    for (int index = 0; index < entities; ++index) {
      key(std::to_string(index))
          .with_attributes({.idempotency_key = "deposit"})
          .call(command(), 10s, [&](const result<number>& response) {
            responses += response && response->value() == 101 ? 1 : 0;
          });
    }
  };
  world_.inject("node_crash", "how: stop, target: 'n2/*', from: 5s, down: 2s");
  start(3);
  world_.at(3s, deposit);
  world_.at(20s, deposit);
  EXPECT_TRUE(world_.run(25s).passed());
  EXPECT_EQ(responses, 2 * entities);
}

struct loader {
  using requests = one_of<query, command>;
  static constexpr std::size_t hangs = 1000;  // as a number of failures

  task<success> operator()(const actor_start& start, call_context& context) {
    events->emplace_back(to_string(start.reason));
    co_await context.sleep(failures == hangs ? 1h : 20ms);
    if (events->size() <= failures) co_return error{errc::unavailable, "the database is down"};
    limit = 500;
    co_return success{};
  }
  int operator()(const query& /*request*/) const { return limit; }
  void operator()(const command& /*request*/) const { throw std::runtime_error("broken"); }

  texts* events = nullptr;
  std::size_t failures = 0;
  int limit = 0;
};

/// The parameter says whether the actor is spawned.
class a_start_hook_without_save : public testing::TestWithParam<bool> {
 protected:
  actor_ref<loader> begin(std::size_t failures) {
    const auto all = world_.node("a").add_keyed<loader>(
        "loaders", {}, [=, this](const std::string&) { return loader{&events_, failures}; });
    return GetParam() ? all.spawn(&events_, failures) : all.for_key("a");
  }

  texts events_;
  simulation world_;
};
INSTANTIATE_TEST_SUITE_P(spawned, a_start_hook_without_save, testing::Bool());

TEST_P(a_start_hook_without_save, makes_the_messages_wait_also_after_a_restart) {
  const actor_ref<loader> actor = begin(0);
  EXPECT_EQ(*actor.call(query(), 1s), 500);
  actor.send(command());
  EXPECT_EQ(*actor.call(query(), 1s), 500);
  EXPECT_EQ(events_, (texts{"created", "restarted"}));
}

TEST_P(a_start_hook_without_save, outlasts_a_message_with_a_short_deadline) {
  const actor_ref<loader> actor = begin(0);
  EXPECT_EQ(actor.call(query(), 5ms).error().code, errc::deadline_exceeded);
  EXPECT_EQ(*actor.call(query(), 1s), 500);
  EXPECT_EQ(events_, texts{"created"});
}

TEST(a_start_hook_that_hangs, leaves_no_work_pending_once_its_callers_have_given_up) {
  texts events;
  simulation world;
  require_general_rules(world, {.settle_time = 20s});  // less than the minute of a hook
  keyed_service<loader> all;
  const cluster_simulation cluster(world, 1, [&](group& node, cluster_handle& /*members*/) {
    all = node.add_keyed<loader>(
        "loaders", {}, [&](const std::string&) { return loader{&events, loader::hangs}; });
  });
  for (int calls = 0; calls < 2; ++calls)
    EXPECT_EQ(all.for_key("a").call(query(), 1s).error().code, errc::deadline_exceeded);
  EXPECT_EQ(world.run(5s).violations, texts());
}

TEST_P(a_start_hook_without_save, that_returns_an_error_restarts_its_actor) {
  const actor_ref<loader> actor = begin(2);
  actor.send(query());
  EXPECT_EQ(*actor.call(query(), 1s), 500);
  EXPECT_EQ(events_, (texts{"created", "restarted", "restarted"}));
}

}  // namespace
}  // namespace troupe::test::scripted
