#include <troupe/async_store.hpp>
#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <set>

namespace troupe {
namespace {

using namespace std::chrono_literals;

struct phrase {
  std::string text;

  [[nodiscard]] google::protobuf::BytesValue to_proto() const {
    google::protobuf::BytesValue message;
    message.set_value(text);
    return message;
  }
  static phrase from_proto(const google::protobuf::BytesValue& message) {
    return {message.value()};
  }
};

/// Appends each request to its state, unless it is an order.
struct notebook {
  std::string notes;

  task<phrase> operator()(const phrase& request, call_context& context) {
    const std::string& order = request.text;
    const key_context key = this_key(context);
    if (order == "erase") key.erase();
    if (order == "peek") key.release();
    if (order == "remind" || order == "remind and fail") key.set_timer("bell", 10s, phrase{"!"});
    if (order == "nag") key.set_timer("nag", 1s, phrase{"remind and fail"});
    if (order == "forget") key.cancel_timer("bell");
    if (order.size() == 1) notes += order;
    if (order == "peek" || order == "z") co_await context.sleep(1s);
    if (order == "remind and fail") co_return error{errc::bad_input, "no"};
    co_return phrase{order == "peek" ? notes + order : notes};
  }
  [[nodiscard]] phrase save() const { return {notes}; }
  void restore(const phrase& saved) { notes = saved.text; }
};

std::string outcome_of(const result<phrase>& response) {
  return response ? response->text : std::string(to_string(response.error().code));
}

cluster_simulation::installer notebooks(key_recovery recovery) {
  return [recovery](group& /*node*/, cluster_handle& cluster) {
    cluster.add_keyed<notebook>("notes", {.recovery = recovery, .max_timers = 2});
  };
}

TEST(a_key_of_a_minority, confirms_nothing_from_its_mailbox_after_its_tenure) {
  simulation world;
  const cluster_simulation cluster(world, 3, notebooks(key_recovery::empty));
  world.inject("partition", "how: alone, from: 2s, lasts: 20s");
  std::map<std::string, int> outcomes;  // on the node that is cut off, after 2.4 s
  bool is_late = false;
  world.at(4400ms, [&] { is_late = true; });
  for (int call = 0; call < 3 * 6 * 6; ++call) {
    world.at(1500ms, [&, node = "n" + std::to_string(1 + (call % 3)), key = call / 18] {
      cluster.service<phrase, phrase>(node, "notes", node + std::to_string(key))
          .call({"z"}, 15s, [&, node](const result<phrase>& response) {
            if (is_late && cluster.handle(node).view().partitioned)
              ++outcomes[response ? "confirmed" : "failed"];
          });
    });
  }
  std::ignore = world.run(20s);
  EXPECT_EQ(outcomes["confirmed"], 0);
  EXPECT_GT(outcomes["failed"], 0);
}

class a_simulated_key : public testing::TestWithParam<key_recovery> {
 protected:
  std::string ask(const std::string& text, const std::string& key = "k") {
    return outcome_of(cluster_.service<phrase, phrase>("n1", "notes", key).call({text}, 1min));
  }
  void begin(const std::string& text, const call_attributes& attributes = {}) {
    cluster_.service<phrase, phrase>("n2", "notes", "k")
        .with_attributes(attributes)
        .call({text}, 1min,
              [this](const auto& response) { ended_.push_back(outcome_of(response)); });
    wait(100ms);
  }
  void wait(duration time) {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }

  std::vector<std::string> ended_;
  simulation world_;
  cluster_simulation cluster_{world_, 3, notebooks(GetParam())};
};

INSTANTIATE_TEST_SUITE_P(in, a_simulated_key,
                         testing::Values(key_recovery::empty, key_recovery::store),
                         [](const auto& recovery) {
                           return recovery.param == key_recovery::store ? "store" : "memory";
                         });

TEST_P(a_simulated_key, has_one_request_at_a_time_unless_that_releases_it) {
  EXPECT_EQ(ask("a"), "a");
  for (const char* text : {"z", "b", "peek", "c"}) begin(text);
  wait(3s);
  EXPECT_EQ(ended_, (std::vector<std::string>{"az", "azb", "azbc", "azbpeek"}));
  EXPECT_EQ(ask("read"), "azbc");
}

TEST_P(a_simulated_key, is_new_after_it_was_erased_with_its_timer) {
  for (const char* text : {"a", "remind", "erase"}) EXPECT_EQ(ask(text), "a");
  wait(11s);
  EXPECT_EQ(ask("b"), "b");
  EXPECT_EQ(ask("erase", "never used"), "");
  EXPECT_EQ(ask("erase"), "b");
  EXPECT_EQ(
      *cluster_.handle("n1").store().query("SELECT * FROM troupe_values WHERE key != 'requests'"),
      store::sql_rows{});
}

TEST_P(a_simulated_key, gets_the_request_of_a_timer_once_unless_that_was_never_kept) {
  EXPECT_EQ(ask("remind") + ask("remind", "cancelled"), "");
  EXPECT_EQ(ask("forget", "cancelled"), "");
  EXPECT_EQ(ask("remind and fail", "failed"), "bad_input");
  wait(9s);
  EXPECT_EQ(ask("read"), "");
  wait(2s);
  EXPECT_EQ(ask("read"), "!");
  wait(40s);
  EXPECT_EQ(ask("read") + ask("read", "cancelled") + ask("read", "failed"), "!");
}

TEST_P(a_simulated_key, runs_its_other_timers_while_one_keeps_failing) {
  EXPECT_EQ(ask("nag") + ask("remind"), "");
  wait(12s);
  EXPECT_EQ(ask("read"), "!");
}

TEST(a_key_that_responds_later, gets_no_callback_after_its_worker_has_ended) {
  struct forwarder {
    service<phrase, phrase> slow;
    int* callbacks;
    void operator()(const phrase& request, call_context& context,
                    const reply<phrase>& respond) const {
      slow.call(request, context, [this, respond](const result<phrase>& response) {
        ++*callbacks;
        respond(response);
      });
      if (request.text == "now") respond(request);
    }
    [[nodiscard]] static phrase save() { return {}; }
    static void restore(const phrase& /*saved*/) {}
  };
  int callbacks = 0;
  simulation world;
  const cluster_simulation cluster(world, 1, [&](group& node, cluster_handle& members) {
    const auto slow =
        node.add_function("slow", [](const phrase& request, call_context& context) -> task<phrase> {
          co_await context.sleep(1s);
          co_return request;
        });
    members.add_keyed<forwarder>(
        "keys", {}, [&callbacks, slow](const std::string&) { return forwarder{slow, &callbacks}; });
  });
  const auto key = cluster.service<phrase, phrase>("n1", "keys", "k");
  EXPECT_EQ(outcome_of(key.call({"now"}, 5s)), "now");
  EXPECT_EQ(outcome_of(key.call({"too late"}, 500ms)), "deadline_exceeded");
  EXPECT_EQ(outcome_of(key.call({"later"}, 5s)), "later");
  EXPECT_LE(callbacks, 2) << "The error of the second call may come just before its deadline.";
}

TEST_P(a_simulated_key, takes_its_timer_to_its_next_node) {
  const std::string keys = "abcdefgh%\xff";
  for (const char key : keys) EXPECT_EQ(ask("remind", {key}), "");
  cluster_.handle("n2").drain();
  cluster_.handle("n3").drain();
  wait(12s);
  for (const char key : keys) EXPECT_EQ(ask("read", {key}), "!") << key;
}

TEST_P(a_simulated_key, keeps_nothing_of_requests_that_another_node_has_cancelled) {
  cluster_.handle("n2").drain();
  wait(1s);
  std::stop_source source;
  for (const char* text : {"z", "b"}) begin(text, {.cancel = source.get_token()});
  source.request_stop();
  begin("c");
  EXPECT_EQ(ended_, (std::vector<std::string>{"cancelled", "cancelled", "c"}));
}

TEST_P(a_simulated_key, keeps_the_order_of_local_calls_that_wait_in_different_ways) {
  for (const char* node : {"n1", "n3"}) cluster_.handle(node).drain();
  wait(1s);
  const std::stop_source source;
  for (const char* text : {"z", "a", "peek", "b"}) begin(text);
  begin("c", {.cancel = source.get_token()});
  begin("d");
  const auto key = cluster_.service<phrase, phrase>("n2", "notes", "k");
  EXPECT_EQ(outcome_of(key.call({"e"}, 100ms)), "deadline_exceeded");
  EXPECT_TRUE(ended_.empty());
  wait(3s);
  EXPECT_EQ(ended_, (std::vector<std::string>{"z", "za", "zab", "zabc", "zabcd", "zapeek"}));
}

TEST_P(a_simulated_key, moves_while_local_calls_wait_for_it) {
  for (const char* node : {"n1", "n3"}) cluster_.handle(node).drain();
  wait(1s);
  for (const char* text : {"z", "a", "a"}) begin(text);
  cluster_.handle("n1").resume();
  cluster_.handle("n2").drain();
  wait(5s);
  EXPECT_EQ(ask("read").size(), 3U);
  EXPECT_EQ(cluster_.handle("n2").view().keys, 0U);
}

TEST_P(a_simulated_key, repeats_its_response_to_an_idempotency_key) {
  for (int round = 0; round < 2; ++round) begin("a", {.idempotency_key = "order-1"});
  EXPECT_EQ(ended_.at(1), "a");
}

struct ledger {
  explicit ledger(lease granted) : held(std::move(granted)) {}
  result<phrase> operator()(const phrase& /*request*/) const {
    const auto before = held.get("count");
    if (!before) return before.error();
    phrase next{std::to_string(std::stoi(before->value_or("0")) + 1)};
    if (auto problem = held.put("count", next.text)) return problem;
    return next;
  }
  lease held;
};

simulation_report play_everything(const simulation_options& options) {
  simulation world(options);
  const cluster_simulation cluster(world, 3, [](group& node, cluster_handle& members) {
    notebooks(key_recovery::store)(node, members);
    members.add_singleton<ledger>("ledger", {.retries = {.attempts = 1}});
    const async_store database(node, "database", members.store());
    node.add_function("echo", [database](const phrase& request) -> task<phrase> {
      const auto rows = co_await database.query("SELECT $1", request.text);
      if (!rows) co_return rows.error();
      co_return phrase{rows->at(0).at(0)};
    });
  });
  world.inject("store_stall", "name: slow, delay: 300ms, from: 1s, lasts: 2s");
  world.inject("partition", "how: alone, from: 3s, lasts: 5s");
  world.inject("store_stall", "name: down, from: 9s, lasts: 3s");
  world.inject("node_crash", "target: 'n2/*', from: 13s, down: 1s");
  world.inject("loss", "of: responses, share: 10%, target: '*/echo/workers/*'");
  world.inject("crash", "when: after, share: 10%, target: '*/notes/workers/*'");
  std::set<std::string> counts;
  std::set<std::size_t> lengths;
  const auto letter = [](rng& /*random*/) { return phrase{"a"}; };
  for (const char* node : {"n1", "n2", "n3"}) {
    const auto load = [&](const char* name, std::function<bool(const std::string&)> holds) {
      world.load(cluster.service<phrase, phrase>(node, name, "k"),
                 {.rate = 5,
                  .request = letter,
                  .on_response = [&world, name, holds = std::move(holds)](
                                     const phrase&, const result<phrase>& response) {
                    if (response && !holds(response->text)) world.violate(name);
                  }});
    };
    load("ledger", [&](const std::string& text) { return counts.insert(text).second; });
    load("notes", [&](const std::string& text) { return lengths.insert(text.size()).second; });
    load("echo", [](const std::string& text) { return text == "a"; });
  }
  world.require("all serve again", [&] {
    return std::ranges::all_of(std::array{"ledger", "notes", "echo"}, [&](const char* name) {
      return cluster.service<phrase, phrase>("n2", name, "k").call({"a"}, 20s).has_value();
    });
  });
  return world.run(22s);
}

TEST(a_simulated_cluster, gives_no_count_twice_whatever_fails) {
  const auto found = explore(3, play_everything);
  EXPECT_TRUE(found.passed()) << found;
}

TEST(a_simulated_cluster, repeats_its_run_for_the_same_seed) {
  const std::uint64_t hash = play_everything({.seed = 7}).hash;
  EXPECT_EQ(play_everything({.seed = 7}).hash, hash);
}

TEST(a_crash_after_the_handler, shows_that_a_request_is_not_safe_to_repeat) {
  const auto executions_beyond_responses = [](const std::string& fault, const std::string& kind) {
    simulation world;
    int surplus = 0;
    const auto count =
        world.node("n").add_function("count", [&](const int&) { ++surplus; }, {.idempotent = true});
    world.inject(fault, "share: 5%, target: '*/workers/*', " + kind);
    world.load(count,
               {.request = [](rng&) { return 0; },
                .on_response = [&](const int&, const auto& end) { surplus -= end ? 1 : 0; }});
    EXPECT_TRUE(world.run(3s).passed());
    return surplus;
  };
  EXPECT_EQ(executions_beyond_responses("crash", "when: before"), 0);
  EXPECT_GT(executions_beyond_responses("crash", "when: after"), 0);
  EXPECT_EQ(executions_beyond_responses("loss", "of: messages"), 0);
  EXPECT_GT(executions_beyond_responses("loss", "of: responses"), 0);
}

}  // namespace
}  // namespace troupe
