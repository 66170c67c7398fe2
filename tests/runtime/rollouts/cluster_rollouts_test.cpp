#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>

#include "tests/runtime/rollouts/simulated_shop.hpp"

namespace troupe::test {
namespace {

using number = google::protobuf::Int32Value;

struct constant {
  int value = 1;
  double error_fraction = 0;

  result<number> operator()(const number& /*request*/, call_context& context) const {
    if (context.random().chance(error_fraction)) return error{errc::internal, "a defect"};
    number response;
    response.set_value(value);
    return response;
  }
};

class a_cluster_with_rollouts : public testing::Test {
 protected:
  void add_node(const std::string& name, const cluster_simulation::installer& install) {
    cluster_.add_node(name, install, {rollouts_module()});
    names_.push_back(name);
  }
  void add_nodes_with_both(int count, double errors_on_last = 0) {
    for (int index = 1; index <= count; ++index) {
      add_node(std::string("n").append(std::to_string(index)),
               [errors = index == count ? errors_on_last : 0](group& node, cluster_handle&) {
                 node.add_function("pricing", constant{1});
                 node.add_version_workers(
                     "pricing", "2.0", [errors](worker_context&) { return constant{2, errors}; });
               });
    }
    wait(2s);
  }
  void wait(duration time) {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }
  rollouts_handle& on(const std::string& name) { return world_.find_module<rollouts_handle>(name); }
  service<number, number> prices(const std::string& name) {
    return cluster_.service<number, number>(name, "pricing");
  }
  int version_on(const std::string& name, const std::string& key = {}) {
    const result<number> response = prices(name).with_attributes({.routing_key = key}).call({}, 1s);
    return response ? response->value() : 0;
  }
  void load_all() {
    for (const std::string& name : names_)
      world_.load(prices(name), {.rate = 100, .request = [](rng&) { return number(); }});
  }

  simulation world_;
  cluster_simulation cluster_{world_, 0, {}};
  std::vector<std::string> names_;
};

TEST_F(a_cluster_with_rollouts, gives_a_key_the_same_version_on_each_node) {
  add_nodes_with_both(3);
  ASSERT_FALSE(on("n1").start("pricing", {"2.0"}, {.steps = {{50}}}));
  wait(1s);
  std::set<int> seen;
  for (const char* key : {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"}) {
    const int first = *seen.insert(version_on("n1", key)).first;
    EXPECT_EQ(version_on("n2", key), first);
    EXPECT_EQ(version_on("n3", key), first);
  }
  EXPECT_EQ(seen, (std::set{1, 2}));
}

TEST_F(a_cluster_with_rollouts, follows_a_rollback_and_a_kill_switch_within_one_period) {
  add_nodes_with_both(5);
  const auto gate = on("n5").gate("checkout", true);
  EXPECT_TRUE(on("n2").change_gate("checkout", {gate_order::action::off}));  // It may be mistyped.
  ASSERT_FALSE(on("n2").change_gate("checkout", {gate_order::action::on}));
  ASSERT_FALSE(on("n1").activate("pricing", "2.0"));
  wait(1s);
  ASSERT_FALSE(on("n2").roll_back("pricing"));
  ASSERT_FALSE(on("n2").change_gate("checkout", {gate_order::action::off}));
  EXPECT_EQ(version_on("n2"), 1);
  wait(251ms);
  for (const std::string& name : names_) EXPECT_EQ(version_on(name), 1);
  EXPECT_FALSE(gate->is_open());
}

TEST_F(a_cluster_with_rollouts, sends_a_new_program_on_one_node_only_its_share) {
  for (const char* name : {"n1", "n2"})
    add_node(name, [](group& node, cluster_handle&) { node.add_function("pricing", constant{1}); });
  wait(1s);
  add_node("n3", [](group& node, cluster_handle&) {
    node.add_function("pricing", constant{2}, {.version = "2.0"});
  });
  wait(3s);
  const auto new_calls_on = [&](const std::string& name) {
    int count = 0;
    for (int call = 0; call < 200; ++call) count += version_on(name) - 1;
    return count;
  };
  EXPECT_EQ(new_calls_on("n3"), 0);
  const auto receipt = std::make_shared<call_receipt>();
  const auto pinned = cluster_.handle("n1").service<number, number>("pricing", {.member = "n2"});
  EXPECT_EQ(pinned.with_attributes({.version = "2.0", .receipt = receipt}).call({}, 1s)->value(),
            2);
  EXPECT_EQ(receipt->version, "2.0");
  ASSERT_FALSE(on("n1").start("pricing", {"2.0"}, {.steps = {{25}}}));
  wait(1s);
  for (const std::string& name : names_) EXPECT_NEAR(new_calls_on(name), 50, 20) << name;
  ASSERT_FALSE(on("n2").promote("pricing"));
  wait(1s);
  EXPECT_EQ(new_calls_on("n1"), 200);
}

TEST_F(a_cluster_with_rollouts, does_not_switch_to_a_new_program_when_the_old_nodes_restart) {
  add_node("n1", [](group& node, cluster_handle&) { node.add_function("pricing", constant{1}); });
  wait(1s);
  add_node("n2", [](group& node, cluster_handle&) {
    node.add_function("pricing", constant{2}, {.version = "2.0"});
  });
  world_.inject("node_crash", "target: 'n1/*', from: 5s, down: 10s");
  world_.require("1.0 stays", [&] { return on("n2").status("pricing")->active == "1.0"; });
  const simulation_report report = world_.run(25s);
  EXPECT_TRUE(report.passed()) << report;
}

TEST_F(a_cluster_with_rollouts, rolls_back_errors_on_one_node_while_its_judges_die) {
  add_nodes_with_both(3, 0.05);
  ASSERT_FALSE(on("n1").start("pricing", {"2.0"}));
  load_all();
  world_.inject("node_crash", "name: first, target: 'n1/*', from: 1s, down: 8s");
  world_.inject("node_crash", "name: second, target: 'n2/*', from: 12s, down: 5s");
  world_.require("it is rolled back",
                 [&] { return on("n3").status("pricing")->phase == rollout_phase::rolled_back; });
  const simulation_report report = world_.run(40s);
  EXPECT_TRUE(report.passed()) << report;
}

TEST_F(a_cluster_with_rollouts, promotes_a_good_version_while_its_keepers_are_killed) {
  add_nodes_with_both(3);
  ASSERT_FALSE(on("n1").start("pricing", {"2.0"}, quick_steps()));
  load_all();
  world_.inject("crash", "how: kill, target: '*/services/rollouts', every: 500ms");
  world_.require("it is promoted", [&] { return on("n3").status("pricing")->active == "2.0"; });
  const simulation_report report = world_.run(20s);
  EXPECT_TRUE(report.passed() && report.errors.empty() && report.restarts > 10) << report;
}

TEST_F(a_cluster_with_rollouts, has_no_ready_node_that_answers_with_its_own_new_version) {
  add_node("n1", [](group& node, cluster_handle&) { node.add_function("pricing", constant{1}); });
  wait(1s);
  add_node("n2", [](group& node, cluster_handle&) {
    node.add_function("pricing", constant{2}, {.version = "2.0"});
  });
  for (int round = 0;
       world_.request("n2", {.method = "GET", .path = "/health/ready"})->status != 200; ++round) {
    ASSERT_LT(round, 400);
    wait(10ms);
  }
  EXPECT_EQ(version_on("n2"), 1);
}

TEST_F(a_cluster_with_rollouts, promotes_only_after_a_dead_node_has_returned) {
  add_nodes_with_both(3);
  ASSERT_FALSE(on("n1").start("pricing", {"2.0"}, quick_steps()));
  world_.load(prices("n1"), {.rate = 200, .request = [](rng&) { return number(); }});
  world_.inject("node_crash", "target: 'n3/*', from: 10ms, down: 15s");
  world_.at(14s, [&] {
    EXPECT_PRED2(contains, on("n1").status("pricing")->reason, "waits for a report of n3");
  });
  world_.require("it is promoted", [&] { return on("n1").status("pricing")->active == "2.0"; });
  const simulation_report report = world_.run(22s);
  EXPECT_TRUE(report.passed()) << report;
}

TEST_F(a_cluster_with_rollouts, pauses_a_canary_when_a_node_has_died_twice) {
  add_nodes_with_both(3);
  ASSERT_FALSE(on("n1").start("pricing", {"2.0"}));
  world_.inject("node_crash", "name: first, target: 'n3/*', from: 1s, down: 2s");
  world_.inject("node_crash", "name: second, target: 'n3/*', from: 6s, down: 2s");
  world_.require("it is paused", [&] {
    const rollout_status seen = *on("n1").status("pricing");
    return seen.percent == 0 && contains(seen.reason, "n3 has died twice");
  });
  const simulation_report report = world_.run(20s);
  EXPECT_TRUE(report.passed()) << report;
}

TEST_F(a_cluster_with_rollouts, lets_one_node_roll_back_until_the_store_does) {
  add_nodes_with_both(2);
  const auto roll_back_locally = [this] {
    const int status =
        world_
            .request("n2", {.method = "POST",
                            .path = "/v1/rollouts/rollback",
                            .parameters = {{"service", "pricing"}, {"local", "true"}}})
            ->status;
    wait(3s);
    return status;
  };
  EXPECT_EQ(roll_back_locally(), 400);
  ASSERT_FALSE(on("n1").activate("pricing", "2.0"));
  wait(1s);
  EXPECT_EQ(roll_back_locally(), 200);
  EXPECT_EQ(std::pair(version_on("n1"), version_on("n2")), std::pair(2, 1));
  EXPECT_PRED2(contains, on("n2").status("pricing")->problem, "on this node alone");
  ASSERT_FALSE(on("n1").roll_back("pricing"));
  wait(1s);
  EXPECT_EQ(on("n2").status("pricing")->problem, "");
  ASSERT_FALSE(on("n1").start("pricing", {"2.0"}));
  wait(1s);
  EXPECT_EQ(roll_back_locally(), 200);
  EXPECT_EQ(on("n1").status("pricing")->phase, rollout_phase::rolled_back);
}

TEST_F(a_cluster_with_rollouts, lets_no_more_than_10000_rewards_wait_for_the_store) {
  add_nodes_with_both(2);
  ASSERT_FALSE(on("n1").start("pricing", {"2.0"}, {.kind = rollout_kind::experiment, .lasts = 1h}));
  wait(1s);
  for (std::uint64_t call = 1; call <= 10'000; ++call)
    ASSERT_FALSE(on("n2").reward("pricing", {call}, 1));
  EXPECT_EQ(on("n2").reward("pricing", {10'001}, 1).code, errc::overloaded);
  wait(1s);
  EXPECT_FALSE(on("n2").reward("pricing", {10'001}, 1));
}

TEST_F(a_cluster_with_rollouts, counts_a_reward_that_another_node_gets) {
  add_nodes_with_both(2);
  ASSERT_FALSE(
      on("n1").start("pricing", {"2.0"}, {.kind = rollout_kind::experiment, .lasts = 12s}));
  wait(1s);
  const auto receipt = std::make_shared<call_receipt>();
  for (int call = 0; call < 150; ++call) {
    const int version = prices("n1").with_attributes({.receipt = receipt}).call({}, 1s)->value();
    ASSERT_FALSE(on("n2").reward("pricing", receipt->id, version - 1));
  }
  wait(13s);
  EXPECT_EQ(on("n2").status("pricing")->active, "2.0");
}

TEST_F(a_cluster_with_rollouts, keeps_its_split_and_says_so_while_the_store_is_down) {
  add_nodes_with_both(2);
  ASSERT_FALSE(on("n1").start("pricing", {"2.0"}, {.steps = {{50}}}));
  load_all();
  world_.inject("store_stall", "from: 1s, lasts: 8s");
  int status_of_order = 0;
  world_.at(3s, [&] {
    world_.request(
        "n1",
        {.method = "POST", .path = "/v1/rollouts/promote", .parameters = {{"service", "pricing"}}},
        [&](const result<http_response>& response) { status_of_order = response->status; });
  });
  world_.at(8s, [&] {
    EXPECT_EQ(on("n2").status("pricing")->percent, 50);
    EXPECT_TRUE(contains(on("n2").status("pricing")->problem, "this node keeps its last split"));
  });
  world_.at(14s, [&] {
    const rollout_status seen = *on("n2").status("pricing");
    EXPECT_EQ(seen.active == "2.0", seen.phase == rollout_phase::promoted);
    EXPECT_EQ(on("n1").status("pricing")->active, seen.active);
    EXPECT_EQ(seen.problem, "");
  });
  const simulation_report report = world_.run(15s);
  EXPECT_TRUE(report.passed() && report.errors.empty()) << report;
  EXPECT_EQ(status_of_order, 503);
}

TEST_F(a_cluster_with_rollouts, lets_a_node_that_is_cut_off_serve_on_and_say_so) {
  add_nodes_with_both(3);
  ASSERT_FALSE(on("n1").start("pricing", {"2.0"}, {.steps = {{50}}}));
  load_all();
  world_.inject("partition", "from: 1s, lasts: 10s");
  world_.at(10s, [&] {
    int cut_off = 0;
    for (const std::string& name : names_) {
      const rollout_status seen = *on(name).status("pricing");
      EXPECT_EQ(seen.percent, 50);
      cut_off +=
          contains(seen.problem, "keeps its last split and gates: " + name + " is partitioned") ? 1
                                                                                                : 0;
    }
    EXPECT_EQ(cut_off, 1);
  });
  const simulation_report report = world_.run(12s);
  EXPECT_TRUE(report.passed() && report.errors.empty()) << report;
}

}  // namespace
}  // namespace troupe::test
