#include <troupe/alerts.hpp>
#include <troupe/cluster_simulation.hpp>

#include <nlohmann/json.hpp>

#include "tests/runtime/rollouts/simulated_shop.hpp"

namespace troupe::test {
namespace {

class a_gate_with_steps : public testing::Test {
 protected:
  a_gate_with_steps() {
    for (const char* name : {"n1", "n2"}) {
      cluster_.add_node(name, [](group&, cluster_handle&) {}, {rollouts_module(), alerts_module()});
      gates_.push_back(on(name).gate("checkout"));
    }
    wait(2s);
  }
  static simulation_options with_a_rule() {
    simulation_options options;
    options.settings.of<alerts_settings>() = {.interval = 1s, .rules = {{"fraud.event", "fraud"}}};
    return options;
  }
  void wait(duration time) {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }
  rollouts_handle& on(const std::string& name) { return world_.find_module<rollouts_handle>(name); }
  http_response share(http_fields parameters) {
    parameters.emplace_back("name", "checkout");
    return *world_.request("n1",
                           {.method = "POST", .path = "/v1/gates/share", .parameters = parameters});
  }
  std::string get(const char* path) { return world_.request("n1", {.path = path})->body; }

  /// The share as a node of an earlier release reads it.
  double stored_percent() {
    const auto records = cluster_.handle("n1").store().select<std::string>(
        "SELECT record FROM rollout_gates WHERE name = 'checkout'");
    const nlohmann::json record = nlohmann::json::parse(records->at(0));
    EXPECT_EQ(record.at("format"), 1);
    return record.at("percent");
  }
  /// Reports outcomes of new keys on both nodes.
  void work(int keys, const std::function<gate_outcome(bool is_open)>& outcome_of) {
    for (const int end = last_key_ + keys; last_key_ < end; ++last_key_) {
      const feature_gate& gate = *gates_[static_cast<std::size_t>(last_key_) % 2];
      const std::string key = std::to_string(last_key_);
      gate.report("acme", key, outcome_of(gate.is_open("acme", key)));
    }
  }
  static gate_outcome succeeds(bool is_open) { return {is_open}; }
  static gate_outcome fails_if_open(bool is_open) { return {is_open, is_open}; }

  simulation world_{with_a_rule()};
  cluster_simulation cluster_{world_, 0, {}};
  std::vector<std::shared_ptr<const feature_gate>> gates_;
  int last_key_ = 0;
};

TEST_F(a_gate_with_steps, advances_only_when_its_criteria_have_passed_and_its_step_has_lasted) {
  ASSERT_EQ(share({{"steps", "25:1s,50:20s,100"}, {"criteria", "errors=10%"}}).status, 200);
  wait(5s);
  EXPECT_EQ(stored_percent(), 25);
  EXPECT_PRED2(contains, get("/v1/gates"), "has reported no outcome");
  work(4000, succeeds);
  wait(3s);
  EXPECT_EQ(stored_percent(), 50);
  work(4000, succeeds);
  wait(15s);
  EXPECT_EQ(stored_percent(), 50);
  wait(7s);
  EXPECT_EQ(stored_percent(), 100);
  EXPECT_TRUE(gates_[1]->is_open());
  EXPECT_PRED2(contains, get("/v1/rollouts/history"), R"("user":"judge","action":"gate promoted")");
}

TEST_F(a_gate_with_steps, closes_once_with_a_record_and_an_alert_when_the_open_side_is_slow) {
  ASSERT_FALSE(on("n1").change_gate("checkout", {.kind = gate_order::action::share,
                                                 .tenants = {"testers"},
                                                 .steps = {{25}, {100}},
                                                 .criteria = {},
                                                 .slow = 50ms}));
  wait(1s);
  work(1000, [](bool is_open) { return gate_outcome{is_open, false, is_open ? 51ms : 50ms}; });
  wait(5s);
  EXPECT_EQ(stored_percent(), 0);
  EXPECT_TRUE(gates_[1]->is_open("testers"));
  const std::string history = get("/v1/rollouts/history");
  EXPECT_PRED2(contains, history, "slow calls against");
  EXPECT_EQ(history.find("gate rolled_back"), history.rfind("gate rolled_back"));
  EXPECT_PRED2(contains, get("/v1/alerts/history"), R"("gate":"checkout")");
}

TEST_F(a_gate_with_steps, takes_no_evidence_from_an_outage_of_both_sides_or_from_the_wrong_side) {
  ASSERT_EQ(share({{"steps", "25"}, {"criteria", "errors=1%"}}).status, 200);
  wait(1s);
  work(1000, [](bool is_open) { return gate_outcome{is_open, true}; });
  work(1000, [](bool is_open) { return gate_outcome{false, is_open}; });
  wait(3s);
  EXPECT_EQ(stored_percent(), 25);
}

TEST_F(a_gate_with_steps, closes_on_the_node_that_sees_it_fail_while_the_store_is_down) {
  ASSERT_EQ(share({{"steps", "99"}, {"criteria", "errors=1%"}}).status, 200);
  world_.inject("store_stall", "from: 1s, lasts: 8s");
  world_.at(2s, [this] { work(20'000, fails_if_open); });
  world_.at(8s, [this] {
    for (const char* key : {"a", "b", "c"}) EXPECT_FALSE(gates_[1]->is_open({}, key));
  });
  world_.at(14s, [this] { EXPECT_EQ(stored_percent(), 0); });
  const simulation_report report = world_.run(15s);
  EXPECT_TRUE(report.passed()) << report;
}

TEST_F(a_gate_with_steps, needs_no_outcomes_for_alerts_and_closes_when_one_fires) {
  ASSERT_EQ(share({{"steps", "10:2s,50:1h,100"}, {"alerts", "fraud"}}).status, 200);
  wait(4s);
  EXPECT_EQ(stored_percent(), 50);
  ASSERT_FALSE(world_.find_module<alerts_handle>("n2").raise({.name = "fraud"}));
  wait(4s);
  EXPECT_EQ(stored_percent(), 0);
  EXPECT_PRED2(contains, get("/v1/gates"), "the alert fraud fires");
  const gate_order again{.kind = gate_order::action::share, .steps = {{10}}, .alerts = {"fraud"}};
  EXPECT_PRED2(contains, on("n2").change_gate("checkout", again).text, "fires already");
}

TEST_F(a_gate_with_steps, stays_off_after_the_kill_switch_that_comes_as_its_step_ends) {
  for (duration delay = 900ms; delay < 2300ms; delay += 100ms) {
    ASSERT_EQ(share({{"steps", "10:1s,50:1s,100"}}).status, 200);
    wait(delay);
    ASSERT_FALSE(on("n2").change_gate("checkout", {gate_order::action::off}));
    wait(3s);
    EXPECT_PRED2(contains, gates_[0]->check({}).text, "switched off");
  }
}

TEST_F(a_gate_with_steps, goes_on_while_its_keepers_are_killed) {
  ASSERT_EQ(share({{"steps", "10:2s,50:2s,100"}}).status, 200);
  world_.inject("crash", "how: kill, target: '*/services/rollouts', every: 700ms");
  world_.require("it is open", [this] { return gates_[0]->is_open() && gates_[1]->is_open(); });
  const simulation_report report = world_.run(12s);
  EXPECT_TRUE(report.passed() && report.restarts > 5) << report;
}

TEST_F(a_gate_with_steps, rejects_an_order_that_it_would_not_carry_out) {
  for (const http_fields& order :
       std::vector<http_fields>{{},
                                {{"share", "10"}, {"steps", "10"}},
                                {{"share", "10"}, {"criteria", "errors=1%"}},
                                {{"share", "10"}, {"step_time", "1s"}},
                                {{"steps", "100"}},
                                {{"steps", "50,10"}},
                                {{"steps", "10"}, {"objectives", "none"}}}) {
    EXPECT_EQ(share(order).status, 400) << testing::PrintToString(order);
  }
  EXPECT_TRUE(on("n1").change_gate("checkout", {.steps = {{10}}}));
}

}  // namespace
}  // namespace troupe::test
