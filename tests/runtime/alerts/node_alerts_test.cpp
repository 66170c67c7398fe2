#include <troupe/cluster_simulation.hpp>
#include <troupe/rollouts.hpp>

#include <poll.h>
#include <prometheus/gauge.h>
#include <nlohmann/json.hpp>

#include <cmath>

#include "runtime/modules/alerts/alerts_module.hpp"
#include "runtime/modules/alerts/rule_settings.hpp"
#include "runtime/telemetry/metrics.hpp"
#include "tests/runtime/store/store_fixture.hpp"
#include "tests/support/without_general_rules.hpp"

namespace troupe::alerts {
namespace {

using namespace std::chrono_literals;

std::string firing_rules(const evaluation& latest) {
  std::set<std::string> names;
  for (const alert& each : latest.alerts) {
    if (each.is_firing) names.insert(each.rule);
  }
  return join(names, " ");
}

class alert_evaluator : public testing::Test, public anomalies_handle {
 protected:
  [[nodiscard]] std::vector<node_incident> incidents() const override { return incidents_; }
  void watch(const std::string& /*metric*/) override {}
  void use(const label_map& fields, const std::vector<module_definition>& modules = {}) {
    evaluator_.set_rules(*rules_in({.rules = fields}, declarations_of(modules)), now_);
  }
  evaluation after(duration time) { return evaluator_.evaluate(now_ += time); }

  time_point now_;
  std::vector<node_incident> incidents_;
  std::vector<component_health> health_;
  std::vector<objective_status_ptr> objectives_;
  std::shared_ptr<telemetry::metrics> metrics_ = std::make_shared<telemetry::metrics>();
  event_table events_;
  evaluator evaluator_{{metrics_, [this] { return objectives_; }, [this] { return health_; }, this},
                       events_};
};

TEST_F(alert_evaluator, names_a_missing_metric_and_nan_and_compares_infinity) {
  use({{"a.metric", "depth"}, {"a.threshold", "1"}});
  EXPECT_EQ(after(1s).rules.at(0).problem, "there is no metric depth");
  metrics_->gauge("depth", "").Set(std::nan(""));
  EXPECT_EQ(after(1s).rules.at(0).problem, "a value is not a number");
  metrics_->gauge("depth", "").Set(HUGE_VAL);
  EXPECT_EQ(firing_rules(after(1s)), "a");
  use({{"b.metric", "other"}, {"b.threshold", "1"}, {"b.when_missing", "fire"}});
  EXPECT_EQ(firing_rules(after(1s)), "b");
}

TEST_F(alert_evaluator, names_a_component_or_event_that_is_nearly_a_known_one) {
  health_ = {{"pricing", health::healthy, ""}};
  const auto problem_of = [this](const std::string& field, const std::string& name) {
    use({{field, name}});
    return after(1s).rules.at(0).problem;
  };
  for (const char* name : {"kafak", "kafka", "kafk/*"})
    EXPECT_PRED2(contains, problem_of("a.health", name), "did you mean kafka/*?");
  EXPECT_PRED2(contains, problem_of("a.health", "prising"), "did you mean pricing?");
  EXPECT_PRED2(contains, problem_of("a.event", "thraet"), "did you mean threat?");
  EXPECT_PRED2(contains, problem_of("a.event", "disk-full"), "only a-z");
  for (const char* name : {"*", "kafka*", "kafka/shop/orders", "privacy", "pricing", "disk"})
    EXPECT_EQ(problem_of("a.health", name), "") << name;
  for (const char* name : {"*", "threat", "thr*", "disk_full"})
    EXPECT_EQ(problem_of("a.event", name), "") << name;
  use({{"a.metric", "depth"}, {"a.threshold", "1"}, {"a.explained_by", "rolback"}});
  metrics_->gauge("depth", "").Set(0);
  EXPECT_PRED2(contains, after(1s).rules.at(0).problem, "did you mean rollback?");
}

TEST_F(alert_evaluator, an_event_during_an_evaluation_explains_the_metric_that_is_read_after_it) {
  use({{"a.metric", "losses_total"}, {"a.threshold", "0"}, {"a.explained_by", "loss"}});
  metrics_->observable_counter("losses_total", "", [this] {
    EXPECT_FALSE(events_.raise({"loss"}));
    return 1;
  });
  EXPECT_EQ(after(1s).alerts.at(0).labels, (label_map{{"event", "loss"}}));
  EXPECT_EQ(after(1s).alerts.size(), 1U);
}

TEST_F(alert_evaluator, a_source_that_throws_resolves_nothing_and_stops_no_other_rule) {
  use({{"a.metric", "depth_total"},
       {"a.threshold", "1"},
       {"a.keep_firing", "0s"},
       {"b.event", "b"}});
  metrics_->observable_counter("depth_total", "", [] { return 2; });
  metrics_->observable_gauge("unread", "", []() -> double { throw std::runtime_error("unread"); });
  EXPECT_EQ(after(1s).alerts.at(0).detail, "depth_total is 2 > 1");
  metrics_->observable_counter("depth_total", "",
                               []() -> double { throw std::runtime_error("gone"); });
  ASSERT_FALSE(events_.raise({"b"}));
  const evaluation latest = after(1s);
  EXPECT_EQ(firing_rules(latest), "a b");
  EXPECT_EQ(latest.rules.at(0).problem, "its source has thrown: [only for operators] gone");
}

TEST_F(alert_evaluator, any_number_of_label_values_gives_51_alerts) {
  const char* const wanted = std::getenv("TROUPE_LABEL_VALUES");
  for (int i = wanted == nullptr ? 5000 : std::stoi(wanted); i > 0; --i)
    metrics_->gauge("depth", "", {{"user", std::to_string(i)}}).Set(2);
  use({{"a.metric", "depth"}, {"a.threshold", "1"}, {"a.by", "user"}});
  const evaluation latest = after(1s);
  EXPECT_EQ(latest.alerts.size(), 51U);
  EXPECT_PRED2(contains, latest.rules.at(0).problem, "first 1,000");
}

TEST_F(alert_evaluator, an_anomaly_fires_from_its_severity_on_and_carries_the_root_cause) {
  use({{"a.anomaly", "latency"}, {"a.threshold", "high"}});
  incidents_.push_back({.id = "1",
                        .severity = "medium",
                        .service = "pricing",
                        .anomalies = {{"latency{}", "latency", "pricing"}},
                        .root_cause = "stock"});
  EXPECT_EQ(firing_rules(after(1s)), "");
  incidents_[0].severity = "high";
  EXPECT_PRED2(contains, after(1s).alerts.at(0).detail, "root cause: stock");
}

TEST_F(alert_evaluator, the_defaults_see_health_objectives_memory_rollbacks_and_confidence) {
  use({}, {troupe::alerts_module(), rollouts_module()});
  metrics_->gauge("process_memory_limit_bytes", "").Set(100);
  metrics_->gauge("process_resident_memory_bytes", "").Set(80);
  EXPECT_TRUE(after(1s).alerts.empty());
  metrics_->gauge("process_resident_memory_bytes", "").Set(81);
  metrics_->counter("troupe_rollbacks_seen_total", "").Increment();
  health_ = {{"disk", health::unhealthy, "full"}};
  const auto objective = std::make_shared<objective_status>();
  objective->state = objective_state::at_risk;
  objectives_ = {objective};
  EXPECT_EQ(firing_rules(after(1s)), "rollback");
  EXPECT_EQ(firing_rules(after(2min)), "health_failing memory_high objective_at_risk rollback");
  for (int i = 0; i < 220; ++i) {
    metrics_->latency("troupe_version_confidence", "").Observe(0.4);
    after(8s);
  }
  EXPECT_PRED2(contains, firing_rules(after(1s)), "low_confidence");
}

TEST(simulated_alerts, the_defaults_see_errors_latency_breakers_and_caches_of_real_services) {
  simulation_options options;
  options.settings.of<alerts_settings>().rules = {{"service_cache_misses.for", "0s"},
                                                  {"service_cache_misses.min_events", "50"}};
  simulation world(without_general_rules(options));
  group& shop = world.node("shop", {troupe::alerts_module(), store_module()});
  const auto fail = [](const int&) -> result<int> { return error{errc::internal, "a defect"}; };
  const auto linger = [](const int& number, call_context& context) {
    context.simulated_cost(1500ms);
    return number;
  };
  const service_load<int, int> load{.rate = 0.5, .deadline = 20s, .request = [](rng& random) {
                                      return static_cast<int>(random.below(1'000'000));
                                    }};
  service_options cached{.workers = 4, .blocking = true};
  cached.cache.time_to_live = 1min;
  world.load(shop.add_function("failing", fail), load);
  world.load(shop.add_function("slow", linger, cached), load);
  std::string names;
  world.at(399s,
           [&] { names = firing_rules(world.find_module<alerts_module>("shop").view().latest); });
  EXPECT_TRUE(world.run(400s).passed());
  for (const char* name :
       {"breaker_open", "service_errors", "service_latency", "service_cache_misses"})
    EXPECT_PRED2(contains, names, name);
}

TEST_F(alert_evaluator, gives_values_their_units) {
  const auto detail_of = [&](const label_map& fields) {
    use(fields);
    metrics_->latency("wait_seconds", "").Observe(1.5);
    return after(1s).alerts.at(0).detail;
  };
  metrics_->gauge("used_bytes", "").Set(3 << 20);
  metrics_->gauge("all_bytes", "").Set(4 << 20);
  EXPECT_EQ(detail_of({{"a.metric", "used_bytes"}, {"a.threshold", "1023"}}),
            "used_bytes is 3 MiB > 1023 B");
  EXPECT_PRED2(contains,
               detail_of({{"b.metric", "used_bytes"},
                          {"b.of", "all_bytes"},
                          {"b.aggregation", "value"},
                          {"b.threshold", "0.5"}}),
               "is 75 % > 50 %");
  EXPECT_EQ(detail_of({{"c.metric", "wait_seconds"}, {"c.threshold", "1"}}),
            "wait_seconds is 3 > 1");
  EXPECT_PRED2(
      contains,
      detail_of({{"d.metric", "wait_seconds"}, {"d.aggregation", "mean"}, {"d.threshold", "1"}}),
      "is 1.5 s > 1 s");
}

TEST_F(alert_evaluator, keeps_a_rule_of_the_user_that_has_the_name_of_a_later_default) {
  use({{"member_down.metric", "lost"}, {"member_down.threshold", "0"}}, {cluster_module()});
  metrics_->gauge("lost", "").Set(1);
  EXPECT_EQ(firing_rules(after(1s)), "member_down");
}

TEST(simulated_alerts, name_a_member_that_has_crashed_but_none_that_has_left) {
  simulation world{without_general_rules()};
  cluster_simulation nodes(world, 0, {});
  for (const char* name : {"n1", "n2", "n3", "n4"})
    nodes.add_node(name, [](group&, cluster_handle&) {}, {troupe::alerts_module()});
  world.inject("node_crash", "name: stop, how: stop, target: 'n4/*', from: 1s, down: 54s");
  world.inject("node_crash", "target: 'n3/*', from: 3s, down: 52s");
  std::vector<alert> open;
  world.at(54s, [&] { open = world.find_module<alerts_module>("n1").view().latest.alerts; });
  EXPECT_TRUE(world.run(55s).passed());
  ASSERT_EQ(open.size(), 1U);
  EXPECT_EQ(firing_rules({open}), "member_down");
  EXPECT_EQ(open[0].labels, (label_map{{"member", "n3"}}));
}

alerts_settings quick_alerts(duration interval) {
  return {.interval = interval,
          .node_timeout = 2s,
          .group_wait = 0s,
          .group_interval = 0s,
          .rules = {{"fraud.event", "fraud"}, {"fraud.keep_firing", "0s"}},
          .channels = {{"journal.type", "log"}}};
}

TEST(simulated_alerts, a_cluster_notifies_once_through_a_crash_and_a_stalled_store) {
  simulation_options options;
  options.settings.of<alerts_settings>() = quick_alerts(1s);
  simulation world(without_general_rules(options));
  cluster_simulation nodes(world, 0, {});
  for (const char* name : {"n1", "n2", "n3"}) {
    nodes.add_node(name, [](group&, cluster_handle&) {}, {troupe::alerts_module()});
    world.at(1s, [&world, name] {
      EXPECT_FALSE(world.find_module<alerts_handle>(name).raise({.name = "fraud", .lasts = 30s}));
    });
  }
  world.inject("node_crash", "target: 'n1/*', from: 2s, down: 5s");
  world.inject("store_stall", "from: 12s, lasts: 8s");
  std::string body;
  world.at(58s, [&] {
    world.request(
        "n2", {.method = "GET", .path = "/v1/alerts/history", .parameters = {{"rule", "fraud"}}},
        [&](const result<http_response>& response) { body = response->body; });
  });
  EXPECT_TRUE(world.run(60s).passed());
  const auto events = nlohmann::json::parse(body).at("events");
  EXPECT_EQ(join(events, " ", [](const nlohmann::json& each) { return each.value("event", ""); }),
            "firing sent resolved sent");
}

/// What it throws is no std::exception, so it ends the evaluation half-way.
struct moody_module final : node_module {
  explicit moody_module(const module_context& node)
      : orders(node.parts.node_metrics->counter("orders_total", "")) {}
  [[nodiscard]] std::vector<component_health> health_report() const override {
    if (std::exchange(throws, false)) throw 7;
    return {};
  }

  prometheus::Counter& orders;
  mutable bool throws = false;
};

/// The rule "orders" holds from 2 s to 22 s, by what its window remembers.
class crashing_alerts : public testing::Test {
 protected:
  crashing_alerts() {
    world_.node("shop",
                {define_module<moody_module>("moody"), troupe::alerts_module(), store_module()});
    world_.at(1500ms, [this] { moody().orders.Increment(); });
    world_.at(20s, [this] { EXPECT_EQ(course_of("orders"), "firing sent"); });
    world_.at(39s, [this] {
      EXPECT_EQ(course_of("orders"), "firing sent resolved sent");
      EXPECT_EQ(course_of("fraud"), "firing sent resolved sent");
    });
  }

  static simulation_options settings() {
    simulation_options options;
    alerts_settings& alerts = options.settings.of<alerts_settings>() = quick_alerts(1s);
    alerts.rules.insert({{"orders.metric", "orders_total"},
                         {"orders.aggregation", "increase"},
                         {"orders.window", "20s"},
                         {"orders.threshold", "0"},
                         {"orders.keep_firing", "0s"}});
    return options;
  }
  moody_module& moody() { return world_.find_module<moody_module>("shop"); }
  alerts_module& module() { return world_.find_module<alerts_module>("shop"); }
  void raise_once() { EXPECT_FALSE(module().raise({.name = "fraud", .lasts = 0s})); }
  std::string course_of(const char* rule) {
    return join(*read_history(module().store(), rule, 100), " ", &history_entry::event);
  }

  simulation world_{settings()};
};

TEST_F(crashing_alerts, killed_workers_resolve_nothing_lose_no_event_and_notify_once) {
  world_.inject("crash", "how: kill, every: 2500ms, from: 2s, lasts: 16s, target: '*/alerts*'");
  world_.at(7100ms, [this] { raise_once(); });
  EXPECT_GE(world_.run(40s).restarts, 5U);
}

TEST_F(crashing_alerts, an_evaluation_that_ends_half_way_does_neither) {
  world_.at(5500ms, [this] {
    raise_once();
    moody().throws = true;
  });
  EXPECT_EQ(world_.run(40s).restarts, 1U);
}

struct named_subject final : data_subject {
  [[nodiscard]] const std::string& text() const noexcept override { return name; }
  [[nodiscard]] const std::string& address_bytes() const noexcept override { return name; }
  [[nodiscard]] bool occurs_in(std::string_view in) const override { return in.ends_with(name); }
  [[nodiscard]] bool occurs_in_bytes(std::string_view in) const override { return occurs_in(in); }
  [[nodiscard]] std::string redact(std::string_view /*in*/) const override { return {}; }

  std::string name = "alice";
};

TEST(simulated_alerts, an_erasure_counts_at_once_and_outlasts_the_next_evaluation) {
  simulation_options options;
  options.settings.of<alerts_settings>() = {.interval = 1s, .rules = {{"fraud.event", "fraud"}}};
  simulation world(options);
  world.node("shop", {troupe::alerts_module(), store_module()});
  auto& module = world.find_module<alerts_module>("shop");
  for (const char* user : {"alice", "bob"})
    ASSERT_FALSE(module.raise({.name = "fraud", .labels = {{"user", user}}, .detail = user}));
  world.at(2500ms, [&] {
    EXPECT_EQ(module.export_data(named_subject())->size(), 1U);
    EXPECT_FALSE(module.erase_data(named_subject()));
    EXPECT_TRUE(module.export_data(named_subject())->empty());
  });
  world.at(4500ms,
           [&] { EXPECT_EQ(join(module.view().latest.alerts, " ", &alert::detail), "bob"); });
  EXPECT_TRUE(world.run(5s).passed());
}

void await_alerts(const std::function<bool()>& condition) {
  while (!condition()) ::poll(nullptr, 0, 20);
}

TEST(node_alerts, without_configuration_a_firing_default_creates_no_store_and_can_be_erased) {
  const test::temporary_folder folder;
  options settings;
  settings.log.level = "off";
  settings.store.file = folder / "store.sqlite";
  settings.of<alerts_settings>().interval = 100ms;
  struct fraud_module : node_module {
    explicit fraud_module(const module_context& /*node*/) {}
  };
  node running(settings,
               {define_module<fraud_module>("fraud").alert({"fraud", "", {{"event", "fraud"}}}),
                troupe::alerts_module(), cluster_module(when_unconfigured::alone), store_module()});
  auto& module = running.find_module<alerts_module>();
  ASSERT_FALSE(module.raise({"fraud"}));
  await_alerts([&] { return !module.view().unstored_history.empty(); });
  ASSERT_FALSE(module.raise({.name = "fraud", .labels = {{"user", "alice"}}}));
  await_alerts([&] { return module.view().unstored_history.size() == 2; });
  EXPECT_FALSE(module.erase_data(named_subject()));
  EXPECT_EQ(module.view().unstored_history.size(), 1U);
  EXPECT_TRUE(std::filesystem::is_empty(folder / ""));
}

TEST(node_alerts, a_crash_of_postgresql_is_notified_and_what_fired_meanwhile_follows) {
  store::real_postgresql server;
  const test::temporary_folder folder;
  options settings;
  settings.log.file = folder / "log";
  settings.store = {.postgresql = server.address(),
                    .password_file = server.password_file(),
                    .outbox_file = folder / "outbox",
                    .timeout = 30s};
  settings.of<alerts_settings>() = quick_alerts(100ms);
  node running(settings, {troupe::alerts_module(), store_module()});
  auto& module = running.find_module<alerts_module>();
  server.crash();
  ASSERT_FALSE(module.raise(
      {.name = "fraud", .labels = {{"card", std::string("'\0\xff", 3)}}, .lasts = 0s}));
  await_alerts([&] {
    std::string text;
    std::getline(std::ifstream(settings.log.file), text, '\0');
    return contains(text, "firing: store_unreachable");
  });
  server.start();
  result<history> entries = history();
  await_alerts([&] {
    entries = read_history(module.store(), "fraud", 10);
    return entries && entries->size() == 4;
  });
  EXPECT_EQ(std::ranges::count(*entries, "sent", &history_entry::event), 2);
}

}  // namespace
}  // namespace troupe::alerts
