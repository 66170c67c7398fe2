// Accepted requests take effect once: behind many others, after a replay, through an outage and across a deploy.

#include <troupe/actors.hpp>
#include <troupe/cluster_simulation.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/timestamp.pb.h>
#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "tests/chaos/outbox/outbox_fixture.hpp"

namespace troupe::outbox_tests {
namespace {

using namespace std::chrono_literals;
using google::protobuf::Int64Value;
using google::protobuf::Timestamp;

constexpr key_recovery stored = key_recovery::store;

class accepted_requests : public outbox_fixture {
 protected:
  int rows(const std::string& condition) {
    return cluster_->handle("n1")
        .store()
        .select<int>("SELECT count(*) FROM troupe_values WHERE " + condition)
        ->at(0);
  }
  int letters() { return rows("key LIKE 'dead-letter/%'"); }
  void replay() {
    EXPECT_TRUE(world_->request(
        "n1",
        {.method = "POST", .path = "/v1/cluster/pending/replay", .parameters = {{"since", "1h"}}}));
    wait(5s);
  }
};

/// Counts its requests. Each response fills a page, and begins with the count.
struct till {
  Int64Value count;

  note operator()(const note& request, call_context& context) {
    if (request.text == "erase") this_key(context).erase();
    count.set_value(count.value() + 1);
    return {concat({std::to_string(count.value()), " ", std::string(6200, 'x')})};
  }
  [[nodiscard]] Int64Value save() const { return count; }
  void restore(const Int64Value& saved) { count = saved; }
};

class a_hot_key : public accepted_requests, public testing::WithParamInterface<bool> {
 protected:
  static constexpr int sales = 140;  // more than the ring has pages

  void fill(std::optional<std::uint64_t> max_bytes = {}) {
    start(1, [max_bytes](group& /*node*/, cluster_handle& members) {
      members.add_keyed<till>("tills", {.recovery = stored,
                                        .idle_time = 5s,
                                        .pipelined_commits = GetParam(),
                                        .max_remembered_bytes = max_bytes});
    });
    for (int number = 1; number <= sales; ++number) first_responses_.push_back(sell(number));
  }
  static std::string count_in(const result<note>& response) {
    return response ? response->text.substr(0, response->text.find(' '))
                    : std::string(to_string(response.error().code));
  }
  service<note, note> sale(int number) {
    return cluster_->service<note, note>("n1", "tills", "a")
        .with_attributes({.idempotency_key = std::to_string(number)});
  }
  std::string sell(int number) { return count_in(sale(number).call({}, 10s)); }

  std::vector<std::string> first_responses_;
};
INSTANTIATE_TEST_SUITE_P(pipelined_or_not, a_hot_key, testing::Bool());

TEST_P(a_hot_key, repeats_each_response_also_after_it_was_unloaded) {
  fill();
  for (const duration pause : {0s, 10s}) {
    wait(pause);
    for (const int number : {1, 11, 12, sales}) EXPECT_EQ(sell(number), std::to_string(number));
  }
  EXPECT_EQ(sale(1).call({"another"}, 10s).error().code, errc::bad_input);
  EXPECT_EQ(sell(sales + 1), std::to_string(sales + 1));
}

TEST_P(a_hot_key, keeps_the_order_of_calls_that_wait_for_a_lookup_and_runs_no_twin) {
  fill();
  std::vector<std::string> counts(4);
  const auto keep_as = [&counts](std::size_t index) {
    return [&counts, index](const result<note>& response) { counts[index] = count_in(response); };
  };
  sale(200).call({}, 10s, keep_as(0));
  cluster_->service<note, note>("n1", "tills", "a").call({}, 10s, keep_as(1));
  sale(200).call({}, 10s, keep_as(2));
  sale(2).call({}, 10s, keep_as(3));
  wait(1s);
  EXPECT_EQ(counts, (std::vector<std::string>{"141", "142", "141", "2"}));
}

TEST_P(a_hot_key, without_room_rejects_new_idempotency_keys_and_forgets_none) {
  fill(10'000);
  EXPECT_EQ(first_responses_.at(130), "131");
  EXPECT_EQ(first_responses_.at(131), "overloaded");
  EXPECT_FALSE(sale(sales).call({}, 10s).error().may_have_run);
  EXPECT_EQ(sell(1), "1");
  EXPECT_TRUE(ask("tills", "a").starts_with("132 "));
}

TEST_P(a_hot_key, that_is_erased_leaves_no_response_and_lets_nothing_run_again) {
  fill();
  ask("tills", "a", "erase");
  wait(1s);
  EXPECT_EQ(rows("length(value) > 6000"), 0);
  EXPECT_EQ(sell(1), "bad_input");
}

TEST_F(accepted_requests, sends_wait_for_a_silent_store_and_take_effect_once_in_their_order) {
  start(3, [](group& /*node*/, cluster_handle& members) {
    members.add_keyed<diary>("diaries", {.recovery = stored});
  });
  world_->inject("store_stall", "from: 1s, lasts: 30s");
  std::string expected;
  for (int number = 0; number < 30; ++number) {
    const note entry{concat({std::to_string(number), " "})};
    expected += entry.text;
    world_->at(number * 100ms,
               [this, entry] { cluster_->service<note, note>("n1", "diaries", "d").send(entry); });
  }
  play(50s, [&] { EXPECT_EQ(ask("diaries", "d"), expected); });
}

void add_senders(cluster_handle& members, const std::string& receiver) {
  const scripted_key sender{[receiver](const note& request, const key_context& key) {
    return key.send(receiver, "d", request), error{};
  }};
  members.add_keyed<scripted_key>("senders", {.recovery = stored, .give_up_after = 1s},
                                  [sender](const std::string& /*key*/) { return auto(sender); });
}

TEST_F(accepted_requests, each_replay_of_a_send_that_was_given_up_has_its_idempotency_key) {
  std::set<std::string> keys;
  int attempts = 0;
  start(1, [&](group& node, cluster_handle& members) {
    add_senders(members, "plain");
    node.add_function("plain", [&](const note& /*request*/, call_context& context) -> result<note> {
      keys.insert(context.attributes().idempotency_key);
      ++attempts;
      return error{errc::unavailable, "it has run, but nobody hears of that"};
    });
  });
  ask("senders", "a", "x");
  wait(5s);
  for (int round = 0; round < 2; ++round) {
    ASSERT_EQ(letters(), 1);
    attempts = 0;
    replay();
    EXPECT_GT(attempts, 0);
  }
  EXPECT_EQ(keys.size(), 1U);
}

struct slow_diary : diary {
  task<note> operator()(const note& entry, call_context& context) {
    co_await context.sleep(300ms);
    co_return diary::operator()(entry);
  }
};

TEST_F(accepted_requests, a_replay_runs_only_those_given_up_sends_that_have_not_arrived) {
  start(2, [](group& /*node*/, cluster_handle& members) { add_senders(members, "diaries"); });
  cluster_->add_node("n3", [](group& /*node*/, cluster_handle& members) {
    members.add_keyed<slow_diary>("diaries", {.recovery = stored});
  });
  wait(2s);
  const auto send_at = [this](duration time, const char* text) {
    world_->at(time, [this, text] {
      cluster_->service<note, note>("n1", "senders", "a").send(note{text});
    });
  };
  send_at(1s, "a");
  world_->inject("partition", "how: alone, target: 'n3/*', from: 1200ms, lasts: 25s");
  send_at(5s, "b");
  send_at(40s, "c");
  play(45s, [this] {
    EXPECT_EQ(ask("diaries", "d"), "ac");
    EXPECT_EQ(letters(), 2);
    replay();
    EXPECT_EQ(ask("diaries", "d"), "acb");
    EXPECT_EQ(letters(), 0);
  });
}

Int64Value amount_of(std::int64_t value) {
  Int64Value amount;
  amount.set_value(value);
  return amount;
}

/// It knows only the first field of its state, which it copies.
struct old_card {
  using requests = one_of<note>;

  note operator()(const note& /*visit*/) { return {std::to_string(++visits)}; }
  [[nodiscard]] Int64Value save() const { return amount_of(visits); }
  void restore(const Int64Value& saved) { visits = saved.value(); }

  std::int64_t visits = 0;
};

/// It also takes points, and keeps them in a second field.
struct new_card {
  using requests = one_of<note, Int64Value>;

  note operator()(const note& request, call_context& context) {
    if (request.text == "timer") this_key(context).set_timer("points", 25s, amount_of(100));
    return {concat({std::to_string(state.seconds()), " ", std::to_string(state.nanos())})};
  }
  void operator()(const Int64Value& points) {
    state.set_nanos(state.nanos() + static_cast<int>(points.value()));
  }
  [[nodiscard]] Timestamp save() const { return state; }
  void restore(const Timestamp& saved) { state = saved; }

  Timestamp state;
};

/// The node n2 runs the old release from about the 2nd to the 40th second.
class a_deploy : public accepted_requests, public testing::WithParamInterface<key_recovery> {
 protected:
  template <class Card>
  static void install(group& /*node*/, cluster_handle& members) {
    members.add_keyed<Card>("cards", {.recovery = GetParam()});
    add_scripted_keys(members, 100, [](const note& card, const key_context& key) {
      return key.send("cards", card.text, amount_of(10)), error{};
    });
  }
  void SetUp() override {
    start(3, install<new_card>);
    cluster_->deploy(2s, install<old_card>, {"n2"});
    cluster_->roll_back(40s);
  }
  actor_ref<new_card> card(const std::string& name) {
    return cluster_->keys_of<new_card>("n1", "cards").for_key(name);
  }
  std::string visits_and_points(const std::string& name) {
    const result<note> response = card(name).call(note(), 10s);
    return response ? response->text : response.error().text;
  }

  const std::vector<std::string> names_{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"};
};
INSTANTIATE_TEST_SUITE_P(recoveries, a_deploy, testing::Values(key_recovery::empty, stored));

TEST_P(a_deploy, has_sends_and_timers_of_a_new_kind_wait_for_a_member_that_knows_it) {
  for (const std::string& name : names_) {
    ASSERT_TRUE(card(name).call(note{"timer"}, 10s));
    world_->at(20s, [this, name] {
      card(name).send(amount_of(1));
      cluster_->service<note, note>("n1", "senders", name).send(note{name});
    });
  }
  play(90s, [this] {
    for (const std::string& name : names_) EXPECT_EQ(visits_and_points(name), "0 111") << name;
    EXPECT_EQ(letters(), 0);
  });
}

TEST_P(a_deploy, loses_no_field_to_the_changes_of_a_release_that_lacks_it) {
  for (const std::string& name : names_) {
    ASSERT_TRUE(card(name).call(amount_of(7), 10s));
    world_->at(20s, [this, name] {
      for (int visit = 0; visit < 3; ++visit) card(name).send(note());
    });
  }
  play(60s, [this] {
    std::set<std::string> outcomes;
    for (const std::string& name : names_) outcomes.insert(visits_and_points(name));
    EXPECT_EQ(outcomes, (std::set<std::string>{"0 7", "3 7"}));
  });
}

TEST_F(accepted_requests, an_outbox_and_timers_need_no_option_and_no_bound_turns_them_off) {
  start(1, [](group& /*node*/, cluster_handle& members) {
    const scripted_key sender{[](const note& request, const key_context& key) {
      if (request.text.empty()) key.set_timer("later", 1s, note{"rung"});
      return key.send("diaries", "d", request), error{};
    }};
    members.add_keyed<scripted_key>("senders", {.recovery = stored},
                                    [sender](const std::string& /*key*/) { return auto(sender); });
    members.add_keyed<diary>("diaries", {.recovery = stored});
  });
  EXPECT_EQ(ask("senders", "a"), "ok");
  wait(2s);
  EXPECT_EQ(ask("diaries", "d"), "rung");
  for (const keyed_options& wrong :
       {keyed_options{.max_timers = 0}, keyed_options{.recovery = stored, .max_outbox = 0},
        keyed_options{.max_outbox = 1}, keyed_options{.max_remembered_bytes = 0}})
    EXPECT_THROW(cluster_->handle("n1").add_keyed<diary>("wrong", wrong), std::invalid_argument);
}

}  // namespace
}  // namespace troupe::outbox_tests
