// Routes, health checks and reloads, through the public interface.

#include <gtest/gtest.h>

#include <future>
#include <thread>
#include <troupe/node.hpp>
#include <troupe/protobuf.hpp>

#include "messages/discovery.pb.h"
#include "runtime/telemetry/memory_log.hpp"
#include "tests/runtime/http/raw_client.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/token_file.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using texts = std::vector<std::string>;

struct doubler {
  result<wire::Ngram> operator()(const wire::KnownValue& request) const {
    if (request.hex().empty()) return error{errc::bad_input, "hex is missing"};
    wire::Ngram response;
    response.set_hex(request.hex() + request.hex());
    return response;
  }
};

class operated_node : public testing::Test {
 protected:
  options serving() const {
    options settings;
    settings.log.file = token_.folder + "/log";
    settings.node.drain_time = 1min;
    settings.http.enabled = true;
    settings.http.port = 0;
    settings.http.token_file = token_.path;
    return settings;
  }
  http::raw_response get(const std::string& path) {
    return http::send_request(node_.http_port(), "GET", path, token_.header);
  }
  http::raw_response call(const std::string& type, const std::string& body,
                          const std::string& query = "") {
    return http::send_request(node_.http_port(), "POST", "/v1/services/doubler" + query,
                              token_.header + "Content-Type: " + type + "\r\n", body);
  }

  token_file token_;
  node node_{serving()};
};

TEST_F(operated_node, a_protobuf_service_is_called_with_json_or_binary_and_is_described) {
  const auto route = service_route("doubler", node_.add<doubler>("doubler"), 20s);
  node_.add_route(route);
  EXPECT_THROW(node_.add_route(route), std::invalid_argument);
  EXPECT_EQ(call("application/json; charset=utf-8", R"({"hex": "ab"})").body, R"({"hex":"abab"})");
  EXPECT_EQ(call("application/x-protobuf", "\n\1x", "?deadline_ms=10000").body, "\n\2xx");
  EXPECT_TRUE(contains(call("application/json", "{}").body, "hex is missing"));
  EXPECT_TRUE(
      contains(call("application/json", R"({"hax": 1})").body, "is no troupe.wire.KnownValue"));
  EXPECT_TRUE(contains(call("application/json", "{\"hex\":" + std::string(200, '[')).body,
                       "a depth of more than 200"));
  EXPECT_EQ(call("application/x-protobuf", "\n\7x").status, 400);
  EXPECT_EQ(call("application/x-protobuf", "\n\1x", "?deadline_ms=0").status, 400);
  EXPECT_EQ(call("text/plain", "").status, 415);
  EXPECT_EQ(http::send_request(node_.http_port(), "POST", route.path).status, 401);
  EXPECT_TRUE(contains(get("/openapi.json").body,
                       R"("troupe.wire.Ngram":{"properties":{"hex":{"type":"string"})"));
  EXPECT_TRUE(contains(get("/none").body, route.path));
}

TEST_F(operated_node, a_request_that_a_full_service_rejects_counts_as_failed) {
  std::promise<void> release;
  const auto begun = std::make_shared<std::promise<void>>();
  const auto hold = [begun, released = release.get_future().share()](int number) {
    if (number == 1) begun->set_value();
    released.wait();
  };
  // The first call needs room to wait, since the router may learn of its worker after `add` has returned.
  const auto busy = node_.add_function("busy", hold, {.blocking = true, .waiting_limit = 1});
  busy.call(1, 1min, [](auto) {});
  begun->get_future().wait();
  busy.call(2, 1min, [](auto) {});
  EXPECT_EQ(busy.call(3, 1min).error().code, errc::overloaded);
  EXPECT_TRUE(contains(node_.metrics_text(), "{outcome=\"failed\",service=\"services/busy\"} 1\n"));
  release.set_value();
}

TEST_F(operated_node, a_node_whose_port_is_in_use_leaves_no_actor_system_behind) {
  const auto log = std::make_shared<telemetry::memory_log>();
  auto settings = serving();
  settings.http.port = node_.http_port();
  settings.log.sink = log;
  EXPECT_THROW(node{settings}, std::runtime_error);
  EXPECT_EQ(log->lines(), (texts{"info node_stopping open_requests=0", "info node_stopped"}));
}

TEST_F(operated_node, is_live_and_not_ready_while_a_worker_with_a_start_time_starts) {
  std::vector<int> probes;
  const auto load = [&](worker_context& /*context*/) {
    probes = {get("/health/live").status, get("/health/ready").status};
    return doubler();
  };
  EXPECT_THROW(node_.add_workers("model", load, {.start_time = 1min}), std::invalid_argument);
  node_.add_workers("model", load, {.blocking = true, .start_time = 1h});
  EXPECT_EQ(probes, (std::vector{200, 503}));
  EXPECT_TRUE(node_.ready());
}

TEST_F(operated_node, gives_up_a_worker_after_its_start_time_and_is_ready_again) {
  const auto load = [](worker_context& context) {
    std::promise<void> stopped;
    const std::stop_callback on_stop(context.stop, [&] { stopped.set_value(); });
    stopped.get_future().wait_for(5s);  // The default time would be enough for this.
    return doubler();
  };
  EXPECT_THROW(node_.add_workers("model", load, {.blocking = true, .start_time = 1ms}),
               std::runtime_error);
  EXPECT_TRUE(node_.ready());
}

TEST_F(operated_node, health_checks_of_the_program_are_components) {
  node_.add_health_check("disk", [] { return error{}; });
  node_.add_health_check("database", [] { return error{errc::unavailable, "no connection"}; });
  node_.add_health_check("queue", []() -> error { throw std::runtime_error("oops"); });
  const auto body = get("/health").body;
  EXPECT_TRUE(contains(body, R"({"name":"disk","score":1.0,"status":"healthy")")) << body;
  EXPECT_TRUE(contains(
      body, R"({"name":"database","score":0.0,"status":"unhealthy","why":"no connection"})"));
  EXPECT_TRUE(contains(body, "its check threw: oops"));
}

TEST_F(operated_node, health_checks_that_hang_hold_up_neither_metrics_nor_probes_nor_orders) {
  std::promise<void> release;
  std::atomic<int> hanging = 0;
  static_cast<void>(node_.add<doubler>("doubler"));
  node_.add_health_check("database", [&, released = release.get_future().share()] {
    ++hanging;
    released.wait();
    return error{};
  });
  const std::jthread first([this] { get("/health"); });
  const std::jthread second([this] { get("/health"); });
  while (hanging < 2) std::this_thread::yield();
  EXPECT_EQ(get("/metrics").status, 200);
  EXPECT_EQ(get("/ready").status, 200);
  const auto* order = "/v1/breakers/order?dependency=services/doubler&order=reset";
  EXPECT_EQ(http::send_request(node_.http_port(), "POST", order, token_.header).status, 200);
  release.set_value();
}

TEST_F(operated_node, a_stop_first_ends_readiness_and_lets_accepted_requests_use_the_services) {
  const auto service = node_.add<doubler>("doubler");
  std::promise<http_responder> held;
  node_.add_route(
      {.path = "/slow",
       .name = "slow",
       .description = "",
       .handler = [&](auto, const http_responder& respond) { held.set_value(respond); }});
  auto response = std::async(std::launch::async, [this] { return get("/slow"); });
  const auto respond = held.get_future().get();
  const std::jthread stopper([this] { node_.stop(); });
  while (get("/ready").status == 200) std::this_thread::yield();
  EXPECT_EQ(get("/livez").status, 200);
  EXPECT_EQ(node_.reload(serving()).error().code, errc::stopping);
  respond({.body = service.call({}, 20s).error().text});
  EXPECT_EQ(response.get().body, "hex is missing");
}

TEST_F(operated_node, a_reload_says_what_has_changed_and_what_needs_a_restart) {
  auto settings = serving();
  EXPECT_EQ(node_.reload(settings)->changed, texts{});
  settings.log.level = "warn";
  settings.http.threads = 9;
  settings.services = {{"doubler", "concurrent", "2"}};
  settings.http.certificate_file = "new.pem";
  std::filesystem::remove(token_.path);
  const auto report = *node_.reload(settings);
  EXPECT_EQ(report.changed, (texts{"log.level: info -> warn", "tokens: 1 now valid"}));
  EXPECT_EQ(report.needs_restart,
            (texts{"http.threads: 4 -> 9", "http.certificate_file: none -> new.pem",
                   "services: the section has changed"}));
  EXPECT_EQ(
      http::send_request(node_.http_port(), "POST", "/v1/breakers/order", token_.header).status,
      401);
  const auto again = *node_.reload(settings);
  EXPECT_EQ(again.changed, texts{});
  EXPECT_EQ(again.needs_restart, report.needs_restart);
}

TEST_F(operated_node, a_reload_with_one_bad_setting_changes_nothing_but_reopens_the_log) {
  std::vector<options> bad(3, serving());
  bad[0].log.file = "/proc/log";
  bad[1].http.token_file = "/no/such/token";
  bad[2].log.level = "loud";
  for (auto& settings : bad) {
    settings.http.trust_loopback = false;
    settings.objectives.clear();
    EXPECT_TRUE(std::filesystem::remove(serving().log.file));
    EXPECT_EQ(node_.reload(settings).error().code, errc::bad_config);
    EXPECT_TRUE(contains(http::send_request(node_.http_port(), "GET", "/metrics").body,
                         "\ntroupe_last_reload_successful 0"));
  }
  EXPECT_EQ(node_.reload(serving())->changed, texts{});
  EXPECT_TRUE(contains(node_.metrics_text(), "\ntroupe_last_reload_successful 1"));
}

TEST_F(operated_node, a_reload_replaces_only_the_monitors_of_objectives_that_differ) {
  auto settings = serving();
  const auto incarnation = [this](const std::string& name) {
    const auto entries = node_.snapshot().entries;
    const auto found = std::ranges::find(entries, "sla/objective-" + name, &tree_entry::path);
    return found == entries.end() ? 0 : found->incarnation;
  };
  auto& memory = *std::ranges::find(settings.objectives, "memory", &objective::name);
  memory.threshold = 1;
  EXPECT_EQ(node_.reload(settings)->changed.size(), 1U);
  EXPECT_EQ(incarnation("memory"), 2U);
  memory.name = "resident";
  EXPECT_EQ(node_.reload(settings)->changed.at(0), "objectives.memory: removed");
  EXPECT_EQ(incarnation("memory"), 0U);
  EXPECT_EQ(incarnation("resident"), 1U);
  EXPECT_EQ(incarnation("restarts"), 1U);
  EXPECT_FALSE(contains(get("/health").body, "objective memory"));
  EXPECT_TRUE(contains(node_.metrics_text(), "troupe_objective_state{objective=\"memory\"} Nan"));
}

}  // namespace
}  // namespace troupe::test
