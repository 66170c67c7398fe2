#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <troupe/anomalies.hpp>
#include <troupe/cluster_simulation.hpp>
#include <troupe/load_options.hpp>
#include <troupe/module.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tracing.hpp>

#include <cmath>
#include <fstream>
#include <future>
#include <nlohmann/json.hpp>

#include "runtime/modules/anomalies/signals.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/temporary_folder.hpp"
#include "tests/support/without_general_rules.hpp"

namespace troupe::anomalies {
namespace {

using namespace std::chrono_literals;
using parcel = google::protobuf::Int32Value;
using parcel_service = service<parcel, parcel>;

struct takes_time {
  duration cost = 2ms;

  parcel operator()(const parcel& request, call_context& context) const {
    context.simulated_cost(cost + context.random().exponential(cost));
    return request;
  }
};

int number_in_variable(const char* name, int fallback) {
  const char* text = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets variables
  return text != nullptr ? std::stoi(text) : fallback;
}

/// "checkout" calls "pricing", and "search" stands beside them. Faults begin after 150 steps.
class a_watched_shop : public testing::Test {
 protected:
  explicit a_watched_shop(duration step = 1s) : options_(options_with(step)), world_(options_) {}

  static simulation_options options_with(duration step) {
    simulation_options out{.seed = static_cast<std::uint64_t>(number_in_variable("TROUPE_SEED", 1)),
                           .records_traces = false};
    out.settings.of<anomalies_settings>() = {.step = step, .save_every = 120 * step};
    return out;
  }

  void open(std::vector<module_definition> modules = {}, double rate = 20) {
    modules.push_back(anomalies_module());
    group& shop = world_.node("n1", modules);
    const parcel_service pricing = shop.add_function("pricing", takes_time(), {.workers = 2});
    load(shop.add_function(
             "checkout",
             [pricing](const parcel& request, call_context& context, const reply<parcel>& respond) {
               context.simulated_cost(1ms);
               pricing.call(request, context,
                            [respond](result<parcel> price) { respond(std::move(price)); });
             }),
         rate);
    load(shop.add_function("search", takes_time(), {.workers = 2}), rate);
  }
  void load(const parcel_service& target, double rate) {
    world_.load(target, {.rate = rate, .request = [](rng&) { return parcel(); }});
  }
  void slow_down_pricing(const std::string& times = "from: 150s") {
    world_.inject("cpu_spike", times + ", factor: 8, target: '*/pricing/workers/*'");
  }
  std::vector<node_incident> incidents() {
    return world_.find_module<anomalies_handle>("n1").incidents();
  }

  /// Plays, and returns the only incident that is worse than low.
  node_incident incident_after(duration time = 175s) {
    std::vector<node_incident> found;
    world_.at(time, [&] { found = incidents(); });
    const simulation_report report = world_.run(time + 1s);
    EXPECT_TRUE(report.passed()) << report;
    std::erase_if(found, [](const node_incident& each) { return each.severity == "low"; });
    EXPECT_EQ(found.size(), 1) << join(found, "\n", &node_incident::summary) << '\n' << report;
    return found.at(0);
  }

  simulation_options options_;
  simulation world_{without_general_rules()};
};

TEST_F(a_watched_shop, names_the_service_with_latency_and_the_root_cause_from_the_traces) {
  open({tracing_module()});
  world_.inject("latency", "from: 150s, share: 100%, delay: 40ms, target: '*/pricing/workers/*'");
  const node_incident found = incident_after();
  EXPECT_EQ(found.service, "pricing");
  EXPECT_EQ(found.severity, "critical");
  EXPECT_TRUE(contains(found.root_cause, "pricing")) << found.root_cause;
  EXPECT_GT(std::ranges::count(found.anomalies, "checkout", &series_anomaly::service), 0);
}

TEST_F(a_watched_shop, names_the_service_that_crashes_and_its_restarts) {
  open();
  world_.inject("crash", "from: 150s, share: 10%, target: '*/pricing/workers/*'");
  const node_incident found = incident_after();
  EXPECT_EQ(found.service, "pricing");
  EXPECT_TRUE(contains(join(found.changes, "\n"), "restart of services/pricing"));
}

TEST_F(a_watched_shop, names_the_service_that_leaks) {
  open();
  world_.inject("memory_leak",
                "from: 150s, each: 256KiB, limit: 1GiB, target: '*/search/workers/*'");
  const node_incident found = incident_after();
  EXPECT_EQ(found.service, "search");
  EXPECT_EQ(found.root_cause, "memory grows with the requests of search");
}

TEST_F(a_watched_shop, names_the_service_with_a_cpu_spike_and_closes_the_incident_after_it) {
  open();
  slow_down_pricing("from: 150s, lasts: 15s");
  const node_incident found = incident_after(260s);
  EXPECT_EQ(found.service, "pricing");
  EXPECT_FALSE(found.is_open);
}

TEST_F(a_watched_shop, names_the_service_behind_a_partition) {
  cluster_simulation cluster(world_, 0, {});
  for (const auto& [member, offered] :
       {std::pair("n1", "checkout"), {"n2", "search"}, {"n3", "pricing"}}) {
    cluster.add_node(
        member,
        [name = offered](group& host, cluster_handle&) { host.add_function(name, takes_time()); },
        {anomalies_module()});
    load(cluster.service<parcel, parcel>("n1", offered), 5);
  }
  world_.inject("partition", "how: alone, target: 'n3/*', from: 150s, lasts: 25s");
  EXPECT_EQ(incident_after().service, "pricing");
}

TEST_F(a_watched_shop, has_the_past_of_each_member_or_the_reason_for_its_lack) {
  cluster_simulation cluster(world_, 0, {});
  const auto install = [](group& host, cluster_handle&) { host.add_function("tea", takes_time()); };
  for (const char* member : {"n1", "n2", "n3"})
    cluster.add_node(member, install, {anomalies_module()});
  cluster.add_node("n4", install);
  load(cluster.service<parcel, parcel>("n2", "tea"), 20);
  world_.inject("partition", "how: alone, target: 'n3/*', from: 20s, lasts: 30s");
  std::vector<nlohmann::json> lists;
  const auto ask_at = [&](duration time, const std::string& name) {
    const http_request sent{.path = "/v1/past",
                            .parameters = {{"service", name}, {"members", "true"}}};
    world_.at(time, [&, sent] {
      world_.request("n1", sent, [&](const result<http_response>& response) {
        lists.push_back(nlohmann::json::parse(response->body).at("members"));
      });
    });
  };
  ask_at(20100ms, "tea");
  ask_at(45s, std::string(513, 'x'));
  const simulation_report report = world_.run(60s);
  EXPECT_TRUE(report.passed()) << report;
  ASSERT_EQ(lists.size(), 2);
  ASSERT_EQ(lists[0].size(), 3);
  EXPECT_GT(lists[0][0]["past"]["services"][0]["points"]["rate"].back(), 0) << lists[0][0];
  EXPECT_TRUE(contains(lists[0][1].value("problem", ""), "has not answered")) << lists[0][1];
  EXPECT_TRUE(contains(lists[0][2].value("problem", ""), "shares no past")) << lists[0][2];
  EXPECT_EQ(lists[1][0]["past"]["services"][0]["name"], "tea");
  EXPECT_FALSE(lists[1][0]["past"]["services"][0].contains("points"));
  EXPECT_EQ(lists[1][1]["problem"], "it is down");
}

TEST(the_totals_of_a_node, count_a_request_once_that_a_member_has_forwarded_to_discovery) {
  const auto family = [](const char* name, double requests) {
    prometheus::MetricFamily out;
    out.name = name;
    out.metric.emplace_back().label = {{"service", "services/discovery"}};
    out.metric.back().counter.value = requests;
    return out;
  };
  const auto forwarded = family("troupe_service_requests_total", 2);
  for (const auto& [executed, expected] : {std::pair(5, 5), {0, 2}}) {
    const std::vector metrics{forwarded, family("troupe_requests_total", executed)};
    EXPECT_EQ(read_totals(metrics).services.at("discovery").requests, expected);
    std::vector<double> rates;
    read_own_signals(metrics, [&](const series_identity& series, const reading& found) {
      if (series.kind == signal::rate) rates.push_back(found.amount);
    });
    EXPECT_EQ(rates, std::vector<double>(1, expected));
  }
}

TEST_F(a_watched_shop, names_a_rollout_and_a_reload_at_that_time) {
  open({rollouts_module(), store_module()});
  world_.node("n1").add_version_workers("search", "2.0",
                                        [](worker_context&) { return takes_time{20ms}; });
  const auto clock = world_.node("n2").add_function(
      "clock", [](const int&, call_context& context) { context.simulated_cost(1s); },
      {.blocking = true});
  ASSERT_TRUE(clock.call(0, 2s));
  world_.at(140s, [&] { EXPECT_TRUE(world_.reload("n1", options_.settings)); });
  world_.at(150s, [&] {
    EXPECT_FALSE(world_.find_module<rollouts_handle>("n1").activate("search", "2.0"));
  });
  const node_incident found = incident_after();
  const std::string changes = join(found.changes, "\n");
  EXPECT_EQ(found.service, "search");
  EXPECT_TRUE(contains(changes, "reload") && contains(changes, "2.0")) << changes;
}

TEST_F(a_watched_shop, keeps_what_it_has_learned_when_the_node_crashes) {
  open({store_module()});
  world_.inject("node_crash", "from: 135s, down: 1s");
  slow_down_pricing();
  const node_incident found = incident_after();
  EXPECT_EQ(found.service, "pricing");
  EXPECT_TRUE(contains(join(found.changes, "\n"), "start of the node"));
}

TEST_F(a_watched_shop, keeps_what_it_has_learned_when_its_shards_crash) {
  open();
  world_.inject("crash", "from: 135s, lasts: 5s, share: 100%, target: '*/anomalies/shard*'");
  slow_down_pricing();
  const node_incident found = incident_after();
  EXPECT_EQ(found.service, "pricing");
  EXPECT_TRUE(contains(join(found.changes, "\n"), "restart of services/anomalies/shard"));
}

TEST_F(a_watched_shop, keeps_what_it_has_learned_when_its_reader_is_killed) {
  open();
  world_.inject("crash",
                "how: kill, every: 2s, from: 135s, lasts: 5s, target: '*/anomalies/reader'");
  slow_down_pricing();
  const node_incident found = incident_after();
  EXPECT_EQ(found.service, "pricing");
  EXPECT_TRUE(contains(join(found.changes, "\n"), "restart of services/anomalies/reader"));
}

class a_calm_shop : public a_watched_shop {
 protected:
  a_calm_shop() : a_watched_shop(10s) {}
};

TEST_F(a_calm_shop, has_no_critical_incident) {
  const int hours = number_in_variable("TROUPE_CALM_HOURS", 2);
  open({}, 0.5);
  std::map<std::string, std::string> levels;
  for (int hour = 1; hour <= hours; ++hour) {
    world_.at(hour * 1h, [&] {
      for (const node_incident& found : incidents()) levels[found.id] = found.severity;
    });
  }
  EXPECT_TRUE(world_.run(hours * 1h + 1s).passed());
  std::map<std::string, int> counts;
  for (const auto& [id, level] : levels) ++counts[level];
  std::cout << "incidents in " << hours << " hours: " << testing::PrintToString(counts) << '\n';
  EXPECT_EQ(counts["critical"], 0);
}

class a_watching_node : public testing::Test {
 protected:
  a_watching_node() {
    settings_.log.file = folder_ / "log";
    settings_.store.file = folder_ / "store.db";
    settings_.of<anomalies_settings>() = {.step = 10ms, .max_series = 40};
  }

  static bool eventually(const std::function<bool()>& holds) {
    std::promise<void> never;
    const std::future<void> pause = never.get_future();
    for (int attempt = 0; attempt < 20'000; ++attempt) {
      if (holds()) return true;
      pause.wait_for(3ms);
    }
    return false;
  }
  static bool has_anomaly(node& running, const std::string& series) {
    return std::ranges::any_of(
        running.find_module<anomalies_handle>().incidents(), [&](const node_incident& found) {
          return std::ranges::count(found.anomalies, series, &series_anomaly::series) > 0;
        });
  }

  test::temporary_folder folder_;
  options settings_;
};

TEST_F(a_watching_node, watches_a_metric_of_the_program_and_knows_it_after_a_stop) {
  for (const bool is_first_start : {true, false}) {
    node shop(settings_, {anomalies_module(), store_module()});
    const auto set = shop.gauge("stock", "Items", {{"item", "tea\n"}});
    set(is_first_start ? 5 : 1e15);
    shop.watch("stock");
    int turns = 0;
    EXPECT_TRUE(eventually([&] {
      if (is_first_start && ++turns % 500 == 0) set(std::pow(10, turns / 500));
      return has_anomaly(shop, R"(stock{item="tea\\x0a"})");
    })) << is_first_start;
  }
}

TEST_F(a_watching_node, logs_each_stored_state_that_is_damaged_and_why) {
  const auto is_logged = [&](std::string_view series, std::string_view reason) {
    std::ifstream log(folder_ / "log");
    for (std::string line; std::getline(log, line);) {
      if (contains(line, "anomaly_state_unusable") && contains(line, series) &&
          contains(line, reason))
        return true;
    }
    return false;
  };
  settings_.of<anomalies_settings>().save_every = 1s;
  for (const bool is_first_start : {true, false}) {
    node shop(settings_, {anomalies_module(), store_module()});
    for (const char* name : {"tea", "rice"}) {
      shop.gauge(name, "Items")(5);
      shop.watch(name);
    }
    const durable_store saved(settings_.store);
    EXPECT_TRUE(eventually([&] {
      if (!is_first_start) {
        return is_logged("tea", "unknown format") && is_logged("rice", "is empty") &&
               is_logged("(relations)", "unknown format");
      }
      const auto rows = saved.query(
          "SELECT series FROM anomaly_series WHERE series IN ('tea', 'rice', '(relations)')");
      return rows && rows->size() == 3;
    }));
    shop.stop();
    EXPECT_FALSE(saved.transaction([](store::sql_connection& connection) {
      connection.execute(
          "UPDATE anomaly_series SET state = CASE series WHEN 'rice' THEN x'' ELSE x'00' END");
    }));
  }
}

TEST_F(a_watching_node, counts_and_watches_recorded_requests) {
  node shop(settings_, {anomalies_module()});
  shop.record_request("GET", "/cart?id=7", 503, 1ms);
  int turns = 0;
  duration elapsed = 1ms;
  EXPECT_TRUE(eventually([&] {
    if (++turns % 500 == 0 && elapsed < 1000h) elapsed *= 10;
    shop.record_request("GET", "/cart", 200, elapsed);
    return has_anomaly(shop, R"(latency{service="GET /cart"})");
  }));
  for (int path = 0; path < 1000; ++path)
    shop.record_request("GET", std::to_string(path), 200, 1ms);
  EXPECT_TRUE(contains(shop.metrics_text(), "{method=\"GET\",path=\"/cart\",status=\"5xx\"} 1\n"));
  EXPECT_TRUE(
      contains(shop.metrics_text(), "{method=\"other\",path=\"other\",status=\"2xx\"} 901\n"));
}

TEST_F(a_watching_node, feeds_recorded_requests_to_an_objective) {
  std::ofstream(folder_ / "shop.yaml") << R"(
objectives:
  cart_in_time:
    metric: troupe_recorded_request_seconds{path="/cart"}
    kind: histogram
    aggregation: share
    operator: "<="
    threshold: 0.1
    window: 1h
    target: 0.99
)";
  node shop(load_options(std::filesystem::path(folder_ / "shop.yaml")));
  EXPECT_TRUE(eventually([&] {
    shop.record_request("GET", "/cart", 200, 2s);
    return std::ranges::any_of(shop.objectives(), [](const objective_status_ptr& status) {
      return status->definition.name == "cart_in_time" && status->bad > 0;
    });
  }));
}

TEST_F(a_watching_node, counts_the_series_for_which_it_has_no_room) {
  node shop(settings_, {anomalies_module()});
  for (int user = 0; user < 100; ++user)
    shop.counter("clicks_total", "Clicks", {{"user", std::to_string(user)}})(1);
  shop.watch("clicks_total");
  EXPECT_TRUE(eventually(
      [&] { return contains(shop.metrics_text(), "troupe_anomaly_unwatched_series 70\n"); }));
}

TEST_F(a_watching_node, rejects_a_name_with_labels_and_needs_the_module) {
  EXPECT_THROW(node(settings_, {anomalies_module()}).watch("a{b=\"c\"}"), std::invalid_argument);
  EXPECT_THROW(node(settings_).watch("a"), std::logic_error);
}

}  // namespace
}  // namespace troupe::anomalies
