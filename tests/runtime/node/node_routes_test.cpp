#include "runtime/node/node_routes.hpp"

#include <unistd.h>

#include <nlohmann/json.hpp>

#include "runtime/node/process_identity.hpp"
#include "tests/runtime/node/scripted_node.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/token_file.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using enum worker_job::action;
using nlohmann::json;

/// Calls the handlers of a node's routes directly.
class node_pages : public scripted_node {
 protected:
  http_response call(const http_request& request) {
    const auto exchange = std::make_shared<recorded_exchange>();
    const auto route = server_deps_->routes.find(request.method, request.path);
    if (!route) return {.status = 404};
    route->handler(request, http_responder(exchange));
    return exchange->response.value();
  }
  http_response get(const std::string& path, http_fields parameters = {}) {
    return call({.method = "GET", .path = path, .parameters = std::move(parameters)});
  }
  json get_json(const std::string& path, http_fields parameters = {}) {
    return json::parse(get(path, std::move(parameters)).body);
  }
  http_response order(const std::string& dependency, const std::string& name) {
    return call({.method = "POST",
                 .path = "/v1/breakers/order",
                 .parameters = {{"dependency", dependency}, {"order", name}}});
  }
  http_response identify(http_fields headers) {
    return call({.method = "GET", .path = "/v1/chaos", .headers = std::move(headers)});
  }

  /// Returns the status with the text of the error, or else with the body.
  static std::string summary(const http_response& response) {
    const auto text = response.status == 200
                          ? response.body
                          : json::parse(response.body).at("error").at("what").get<std::string>();
    return concat({std::to_string(response.status), " ", text});
  }

 private:
  struct recorded_exchange final : detail::http_exchange {
    void respond(http_response sent) override { response = std::move(sent); }
    void resume(std::move_only_function<void()> work) override { work(); }
    void expire_at(time_point) override {}

    std::optional<http_response> response;
  };
};

TEST_F(node_pages, each_path_has_its_endpoint_role_and_executor) {
  start();
  constexpr std::array executors{"event_loop", "metrics", "status", "control", "work"};
  lines table;
  for (const auto& route : server_deps_->routes.all()) {
    if (table.empty() && route->path != "/health/live") continue;  // It belongs to the web page.
    auto line =
        concat({route->method, " ", route->path, " ", route->name, " ", to_string(route->access),
                " ", executors.at(static_cast<std::size_t>(route->executor))});
    for (const auto& [name, schema] : route->schemas) line.append(" ").append(name);
    table.push_back(line);
  }
  EXPECT_EQ(table,
            (lines{"GET /health/live live anybody event_loop",
                   "GET /health/ready ready anybody event_loop",
                   "GET /health health local status Health", "GET /metrics metrics local metrics",
                   "GET /v1/tree tree local status Tree", "GET /v1/sla sla local status Objectives",
                   "GET /v1/breakers breakers local status Breakers",
                   "POST /v1/breakers/order order_breaker operator control Breakers",
                   "GET /v1/chaos chaos local status", "GET /openapi.json openapi local status",
                   "GET /healthz live anybody event_loop", "GET /livez live anybody event_loop",
                   "GET /ready ready anybody event_loop", "GET /readyz ready anybody event_loop",
                   "GET /v1/workers workers local status Workers",
                   "GET /v1/actors actors operator status Mailboxes",
                   "GET /v1/log log operator status LogLines"}));
  EXPECT_EQ(server_deps_->routes.find("GET", "/readyz")->description,
            "Is another name for /health/ready.");
  EXPECT_EQ(get("/").status, 200);
}

TEST_F(node_pages, the_probes_follow_the_phases_of_the_node) {
  lines seen;
  const auto probe = [&](const std::string&) {
    seen.push_back(summary(get("/health/live")) + summary(get("/health/ready")));
  };
  on_server_start_ = probe;
  start();
  probe("running");
  node_->stop();
  probe("stopped");
  EXPECT_EQ(seen, (lines{"200 {\"status\":\"live\"}\n503 the node is starting",
                         "200 {\"status\":\"live\"}\n200 {\"status\":\"ready\"}\n",
                         "200 {\"status\":\"live\"}\n503 the node is stopping"}));
}

TEST_F(node_pages, a_dead_node_fails_both_probes_and_the_deep_health_check) {
  start();
  kill_root();
  for (const auto* path : {"/health/live", "/health/ready", "/health"})
    EXPECT_EQ(summary(get(path, {{"deep", "true"}})), "503 the node's tree of actors has given up");
  EXPECT_EQ(get_json("/health"), R"({"node": "corner", "status": "unhealthy", "score": 0,
      "components": [
      {"name": "node", "status": "unhealthy", "score": 0,
       "why": "its tree of actors has given up"}]})"_json);
}

TEST_F(node_pages, health_lists_the_tree_objectives_breakers_and_what_modules_report) {
  settings_.objectives = {queue_objective("queue")};
  shop_.components = {{"till", health::healthy, ""}};
  stock_.components = {{"cellar", health::degraded, "it is damp"}};
  stock_.breakers = {{"supplier", {}}};
  stock_.breakers[0].status.view.state = breaker_state::open;
  start();
  const auto expected = R"({"node": "corner", "status": "degraded", "score": 0.679,
      "components": [
      {"name": "sla", "status": "healthy", "score": 1, "why": ""},
      {"name": "shop", "status": "healthy", "score": 1, "why": ""},
      {"name": "stock", "status": "healthy", "score": 1, "why": ""},
      {"name": "objective queue", "status": "healthy", "score": 1, "why": ""},
      {"name": "breaker/supplier", "status": "degraded", "score": 0.5, "why": "it is open"},
      {"name": "till", "status": "healthy", "score": 1, "why": ""},
      {"name": "cellar", "status": "degraded", "score": 0.5, "why": "it is damp"}]})"_json;
  EXPECT_EQ(get_json("/health"), expected);
  EXPECT_EQ(get_json("/health", {{"deep", "false"}}), expected);
}

TEST_F(node_pages, json_is_one_line_and_replaces_bytes_that_are_no_utf8) {
  shop_.breakers = {{"caf\xe9", {}}};
  start();
  const auto body = get("/v1/breakers").body;
  EXPECT_TRUE(body.starts_with("{\"breakers\":[{")) << body;
  EXPECT_EQ(body.find('\n'), body.size() - 1);
  EXPECT_TRUE(contains(body, "caf\uFFFD"));
}

class deep_health : public node_pages {
 protected:
  json report() {
    auto page = get_json("/health", {{"deep", "true"}});
    for (const auto* key : {"node", "status", "score", "components"})
      EXPECT_EQ(page.erase(key), 1U);
    return page;
  }
};

TEST_F(deep_health, a_node_is_at_rest_until_an_actor_holds_something) {
  start();
  EXPECT_EQ(report(),
            R"({"at_rest": true, "held": [], "unresponsive": [], "open_requests": 0})"_json);
  send(stock_, hold);
  send(stock_, hold);
  shop_.open_requests = 1;
  stock_.open_requests = 2;
  EXPECT_EQ(report(), R"({"at_rest": false, "unresponsive": [], "open_requests": 3,
                          "held": [{"path": "stock", "name": "jobs", "count": 2}]})"_json);
}

TEST_F(deep_health, unresponsive_actors_are_not_at_rest_and_cost_one_second_together) {
  start();
  send(shop_, stop_responding);
  send(stock_, stop_responding);
  const auto began = now();
  EXPECT_EQ(report(), R"({"at_rest": false, "held": [], "unresponsive": ["shop", "stock"],
                          "open_requests": 0})"_json);
  EXPECT_EQ(now() - began, 1s);
}

TEST_F(deep_health, an_unresponsive_actor_does_not_hide_what_others_hold) {
  start();
  send(shop_, stop_responding);
  send(stock_, hold);
  EXPECT_EQ(report(), R"({"at_rest": false, "unresponsive": ["shop"], "open_requests": 0,
                          "held": [{"path": "stock", "name": "jobs", "count": 1}]})"_json);
}

TEST_F(node_pages, the_tree_shows_restarts_reasons_and_mailboxes) {
  settings_.supervision.backoff_base = 1s;
  start();
  send(stock_, crash);
  advance(2s);
  send(stock_, crash);
  send(shop_, stop_responding);
  for (int count = 0; count < 3; ++count)
    caf::anon_send(caf::actor_cast<caf::actor>(shop_.worker), count);
  const auto entries = get_json("/v1/tree").at("entries");
  ASSERT_EQ(entries.size(), 4U);
  EXPECT_EQ(entries[0].at("supervisor"), true);
  EXPECT_EQ(entries[2], R"({"path": "shop", "supervisor": false, "incarnation": 1, "restarts": 0,
      "running": true, "last_reason": "", "mailbox_length": 3})"_json);
  EXPECT_EQ(entries[3], R"({"path": "stock", "supervisor": false, "incarnation": 2, "restarts": 1,
      "running": false, "last_reason": "crashed: [only for operators] out of tea", "mailbox_length": 0})"_json);
}

TEST_F(node_pages, the_objectives_come_with_the_name_of_the_node_and_the_unix_time) {
  settings_.objectives = {queue_objective("a"), queue_objective("b")};
  start();
  const auto page = get_json("/v1/sla");
  EXPECT_EQ(page.at("node"), "corner");
  EXPECT_NEAR(page.at("taken_at").get<double>(), static_cast<double>(std::time(nullptr)), 3600);
  ASSERT_EQ(page.at("objectives").size(), 2U);
  EXPECT_EQ(page.at("objectives")[1].at("name"), "b");
}

TEST_F(node_pages, the_breakers_of_all_modules_are_listed_with_their_rates) {
  shop_.breakers = {{"bank", {}}};
  stock_.breakers = {{"supplier",
                      {.view = {},
                       .calls = 40,
                       .failure_rate = 0.125,
                       .slow_rate = 0.25,
                       .failure_threshold = 0.5,
                       .slow_threshold = 0.75,
                       .connected = false}}};
  start();
  const auto breakers = get_json("/v1/breakers").at("breakers");
  ASSERT_EQ(breakers.size(), 2U);
  EXPECT_EQ(breakers[0].at("dependency"), "bank");
  EXPECT_EQ(breakers[1], R"({"dependency": "supplier", "state": "closed", "connected": false,
      "calls": 40, "failure_rate": 0.125, "failure_threshold": 0.5, "slow_rate": 0.25,
      "slow_threshold": 0.75})"_json);
}

TEST_F(node_pages, an_order_reaches_its_breaker_and_returns_the_new_states) {
  shop_.breakers = {{"bank", {}}};
  stock_.breakers = {{"supplier", {}}};
  start();
  for (const auto& [name, state] :
       {std::pair{"force_open", "forced_open"}, std::pair{"force_closed", "forced_closed"},
        std::pair{"reset", "closed"}}) {
    const auto breakers = json::parse(order("supplier", name).body).at("breakers");
    EXPECT_EQ(breakers[0].at("state"), "closed");
    EXPECT_EQ(breakers[1].at("state"), state);
  }
}

TEST_F(node_pages, an_order_that_no_breaker_takes_is_an_error) {
  shop_.breakers = {{"bank", {}}};
  shop_.breakers[0].status.connected = false;
  start();
  EXPECT_EQ(summary(order("bank", "reset")), "503 the breaker does not respond");
  EXPECT_EQ(summary(order("bakery", "reset")),
            "400 there is no breaker of that name; see GET /v1/breakers");
}

TEST_F(node_pages, routes_of_modules_and_later_ones_are_served_described_and_measured) {
  const auto route = [](const std::string& name) {
    return http_route{.path = "/v1/" + name,
                      .name = name,
                      .description = "Returns its name.",
                      .handler = [name](const http_request&, const http_responder& respond) {
                        respond({.body = name});
                      }};
  };
  stock_.routes = {route("tea")};
  start();
  node_->add_route(route("coffee"));
  const auto metrics = get("/metrics");
  EXPECT_EQ(metrics.content_type, "text/plain; version=0.0.4; charset=utf-8");
  const auto paths = get_json("/openapi.json").at("paths");
  for (const std::string name : {"tea", "coffee"}) {
    EXPECT_EQ(get("/v1/" + name).body, name);
    EXPECT_TRUE(paths.contains("/v1/" + name));
    EXPECT_TRUE(contains(metrics.body, concat({"endpoint=\"", name, "\""})));
  }
}

TEST_F(node_pages, the_process_is_identified_only_to_those_with_the_chaos_key) {
  const token_file key;
  settings_.chaos = {.allowed = true, .key_file = key.path};
  start();
  const auto* rejection = "403 show the key of chaos.key_file in X-Chaos-Key";
  EXPECT_EQ(summary(identify({})), rejection);
  EXPECT_EQ(summary(identify({{"X-Chaos-Key", "the-token-of-this-tes"}})), rejection);
  EXPECT_EQ(json::parse(identify({{"X-Chaos-Key", "the-token-of-this-test"}}).body),
            (json{{"process", getpid()},
                  {"identity", detail::process_identity(getpid())},
                  {"node", "corner"}}));
}

TEST_F(node_pages, the_chaos_key_is_not_enough_unless_chaos_is_allowed) {
  const token_file key;
  settings_.chaos.key_file = key.path;
  start();
  EXPECT_EQ(summary(identify({{"X-Chaos-Key", "the-token-of-this-test"}})),
            "403 this node may not be broken: chaos.allowed is off");
}

TEST_F(node_pages, an_empty_header_is_no_chaos_key_for_a_node_without_one) {
  settings_.chaos.allowed = true;
  start();
  EXPECT_EQ(summary(identify({{"X-Chaos-Key", ""}})),
            "403 this node has no key for it: chaos.key_file is empty");
}

TEST_F(node_pages, a_chaos_key_that_cannot_be_read_prevents_the_start) {
  settings_.chaos.key_file = "/no/such/file";
  EXPECT_TRUE(start_error().starts_with("chaos.key_file: "));
}

}  // namespace
}  // namespace troupe::test
