#include <troupe/actors.hpp>
#include <troupe/simulation_rules.hpp>

#include <gtest/gtest.h>

#include "tests/support/without_general_rules.hpp"

namespace troupe::test::simulated_actors {
namespace {

using namespace std::chrono_literals;

struct diary {
  struct read {};
  struct quit {};
  struct remind {
    duration delay;
  };
  using requests = one_of<char, read, quit, remind>;

  void operator()(char letter, call_context& context) {
    context.simulated_cost(10ms);
    text += letter;
  }
  std::string operator()(read /*request*/) const { return text; }
  void operator()(quit /*request*/, call_context& context) { this_key(context).erase(); }
  void operator()(remind request, call_context& context) {
    this_key(context).set_timer("reminder", request.delay, '!');
  }

  std::string text;
};

class a_simulated_actor : public testing::Test {
 protected:
  static std::string text_of(const actor_ref<diary>& actor) {
    const result<std::string> text = actor.call(diary::read{}, 5s);
    return text ? *text : text.error().text;
  }
  void expect_in_the_end(const actor_ref<diary>& actor, const std::string& text) {
    world_.require(text, [actor, text] { return text_of(actor) == text; });
  }
  void play(duration time) {
    const simulation_report report = world_.run(time);
    EXPECT_TRUE(report.passed()) << report;
  }

  simulation world_{without_general_rules()};
  keyed_service<diary> diaries_ = world_.node("a").add_keyed<diary>("diaries");
};

TEST_F(a_simulated_actor, keeps_its_handles_but_not_its_state_over_a_crash_of_the_node) {
  const std::vector actors{diaries_.for_key("ann"), diaries_.new_key(),
                           world_.node("a").add<diary>("single")};
  world_.inject("node_crash", "from: 2s, down: 2s");
  for (const actor_ref<diary>& actor : actors) {
    world_.at(1s, [actor] { EXPECT_FALSE(actor.send('a')); });
    world_.at(3s, [actor] { EXPECT_EQ(actor.send('b').code, errc::unavailable); });
    world_.at(8s, [actor] { EXPECT_FALSE(actor.send('c')); });
    expect_in_the_end(actor, "c");
  }
  actor_ref<diary> named_while_down;
  world_.at(3s, [&] { named_while_down = diaries_.for_key("bob"); });
  world_.at(8s, [&] {
    named_while_down.send('d');
    EXPECT_NE(diaries_.new_key().key(), actors[1].key());
  });
  expect_in_the_end(diaries_.for_key("bob"), "d");
  play(10s);
}

TEST_F(a_simulated_actor, notifies_its_watcher_once) {
  const actor_ref<diary> watcher = diaries_.for_key("ann");
  const actor_ref<diary> child = diaries_.new_key();
  watcher.send('a');
  EXPECT_FALSE(child.watch(watcher, 'x'));
  EXPECT_EQ(text_of(watcher), "a");
  child.send(diary::quit{});
  child.send(diary::quit{});
  expect_in_the_end(watcher, "ax");
  play(1s);
}

TEST_F(a_simulated_actor, lets_a_sender_wait_for_room_in_virtual_time) {
  const auto narrow =
      world_.node("a").add_keyed<diary>("narrow", {.max_messages = 8}).for_key("ann");
  const std::string text = "more letters than its mailbox holds";
  for (const char letter : text) EXPECT_FALSE(narrow.send_when_ready(letter, 1s));
  EXPECT_EQ(text_of(narrow), text);
}

TEST_F(a_simulated_actor, empties_its_mailbox_before_the_rules_are_checked) {
  const actor_ref<diary> actor = diaries_.for_key("ann");
  for (int count = 0; count < 1000; ++count) actor.send('a');
  expect_in_the_end(actor, std::string(1000, 'a'));
  play(1s);
}

TEST_F(a_simulated_actor, has_its_timers_awaited_by_the_general_rules) {
  require_general_rules(world_);
  diaries_.for_key("ann").send(diary::remind{30s});
  expect_in_the_end(diaries_.for_key("ann"), "!");
  play(1s);
}

TEST_F(a_simulated_actor, that_was_spawned_ends_with_a_crash_of_its_node_which_runs_no_hook) {
  struct witness {
    using requests = one_of<int>;
    void operator()(int /*number*/) const {}
    void operator()(const actor_end& /*end*/, call_context& /*context*/) const { ++*ends; }
    int* ends;
  };
  int ends = 0;
  const auto witnesses = world_.node("a").add_spawned<witness>("witnesses");
  const actor_ref<witness> early = witnesses.spawn(&ends);
  world_.inject("node_crash", "from: 2s, down: 2s");
  world_.at(3s, [&] { EXPECT_EQ(witnesses.spawn(&ends).send(1).code, errc::unavailable); });
  world_.at(8s, [&] {
    EXPECT_TRUE(early.send(1));
    EXPECT_FALSE(witnesses.spawn(&ends).send(1));
    EXPECT_EQ(ends, 0);
  });
  play(10s);
  EXPECT_EQ(ends, 1);
}

TEST_F(a_simulated_actor, gets_its_timers_and_notices_although_faults_strike_their_way) {
  const actor_ref<diary> watcher = diaries_.for_key("watcher");
  watcher.send('a');
  std::vector<actor_ref<diary>> actors(100);
  for (actor_ref<diary>& actor : actors) {
    actor = diaries_.spawn();
    actor.watch(watcher, 'x');
    ASSERT_TRUE(actor.call(diary::remind{2s}, 1s));
    world_.at(3s, [actor] { actor.stop(); });
  }
  world_.inject("crash", "target: '*/worker-*', share: 20%, from: 1s, lasts: 10s");
  for (int second = 0; second < 10; ++second) {
    const actor_ref<diary> each = diaries_.for_key(std::to_string(second));
    ASSERT_TRUE(each.call(diary::remind{1s * second + 1500ms}, 1s));
    expect_in_the_end(each, "!");
  }
  expect_in_the_end(watcher, 'a' + std::string(100, 'x'));
  play(60s);
}

TEST_F(a_simulated_actor, has_the_same_handle_inside_and_outside) {
  struct mirror {
    actor_ref<mirror> operator()(int /*number*/, call_context& context) const {
      return this_actor<mirror>(context);
    }
  };
  const auto of_a = world_.node("a").add_keyed<mirror>("mirrors");
  const auto of_b = world_.node("b").add_keyed<mirror>("mirrors");
  for (const actor_ref<mirror>& actor : {of_a.for_key("a"), of_a.spawn()}) {
    const result<actor_ref<mirror>> inside = actor.call(1, 1s);
    EXPECT_TRUE(inside && *inside == actor);
  }
  EXPECT_NE(of_a.for_key("a"), of_b.for_key("a"));
}

TEST_F(a_simulated_actor, that_nothing_can_reach_breaks_the_rule_of_lifetimes) {
  require_general_rules(world_);
  const actor_ref<diary> kept = diaries_.spawn();
  diaries_.spawn().send('a');
  diaries_.spawn().send(diary::quit{});
  EXPECT_EQ(world_.run(1s).violations,
            std::vector<std::string>{"lifetime: 1 spawned actors of 'diaries' have no parent, "
                                     "handle or timer, and never end"});
}

TEST_F(a_simulated_actor, writes_its_log_where_the_simulation_says) {
  struct lines final : log_sink {
    [[nodiscard]] bool wants(log_level level) const noexcept override {
      return level >= log_level::warn;
    }
    void write(log_level /*level*/, std::string_view event, std::span<const log_field> fields,
               const log_context& /*context*/) noexcept override {
      text += fields.front().value + ' ' + std::string(event);
    }
    std::string text;
  };
  const auto sink = std::make_shared<lines>();
  world_.log_to(sink);
  diaries_.for_key("").send('a');
  EXPECT_EQ(sink->text, "a message_lost");
}

}  // namespace
}  // namespace troupe::test::simulated_actors
