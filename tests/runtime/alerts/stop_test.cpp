// What becomes of the alerts that arise between the last periodic evaluation and the end of a node.

#include <troupe/cluster_simulation.hpp>

#include <prometheus/counter.h>
#include <prometheus/gauge.h>

#include "runtime/modules/alerts/alerts_module.hpp"
#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::alerts {
namespace {

using namespace std::chrono_literals;

std::string history_of(const durable_store& store, const std::string& rule) {
  return join(*read_history(store, rule, 100), " ", &history_entry::event);
}

/// Raises an event in each step of its stop, during which it is unhealthy and closed.
class closing_shop final : public node_module {
 public:
  explicit closing_shop(const module_context& node)
      : refunds(node.parts.node_metrics->counter("refunds_total", "")),
        closed_(node.parts.node_metrics->gauge("shop_closed", "")),
        alerts_(node.find<alerts_handle>()) {}

  [[nodiscard]] std::vector<component_health> health_report() const override {
    return {{"shop", closed_.Value() > 0 ? health::unhealthy : health::healthy, ""}};
  }
  void prepare_stop(time_point /*until*/) override {
    closed_.Set(1);
    EXPECT_FALSE(alerts_.raise({"prepare_stop"}));
  }
  void close(time_point /*until*/) override { EXPECT_FALSE(alerts_.raise({"close"})); }
  void save(bool /*was_ready*/) override { EXPECT_FALSE(alerts_.raise({"save"})); }

  prometheus::Counter& refunds;

 private:
  prometheus::Gauge& closed_;
  alerts_handle& alerts_;
};

/// The times are the defaults, so a node evaluates at 10 s and at 20 s. It stops between the two.
class alerts_at_a_stop : public testing::Test {
 protected:
  static simulation_options settings() {
    simulation_options options;
    options.settings.of<alerts_settings>() = {.rules = {{"fraud.event", "fraud"},
                                                        {"prepare_stop.event", "prepare_stop"},
                                                        {"close.event", "close"},
                                                        {"save.event", "save"},
                                                        {"refunds.metric", "refunds_total"},
                                                        {"refunds.aggregation", "increase"},
                                                        {"refunds.threshold", "0"},
                                                        {"closed.metric", "shop_closed"},
                                                        {"closed.threshold", "0"},
                                                        {"unhealthy.health", "shop"}},
                                              .channels = {{"journal.type", "log"}}};
    return options;
  }
  static module_definition shop() { return define_module<closing_shop>("shop").uses("alerts"); }

  void restart_single_node(const std::string& downtime = "1s") {
    world_.node("n1", {troupe::alerts_module(), shop(), store_module()});
    world_.inject("node_crash", "how: stop, target: 'n1/*', from: 15s, down: " + downtime);
  }
  void raise_fraud(duration time, const char* node = "n1") {
    world_.at(time, [this, node] {
      EXPECT_FALSE(world_.find_module<alerts_handle>(node).raise({"fraud"}));
    });
  }
  void expect_history(duration time, const std::vector<std::string>& rules, const char* expected) {
    world_.at(time, [&] {
      const durable_store& store = world_.find_module<alerts_module>("n1").store();
      for (const std::string& rule : rules) EXPECT_EQ(history_of(store, rule), expected) << rule;
    });
    const simulation_report report = world_.run(time + 1s);
    EXPECT_TRUE(report.passed()) << report;
  }

  simulation world_{settings()};
};

TEST_F(alerts_at_a_stop, an_event_after_the_last_tick_is_notified_once_after_a_long_downtime) {
  restart_single_node("10m");
  raise_fraud(14s);
  expect_history(13min, {"fraud"}, "firing sent resolved sent");
}

TEST_F(alerts_at_a_stop, an_event_that_comes_again_after_the_restart_is_notified_once) {
  restart_single_node();
  raise_fraud(14s);
  raise_fraud(20s);
  expect_history(2min, {"fraud"}, "firing sent");
}

TEST_F(alerts_at_a_stop, events_of_each_step_of_the_stop_and_a_counter_that_rose_are_notified) {
  restart_single_node();
  world_.at(14s, [this] { world_.find_module<closing_shop>("n1").refunds.Increment(); });
  expect_history(1min, {"prepare_stop", "close", "save", "refunds"}, "firing sent");
}

TEST_F(alerts_at_a_stop, an_event_waits_for_a_store_that_returns_within_the_drain_time) {
  restart_single_node("30s");
  world_.inject("store_stall", "from: 13s, lasts: 20s");
  raise_fraud(14s);
  expect_history(2min, {"fraud", "save"}, "firing sent");
}

TEST_F(alerts_at_a_stop, the_state_of_a_node_that_stops_is_no_alert) {
  restart_single_node();
  expect_history(1min, {"closed", "unhealthy"}, "");
}

TEST_F(alerts_at_a_stop, the_other_members_notify_once_for_one_that_has_left) {
  cluster_simulation nodes(world_, 0, {});
  for (const char* name : {"n1", "n2", "n3"})
    nodes.add_node(name, [](group&, cluster_handle&) {}, {troupe::alerts_module(), shop()});
  world_.inject("node_crash", "how: stop, target: 'n3/*', from: 15s, down: 45s");
  raise_fraud(14999ms, "n3");
  expect_history(59s, {"fraud", "prepare_stop", "close", "save"}, "firing sent");
}

TEST_F(alerts_at_a_stop, a_kill_spares_an_event_that_was_confirmed_as_stored) {
  world_.node("n1", {troupe::alerts_module(), store_module()});
  world_.inject("node_crash", "target: 'n1/*', from: 15s, down: 1s");
  raise_fraud(13s);
  std::vector<errc> outcomes;
  world_.at(14s, [&] {
    world_.find_module<alerts_handle>("n1").when_stored(
        [&](const error& problem) { outcomes.push_back(problem.code); });
  });
  expect_history(1min, {"fraud"}, "firing sent");
  EXPECT_EQ(outcomes, std::vector{errc::none});
}

/// A real node that stops before its first tick.
class alerts_of_a_short_run : public testing::Test {
 protected:
  alerts_of_a_short_run() {
    settings_.log.file = folder_ / "log";
    settings_.node.stop_time = 2min;
    settings_.store.timeout = 30s;
    settings_.of<alerts_settings>() = {.interval = 1min, .rules = {{"fraud.event", "fraud"}}};
  }
  [[nodiscard]] node start() const {
    return node(settings_, {troupe::alerts_module(), store_module()});
  }
  void use(store::real_postgresql& server) {
    settings_.store.postgresql = server.address();
    settings_.store.password_file = server.password_file();
    settings_.store.outbox_file = folder_ / "outbox";
  }
  [[nodiscard]] std::string log() const {
    std::string text;
    std::getline(std::ifstream(settings_.log.file), text, '\0');
    return text;
  }

  const test::temporary_folder folder_;
  options settings_;
};

TEST_F(alerts_of_a_short_run, are_stored_without_any_drain_time_and_a_later_event_is_rejected) {
  settings_.store.file = folder_ / "store.sqlite";
  settings_.node.drain_time = 0s;
  node running = start();
  auto& module = running.find_module<alerts_module>();
  ASSERT_FALSE(module.raise({.name = "fraud", .lasts = 0s}));
  running.stop();
  EXPECT_EQ(history_of(module.store(), "fraud"), "firing");
  EXPECT_EQ(module.raise({"fraud"}).code, errc::stopping);
}

TEST_F(alerts_of_a_short_run, are_stored_by_the_first_flush_that_succeeds) {
  settings_.store.file = folder_ / "store.sqlite";
  node running = start();
  auto& module = running.find_module<alerts_module>();
  const auto execute = [&](const char* statement) {
    return module.store().transaction(
        [&](sql_connection& connection) { connection.execute(statement); });
  };
  ASSERT_FALSE(execute("DELETE FROM alert_ledger"));
  ASSERT_FALSE(module.raise({.name = "fraud", .lasts = 0s}));
  EXPECT_PRED2(contains, module.flush().text, "alert_ledger has lost its row");
  ASSERT_FALSE(execute("INSERT INTO alert_ledger (record) VALUES ('')"));
  EXPECT_FALSE(module.flush());
  EXPECT_EQ(history_of(module.store(), "fraud"), "firing");
}

TEST_F(alerts_of_a_short_run, are_logged_once_without_a_channel_and_name_no_person) {
  settings_.store.file = folder_ / "store.sqlite";
  settings_.of<alerts_settings>() = {
      .rules = {{"fraud.event", "fraud"}, {"fraud.keep_firing", "0s"}}};
  {
    node running = start();
    auto& module = running.find_module<alerts_module>();
    ASSERT_FALSE(module.raise({.name = "fraud", .labels = {{"user", "mallory"}}, .lasts = 0s}));
    for (int evaluation = 0; evaluation < 4; ++evaluation) ASSERT_FALSE(module.flush());
  }
  for (const char* line : {"alert_firing rule=fraud", "alert_resolved rule=fraud"}) {
    EXPECT_PRED2(contains, log(), line);
    EXPECT_EQ(log().find(line), log().rfind(line));
  }
  EXPECT_FALSE(contains(log(), "mallory"));
}

TEST_F(alerts_of_a_short_run, are_named_in_the_log_if_postgresql_is_down) {
  store::real_postgresql server;
  use(server);
  server.crash();
  settings_.node.drain_time = 500ms;
  start().stop();
  EXPECT_FALSE(contains(log(), "last_alerts_not_stored"));
  ASSERT_FALSE(start().find_module<alerts_handle>().raise({"fraud"}));
  EXPECT_PRED2(contains, log(), "last_alerts_not_stored rules=fraud");
  EXPECT_FALSE(contains(log(), "left_behind"));
}

}  // namespace
}  // namespace troupe::alerts
