#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <troupe/cluster_simulation.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/pipeline_inlet.hpp>
#include <troupe/simulation_rules.hpp>

#include <fstream>

#include "chaos/engine/base/temporary_folder.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;
using ruled_number = google::protobuf::Int64Value;

struct scripted_key {
  ruled_number operator()(const ruled_number& request, call_context& context) const {
    context.simulated_cost(cost);
    script(request.value(), this_key(context));
    return request;
  }
  [[nodiscard]] static ruled_number save() { return {}; }
  static void restore(const ruled_number& /*saved*/) {}

  std::function<void(std::int64_t, const key_context&)> script;
  duration cost;
};

ruled_number first_request() {
  ruled_number request;
  request.set_value(1);
  return request;
}

class a_ruled_simulation : public testing::Test {
 protected:
  explicit a_ruled_simulation(const simulation_options& options = {}) : world(options) {}

  /// One key gets the request 1.
  void start_key(key_recovery recovery,
                 const std::function<void(std::int64_t, const key_context&)>& script) {
    const cluster_simulation cluster(world, 1, [=, this](group& /*node*/, cluster_handle& members) {
      members.add_keyed<scripted_key>(
          "keys", {.recovery = recovery, .max_timers = 1},
          [script, this](const std::string& /*key*/) { return scripted_key{script, cost}; });
    });
    ASSERT_TRUE((
        cluster.service<ruled_number, ruled_number>("n1", "keys", "a").call(first_request(), 10s)));
  }
  static void send_to_nobody(std::int64_t /*request*/, const key_context& key) {
    key.send("nobody", "", ruled_number());
  }

  /// Its calls fail from 5 s on, until `end`.
  void load_service_that_fails_until(duration end) {
    const auto handle = [this](const int& request) -> result<int> {
      if (is_broken) return error{errc::internal, "it is broken"};
      return request;
    };
    world.load(world.node("shop").add_function("prices", handle, {.breaker = {.enabled = false}}),
               {.rate = 20, .request = [](rng& /*random*/) { return 1; }});
    world.at(5s, [this] { is_broken = true; });
    world.at(end, [this] { is_broken = false; });
  }

  [[nodiscard]] std::set<std::string> broken_rules(duration time) {
    report = world.run(time);
    std::set<std::string> names;
    for (const std::string& text : report.violations) names.insert(text.substr(0, text.find(':')));
    return names;
  }
  using rule_names = std::set<std::string>;

  bool is_broken = false;
  duration cost{0};
  simulation world;
  simulation_report report;
};

class a_simulation_without_the_rules : public a_ruled_simulation {
 protected:
  a_simulation_without_the_rules() : a_ruled_simulation({.checks_general_rules = false}) {}
};

TEST_F(a_simulation_without_the_rules, only_notes_a_stuck_send) {
  start_key(key_recovery::store, send_to_nobody);
  EXPECT_EQ(broken_rules(1s), rule_names{});
  EXPECT_EQ(report.pending, std::vector<std::string>{"sends from keys to nobody (1)"});
}

TEST_F(a_ruled_simulation, checks_progress_by_default) {
  start_key(key_recovery::store, send_to_nobody);
  EXPECT_TRUE(broken_rules(1s).contains("progress")) << report;
  EXPECT_TRUE(testing::PrintToString(report).contains(R"({.without = {"progress"}})")) << report;
}

TEST_F(a_ruled_simulation, checks_recovery_by_default) {
  load_service_that_fails_until(1h);
  world.inject("node_crash", "from: 4s, down: 1s");
  EXPECT_TRUE(broken_rules(40s).contains("recovery")) << report;
}

TEST_F(a_ruled_simulation, may_end_during_a_fault_by_default) {
  load_service_that_fails_until(1h);
  world.inject("node_crash", "from: 4s, down: 1s");
  EXPECT_EQ(broken_rules(9s), rule_names{}) << report;
}

TEST_F(a_ruled_simulation, may_not_end_during_a_fault_if_the_test_requires_the_rules) {
  require_general_rules(world);
  load_service_that_fails_until(1h);
  world.inject("node_crash", "from: 4s, down: 1s");
  EXPECT_EQ(broken_rules(9s), rule_names{"recovery"}) << report;
}

TEST_F(a_ruled_simulation, fails_progress_for_a_stuck_send) {
  require_general_rules(world, {.without = {"honest_health"}});
  start_key(key_recovery::store, send_to_nobody);
  EXPECT_EQ(broken_rules(1s), rule_names{"progress"}) << report;
}

class a_ruled_timer : public a_ruled_simulation,
                      public testing::WithParamInterface<key_recovery> {};
INSTANTIATE_TEST_SUITE_P(recoveries, a_ruled_timer,
                         testing::Values(key_recovery::empty, key_recovery::store),
                         [](const auto& chosen) {
                           return chosen.param == key_recovery::store ? "store" : "memory";
                         });

TEST_P(a_ruled_timer, fails_progress_if_it_never_succeeds) {
  require_general_rules(world, {.without = {"honest_health"}});
  start_key(GetParam(), [](std::int64_t request, const key_context& key) {
    if (request == 0) throw std::runtime_error("the timer fails");
    key.set_timer("once", 1s, ruled_number());
  });
  EXPECT_EQ(broken_rules(3s), rule_names{"progress"}) << report;
}

TEST_P(a_ruled_timer, may_do_its_work_after_the_loads_have_ended) {
  workload_ledger& ledger = require_general_rules(world).ledger();
  ledger.accept("reminder");
  start_key(GetParam(), [&ledger](std::int64_t request, const key_context& key) {
    request == 0 ? ledger.effect("reminder") : key.set_timer("once", 1min, ruled_number());
  });
  EXPECT_EQ(broken_rules(1s), rule_names{}) << report;
}

TEST_P(a_ruled_timer, passes_if_it_keeps_its_key_busy_for_ever) {
  cost = 1999ms;
  require_general_rules(world);
  start_key(GetParam(), [](std::int64_t /*request*/, const key_context& key) {
    key.set_timer("again", 1ms, ruled_number());
  });
  EXPECT_EQ(broken_rules(3s), rule_names{}) << report;
}

TEST_F(a_ruled_simulation, fails_progress_for_an_item_that_its_stage_never_takes) {
  require_general_rules(world, {.without = {"honest_health"}});
  const pipeline_inlet<int> inlet(1);
  const cluster_simulation cluster(world, 1, [&](group& node, cluster_handle& /*members*/) {
    add_pipeline(node, "orders", inlet.source(), stage("missing", service<int, int>()),
                 sink_function<int>([](const int& /*item*/) {}));
  });
  ASSERT_FALSE(inlet.offer(1));
  EXPECT_EQ(broken_rules(1s), rule_names{"progress"});
  ASSERT_EQ(report.violations.size(), 2U) << report;
  EXPECT_EQ(report.violations[0], "progress: still pending: items of orders (1)");
  EXPECT_TRUE(report.violations[1].starts_with("progress: still pending: open calls or items"));
}

TEST(a_ruled_workload, begins_its_loads_when_its_cluster_has_formed) {
  std::size_t members = 0;
  const workload_definition workload{
      .name = "shop",
      .modules = {cluster_module(), store_module()},
      .install = [&](simulation& world, const workload_plan& /*plan*/) {
        require_general_rules(world);
        world.at(0s,
                 [&] { members = world.find_module<cluster_handle>("n3").view().members.size(); });
      }};
  const chaos::temporary_folder folder;
  const std::string file = folder.path + "/calm.yaml";
  std::ofstream(file) << "nodes: 3\ntime: {before: 1s, during: 1s, after: 3s}\n";
  const std::array arguments{"shop", "simulate", file.c_str()};
  EXPECT_NE(chaos_main(3, arguments.data(), {workload}), 2);
  EXPECT_EQ(members, 3U);
}

TEST_F(a_ruled_simulation, fails_conservation_for_an_item_without_an_effect) {
  require_general_rules(world).ledger().accept("order 1");
  EXPECT_EQ(broken_rules(1s), rule_names{"conservation"}) << report;
}

TEST_F(a_ruled_simulation, fails_recovery_if_calls_still_fail_after_a_fault) {
  require_general_rules(world, {.without = {"honest_health"}});
  load_service_that_fails_until(1h);
  world.inject("node_crash", "from: 4s, down: 1s");
  EXPECT_EQ(broken_rules(40s), rule_names{"recovery"}) << report;
}

TEST_F(a_ruled_simulation, lets_calls_fail_during_a_general_disturbance) {
  general_rules& rules = require_general_rules(world);
  load_service_that_fails_until(8s);
  world.at(5s, [&] { rules.disturb(disturbance::general, 3s); });
  EXPECT_EQ(broken_rules(40s), rule_names{}) << report;
}

TEST_F(a_ruled_simulation, fails_isolation_if_they_do_during_a_contained_one) {
  general_rules& rules = require_general_rules(world);
  load_service_that_fails_until(8s);
  world.at(5s, [&] { rules.disturb(disturbance::contained, 3s); });
  EXPECT_EQ(broken_rules(40s), rule_names{"isolation"}) << report;
}

TEST_F(a_ruled_simulation, fails_bounded_cost_for_one_run_too_many) {
  general_rules& rules = require_general_rules(world);
  for (const char* request : {"a", "a", "b", "b", "b"}) rules.count_run(request, 2);
  EXPECT_EQ(world.run(1s).violations,
            std::vector<std::string>{"bounded_cost: b ran 3 times, and its attempts allow 2"});
}

TEST_F(a_ruled_simulation, fails_honest_health_if_no_node_knows_that_all_calls_fail) {
  require_general_rules(world, {.without = {"isolation"}});
  world.node("shop");
  world.load(service<int, int>(), {.request = [](rng& /*random*/) { return 1; }});
  EXPECT_EQ(broken_rules(20s), rule_names{"honest_health"}) << report;
}

TEST_F(a_ruled_simulation, stays_healthy_for_minutes_without_trouble) {
  require_general_rules(world);
  start_key(key_recovery::store, [](std::int64_t /*request*/, const key_context& /*key*/) {});
  world.require("it is healthy", [this] {
    return world.request("n1", {.path = "/health"})->body.find("degraded") == std::string::npos;
  });
  EXPECT_EQ(broken_rules(5min), rule_names{}) << report;
}

TEST_F(a_ruled_simulation, rejects_wrong_options_and_a_second_call) {
  EXPECT_THROW(require_general_rules(world, {.without = {"health"}}), std::invalid_argument);
  EXPECT_THROW(require_general_rules(world, {.settle_time = 48h + 1ns}), std::invalid_argument);
  require_general_rules(world, {.settle_time = 48h});
  EXPECT_THROW(require_general_rules(world), std::logic_error);
}

class a_simulated_deploy : public testing::Test {
 protected:
  [[nodiscard]] cluster_simulation::installer release(const std::string& name) {
    return [this, name](group& node, cluster_handle& members) {
      starts.append(members.view().self).append(name).append(" ");
      if (name == "broken") throw std::runtime_error("this release does not start");
      node.add_function("echo", [](const ruled_number& request) { return request; });
    };
  }

  std::string starts;
  simulation world;
  cluster_simulation cluster{world, 3, release("a")};
};

TEST_F(a_simulated_deploy, restarts_the_named_nodes_in_turn_and_loses_no_call) {
  cluster.add_node("n4", [](group& /*node*/, cluster_handle& /*members*/) {});
  world.load(cluster.service<ruled_number, ruled_number>("n4", "echo"),
             {.request = [](rng& /*random*/) { return ruled_number(); }});
  cluster.deploy(1s, release("b"), {"n1", "n2", "n3"});
  cluster.roll_back(20s);
  const simulation_report report = world.run(40s);
  EXPECT_TRUE(report.passed() && report.errors.empty()) << report;
  EXPECT_EQ(starts, "n1a n2a n3a n1b n2b n3b n1a n2a n3a ");
}

TEST_F(a_simulated_deploy, stops_at_a_node_that_does_not_start_until_its_rollback) {
  cluster.deploy(1s, release("broken"));
  cluster.roll_back(10s);
  const simulation_report report = world.run(11s);
  EXPECT_TRUE(report.passed()) << report;
  EXPECT_TRUE(starts.ends_with("n1broken n1a ")) << starts;
  EXPECT_EQ(starts.find("n2broken"), std::string::npos);
}

TEST_F(a_simulated_deploy, rejects_an_unknown_node_and_a_rollback_of_nothing) {
  EXPECT_THROW(cluster.deploy(1s, release("b"), {"n9"}), std::invalid_argument);
  cluster.roll_back(1s);
  EXPECT_EQ(world.run(2s).violations, std::vector<std::string>{"a rollback follows a deploy"});
}

}  // namespace
}  // namespace troupe
