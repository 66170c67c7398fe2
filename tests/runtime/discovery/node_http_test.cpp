#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <condition_variable>
#include <fstream>
#include <functional>
#include <future>
#include <mutex>
#include <sstream>

#include "chaos/discovery/world/discovery_core.hpp"
#include "runtime/node/health.hpp"
#include "runtime/sla_report/status_json.hpp"
#include "tests/runtime/http/raw_client.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/free_port.hpp"
#include "tests/support/paths.hpp"
#include "tests/support/shipped_grammar.hpp"
#include "tests/support/token_file.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

const test::token_file token;

options serving(std::uint16_t port = 0) {
  options settings;
  settings.log.level = "off";
  settings.models.classifier.clear();
  settings.config_folder = source_path("config");
  settings.http.enabled = true;
  settings.http.port = port;
  settings.http.token_file = token.path;
  settings.node.scheduler_threads = 2;
  settings.discovery.deadline = 20s;
  return settings;
}

node_parts real_stages() {
  return {.stages = std::make_shared<const worker::stage_table>(
              worker::make_stage_table(nullptr, test::shipped_grammar())),
          .model_version = 0,
          .model_note = {},
          .boot = 42,
          .decorate = {}};
}

std::string capture() {
  std::ifstream file(source_path("tests/captures/modbus_poll.pcap"), std::ios::binary);
  std::ostringstream out;
  out << file.rdbuf();
  return std::move(out).str();
}

http::raw_response post(std::uint16_t port, const std::string& query,
                        const std::string& headers = "") {
  return http::send_request(port, "POST", "/v1/discover" + query,
                            "Content-Type: application/vnd.tcpdump.pcap\r\n" + headers, capture());
}

TEST(node_http, a_capture_is_answered_and_the_request_gets_a_new_id) {
  detail::discovery_core runtime(serving(), real_stages());
  const auto first = post(runtime.http_port(), "");
  EXPECT_EQ(first.status, 200) << first.body;
  EXPECT_NE(first.body.find("\"grammar\""), std::string::npos);
  EXPECT_NE(first.header("X-Request-Id"), "");
  EXPECT_NE(first.header("traceparent"), "");
  const auto second = post(runtime.http_port(), "");
  EXPECT_NE(first.header("X-Request-Id"), second.header("X-Request-Id"));
}

TEST(node_http, a_request_id_from_the_client_is_returned) {
  detail::discovery_core runtime(serving(), real_stages());
  const auto response = post(runtime.http_port(), "", "X-Request-Id: 4711\r\n");
  EXPECT_EQ(response.header("X-Request-Id"), "4711");
}

TEST(node_http, a_deadline_over_the_limit_is_rejected_with_the_limit_in_the_error) {
  auto settings = serving();
  settings.discovery.deadline_limit = 30s;
  detail::discovery_core runtime(settings, real_stages());
  const auto response = post(runtime.http_port(), "?deadline_ms=30001");
  EXPECT_EQ(response.status, 400);
  EXPECT_NE(response.body.find("30000 ms"), std::string::npos) << response.body;
  EXPECT_NE(response.header("X-Request-Id"), "") << "a refusal can be found in the log, too";
  EXPECT_EQ(post(runtime.http_port(), "?deadline_ms=30000").status, 200);
}

TEST(node_http, a_breaker_that_an_operator_opened_makes_answers_partial_and_health_degraded) {
  detail::discovery_core runtime(serving(), real_stages());
  const auto port = runtime.http_port();
  const auto order = [port](const std::string& action) {
    return http::send_request(port, "POST", "/v1/breakers/order?dependency=grammar&order=" + action,
                              token.header);
  };
  EXPECT_EQ(order("force_open").status, 200);
  const auto breakers = http::send_request(port, "GET", "/v1/breakers").body;
  EXPECT_NE(breakers.find("\"forced_open\""), std::string::npos) << breakers;
  EXPECT_NE(http::send_request(port, "GET", "/health").body.find("breaker/grammar"),
            std::string::npos);
  const auto partial = post(port, "?use_cache=false");
  EXPECT_EQ(partial.status, 200);
  EXPECT_NE(partial.body.find("forced open"), std::string::npos) << partial.body;
  EXPECT_EQ(post(port, "?use_cache=false&fallback=none").status, 503);
  EXPECT_EQ(order("reset").status, 200);
  const auto again = post(port, "?use_cache=false");
  EXPECT_EQ(again.body.find("forced open"), std::string::npos) << again.body;
}

TEST(node_http, an_invalid_breaker_order_is_rejected) {
  detail::discovery_core runtime(serving(), real_stages());
  const auto port = runtime.http_port();
  const auto order = [port](const std::string& query) {
    return http::send_request(port, "POST", "/v1/breakers/order?" + query, token.header).status;
  };
  EXPECT_EQ(order("dependency=grammar&order=open"), 400);
  EXPECT_EQ(order("dependency=grammer&order=reset"), 400);
  EXPECT_EQ(order("dependency=grammar&order=reset&force=1"), 400);
  EXPECT_EQ(order(""), 400);
}

TEST(node_http, a_client_over_its_rate_limit_gets_429_with_retry_after) {
  auto settings = serving();
  settings.rate_limit.per_client = 1;
  settings.rate_limit.client_burst = 1;
  settings.http.client_header = "X-Client";
  detail::discovery_core runtime(settings, real_stages());
  const auto port = runtime.http_port();
  EXPECT_EQ(post(port, "", "X-Client: a\r\n").status, 200);
  // One discovery may take longer than the second in which the client regains its token.
  const auto again = [port] { return post(port, "", "X-Client: a\r\n"); };
  auto refused = again();
  for (int round = 0; round < 10 && refused.status == 200; ++round) {
    auto beside = std::async(std::launch::async, again);
    refused = again();
    if (refused.status == 200) refused = beside.get();
  }
  EXPECT_EQ(refused.status, 429);
  EXPECT_EQ(refused.header("Retry-After"), "1");
  EXPECT_EQ(post(port, "", "X-Client: b\r\n").status, 200);
}

http::raw_response show_key(const options& settings, const std::string& key) {
  detail::discovery_core runtime(settings, real_stages());
  return http::send_request(runtime.http_port(), "GET", "/v1/chaos",
                            "X-Chaos-Key: " + key + "\r\n");
}

TEST(node_http, identifies_its_process_to_a_chaos_harness_only_if_allowed_and_with_its_key) {
  const std::string key = "0123456789abcdef";
  const auto file = testing::TempDir() + "chaos_key." + std::to_string(getpid());
  std::ofstream(file) << key << '\n';
  auto settings = serving();
  settings.chaos.key_file = file;
  EXPECT_EQ(show_key(settings, key).status, 403);
  settings.chaos.allowed = true;
  EXPECT_EQ(show_key(settings, "").status, 403);
  EXPECT_EQ(show_key(settings, key + "x").status, 403);
  const auto response = show_key(settings, key);
  EXPECT_EQ(response.status, 200);
  EXPECT_NE(response.body.find("\"process\":" + std::to_string(getpid())), std::string::npos);
  settings.chaos.key_file.clear();
  EXPECT_EQ(show_key(settings, "").status, 403);
  settings.chaos.key_file = "/no/such/file";
  EXPECT_THROW(detail::discovery_core(settings, real_stages()), std::runtime_error);
}

TEST(node_http, while_the_tree_starts_http_reports_live_but_not_ready) {
  const std::uint16_t free_port = test::free_port();
  auto parts = real_stages();
  std::once_flag once;
  int ready = 0;
  int live = 0;
  int discover = 0;
  parts.decorate = [&](const std::string&, caf::actor handle) {
    std::call_once(once, [&] {
      ready = http::send_request(free_port, "GET", "/health/ready").status;
      live = http::send_request(free_port, "GET", "/health/live").status;
      discover = post(free_port, "").status;
    });
    return handle;
  };
  detail::discovery_core runtime(serving(free_port), std::move(parts));
  EXPECT_EQ(ready, 503);
  EXPECT_EQ(live, 200);
  EXPECT_EQ(discover, 503);
  EXPECT_EQ(http::send_request(free_port, "GET", "/health/ready").status, 200);
}

// Waits until the condition is true, for 30 s at most.
bool wait_for(const std::function<bool()>& condition) {
  const auto limit = std::chrono::steady_clock::now() + 30s;
  std::mutex lock;
  std::condition_variable never;
  std::unique_lock held(lock);
  while (!condition() && std::chrono::steady_clock::now() < limit) never.wait_for(held, 50ms);
  return condition();
}

std::string get(const discovery_core& node, const std::string& path) {
  return http::send_request(node.http_port(), "GET", path).body;
}

TEST(node_http, in_a_total_outage_counters_objective_health_and_readiness_say_so) {
  detail::discovery_core runtime(serving(), real_stages());
  for (const auto stage : all_stages) {
    EXPECT_FALSE(runtime.check_readiness());
    ASSERT_FALSE(runtime.order_breaker(to_string(stage), breaker_order::force_open));
  }
  ASSERT_TRUE(
      wait_for([&] { return runtime.objectives().size() == built_in_objectives().size(); }));
  for (int count = 0; count < 100; ++count) ASSERT_EQ(post(runtime.http_port(), "").status, 503);
  EXPECT_TRUE(contains(get(runtime, "/ready"), "the breakers of all stages are open"));
  EXPECT_EQ(overall(runtime.health_report()), health::unhealthy);
  for (const auto* line :
       {"troupe_requests_total{outcome=\"failed\"} 100\n", "troupe_request_seconds_count 100\n",
        "troupe_ready 0\n", "troupe_objective_state{objective=\"answered_in_time\"} 1\n"}) {
    EXPECT_TRUE(wait_for([&] { return contains(runtime.metrics_text(), line); })) << line;
  }
  ASSERT_FALSE(runtime.order_breaker("statistics", breaker_order::reset));
  EXPECT_FALSE(runtime.check_readiness());
}

TEST(stage_availability, a_node_is_ready_again_as_soon_as_an_open_breaker_wants_trial_calls) {
  stage_availability stages(1s);
  const time_point opened(1h);
  for (const auto stage : all_stages) stages.changed(stage, breaker_state::open, opened);
  EXPECT_TRUE(stages.all_reject(opened + 1s - 1ns));
  EXPECT_FALSE(stages.all_reject(opened + 1s));
}

TEST(node_http, an_open_request_shows_in_deep_health_and_one_rejected_beside_it_counts_as_failed) {
  std::promise<void> release;
  auto parts = real_stages();
  auto stages = *parts.stages;
  stages[0] = [released = release.get_future().share(), stage = stages[0]](const auto& input,
                                                                           auto& found, bool& cut) {
    released.wait();
    return stage(input, found, cut);
  };
  parts.stages = std::make_shared<const worker::stage_table>(stages);
  auto settings = serving();
  settings.http.max_requests = 1;
  settings.compute.pool_cost = {};
  detail::discovery_core runtime(settings, parts);
  auto open = std::async(std::launch::async, [&] { return post(runtime.http_port(), "").status; });
  EXPECT_TRUE(wait_for([&] {
    return contains(get(runtime, "/health?deep"),
                    R"({"count":1,"name":"requests","path":"gateway/entrance"})");
  }));
  EXPECT_TRUE(contains(get(runtime, "/health?deep"), R"("at_rest":false)"));
  EXPECT_EQ(post(runtime.http_port(), "").status, 503);
  EXPECT_TRUE(contains(runtime.metrics_text(), "troupe_requests_total{outcome=\"failed\"} 1\n"));
  EXPECT_TRUE(wait_for([&] { return contains(runtime.metrics_text(), "{in_time=\"no\"} 1\n"); }));
  EXPECT_TRUE(wait_for([&] {
    for (int count = 0; count < 10; ++count) post(runtime.http_port(), "");
    return runtime.check_readiness().code == errc::overloaded;
  }));
  release.set_value();
  EXPECT_EQ(open.get(), 200);
  EXPECT_TRUE(
      wait_for([&] { return contains(get(runtime, "/health?deep"), R"("at_rest":true)"); }));
}

TEST(node_http, an_idle_node_has_at_most_520_series_however_many_workers_it_has) {
  const auto series = [](std::uint32_t workers) {
    auto settings = serving();
    settings.compute.workers_per_stage = workers;
    const auto text = discovery_core(settings, real_stages()).metrics_text();
    return std::ranges::count(text, '\n') - std::ranges::count(text, '#');
  };
  EXPECT_LE(series(1), 520);
  EXPECT_EQ(series(8), series(1));
}

TEST(node_http, a_reload_sets_and_lifts_a_rate_limit_and_changes_the_deadline_limit) {
  auto settings = serving();
  detail::discovery_core runtime(settings, real_stages());
  settings.rate_limit = {.per_client = 1, .client_burst = 1};
  settings.discovery.deadline_limit = 30s;
  ASSERT_TRUE(runtime.reload(settings));
  EXPECT_TRUE(wait_for([&] { return post(runtime.http_port(), "").status == 429; }));
  EXPECT_EQ(post(runtime.http_port(), "?deadline_ms=30001").status, 400);
  ASSERT_TRUE(runtime.reload(serving()));
  EXPECT_EQ(post(runtime.http_port(), "?deadline_ms=30001").status, 200);
}

TEST(node_http, all_objectives_are_reported_and_each_is_part_of_health) {
  detail::discovery_core runtime(serving(), real_stages());
  const auto read = [&] {
    const auto response = http::send_request(runtime.http_port(), "GET", "/v1/sla");
    EXPECT_EQ(response.status, 200);
    return *sla_report::read_sla_json(response.body, "/v1/sla");
  };
  const auto document = read();
  ASSERT_EQ(document.objectives.size(), built_in_objectives().size());
  for (std::size_t i = 0; i < document.objectives.size(); ++i) {
    EXPECT_EQ(document.objectives[i].definition, built_in_objectives()[i]);
    EXPECT_EQ(document.objectives[i].state, objective_state::ok);
  }
  EXPECT_NE(http::send_request(runtime.http_port(), "GET", "/health").body.find("objective memory"),
            std::string::npos);
  // Soon each built-in metric has a sample, including the one that is read from the tree's root.
  ASSERT_TRUE(wait_for([&] {
    const auto now = read().objectives;
    return std::ranges::all_of(now, [](const auto& status) { return status.samples > 0; });
  }));
  for (const auto& status : read().objectives)
    EXPECT_EQ(status.missing, 0U) << status.definition.name;
}

TEST(node_http, an_objective_can_use_a_metric_of_the_embedding_program) {
  auto settings = serving();
  settings.objectives = {};
  objective depth_objective;
  depth_objective.name = "depth";
  depth_objective.metric = metric_selector{"my_depth", {}};
  depth_objective.threshold = 5;
  settings.objectives.push_back(depth_objective);
  detail::discovery_core runtime(settings, real_stages());
  runtime.own_metrics().gauge("my_depth", "Depth of my queue.", {})(7);
  ASSERT_TRUE(wait_for([&] { return runtime.objectives().at(0)->bad > 0; }));
  EXPECT_EQ(runtime.objectives().at(0)->value, 7);
}

}  // namespace
}  // namespace troupe::detail
