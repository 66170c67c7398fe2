// What docs/guides/operations.md and docs/design/resilience.md promise about a node as a whole.

#include <troupe/support/number_text.hpp>

#include <algorithm>

#include "chaos/discovery/drills/drills.hpp"

namespace troupe::chaos {

namespace {

void apply(const node_session& node, const options& wanted) {
  const auto report = node.reload(wanted);
  node.expect(static_cast<bool>(report),
              "a reload succeeds" + (report ? "" : ": " + report.error().text));
}

void check_deep_health(node_session& node) {
  const auto open = node.send(node.new_strict_request());
  node.wait(node.stage_cost / 2);
  const auto deep = node.page("GET /health?deep");
  const auto is_of_ingress = [](const nlohmann::json& held) {
    return held.at("path") == "gateway/entrance" && held.at("count") == 1;
  };
  node.expect(deep.at("at_rest") == false && deep.at("unresponsive").empty() &&
                  std::ranges::any_of(deep.at("held"), is_of_ingress),
              "/health?deep lists what actors hold for an open request");
  node.expect(!node.page("GET /health?deep=false").contains("at_rest"),
              "/health asks the actors only on request");
  node.count_answers({open});
}

void check_start_after_stop(node_session& node, const discovery_request& known_to_peer) {
  node.wait_until([&] { return node.node().is_up(); }, 5s, "a node starts again");
  node.expect_equal(node.call("GET /health/ready").status, 200,
                    "the status of readiness after a start");
  const auto& cache = node.settings.cache;
  const bool has_it = cache.enabled && (cache.tier != "memory" ||
                                        (node.world().nodes() > 1 && !cache.warm_from.empty()));
  if (has_it && cache.time_to_live < 1min) return;
  node.wait(200ms);  // for the connection to the store
  node.expect_equal(node.ask(known_to_peer).kind(), has_it ? "cached" : "whole",
                    "the answer after a start that another node knows");
}

}  // namespace

void drill_reload(node_session& node) {
  const auto status_of = [&](const char* query) {
    return node.reply_on(node.open(discovery_text(node.rng, query, "Connection: close\r\n")))
        .status;
  };
  auto wanted = node.settings;
  wanted.discovery.deadline_limit = 500ms;
  wanted.discovery.mode = "fast";
  wanted.http.trust_loopback = false;
  wanted.http.buffer_bytes = wanted.http.body_limit_bytes;
  node.expect(!node.reload(wanted), "a reload with limits that contradict each other fails");
  node.expect_equal(node.metrics().sum("troupe_last_reload_successful"), 0,
                    "the metric of a reload that failed");
  node.expect_equal(status_of("?deadline_ms=501"), 200,
                    "the status of a request after a reload that failed");

  wanted.http = node.settings.http;
  wanted.compute.workers_per_stage += 1;
  const auto report = node.reload(wanted);
  node.expect(report && report->changed.size() == 2 && report->needs_restart.size() == 1,
              "a reload reports what it has changed and what needs a restart");
  node.expect_equal(status_of("?deadline_ms=500"), 200,
                    "the status of a request with the longest deadline");
  node.expect_equal(status_of("?deadline_ms=501"), 400,
                    "the status of a request with a longer deadline");
  const auto body = node.reply_on(node.open(discovery_text(node.rng, "?name=meter&use_cache=false",
                                                           "Connection: close\r\n")))
                        .body;
  const auto answer = nlohmann::json::parse(body);
  const auto& found = answer.at("results").at(0).at("result");
  node.expect(
      answer.at("input") == "meter" && found.at("mode") == "fast" && found.at("partial") == false,
      "a request gets the mode of the last reload");
  node.expect_equal(found.at("budget_ms").get<double>(), in_milliseconds(wanted.discovery.deadline),
                    "the time of a request without a deadline");

  wanted.http.trust_loopback = false;
  apply(node, wanted);
  node.expect_equal(status_of(""), 401,
                    "the status of a request without a token when loopback is not trusted");
  apply(node, node.settings);
  node.expect_equal(status_of("?deadline_ms=501"), 200,
                    "the status of a request when the settings are back");
}

void drill_stop(node_session& node) {
  check_deep_health(node);
  const auto known_to_peer = node.new_request();
  node.ask(known_to_peer, node.number() % node.world().nodes() + 1);
  const bool hangs = node.rng.chance(0.5);
  const auto drain_time = node.settings.node.drain_time;
  if (hangs && node.settings.breaker.enabled) {
    for (const auto stage : all_stages) node.order_breaker(to_string(stage), "force_closed");
  }
  if (hangs) node.hang_workers();
  auto request = node.new_request();
  request.budget = 1min;
  const auto direct = node.send(request);
  const auto idle = node.open("");
  const auto halfway = node.open("GET /livez HTTP/1.1\r\n");
  const auto working = node.open(discovery_text(node.rng, "?deadline_ms=60000"));
  const auto slow_reader = node.open(http_text("GET /livez"));
  slow_reader->reads = false;
  node.wait(node.stage_cost / 2);
  const auto begin = node.now();
  node.node().restart();
  node.wait(0s);
  node.expect_equal(node.reply_on(node.open(http_text("GET /health/ready"))).status, 503,
                    "the status of readiness during a stop");
  node.expect_equal(node.reply_on(node.open(http_text("GET /health/live"))).status, 200,
                    "the status of liveness during a stop");
  node.expect_equal(node.reply_on(node.open(discovery_text(node.rng))).status, 503,
                    "the status of new work during a stop");
  node.count_answers({direct}, drain_time + 2s);
  node.expect_equal(direct->kind(), hangs ? "stopping" : "whole",
                    "the answer to a request that was open at a stop");
  if (hangs)
    node.expect(direct->answered - begin == drain_time,
                "a stop waits for open requests for its drain time");
  const auto last = node.reply_on(working);
  node.expect_equal(last.status, hangs ? 503 : 200,
                    "the status of a request that was open at a stop");
  node.expect_equal(last.header("Connection"), "close", "the connection after the last response");
  const bool outlasts_request = hangs && drain_time > node.settings.http.request_time;
  node.expect_equal(node.reply_on(halfway).status, outlasts_request ? 408 : 503,
                    "the status of half a request at a stop");
  node.expect(idle->ended && idle->responses.empty(), "a stop closes idle connections");
  node.expect(static_cast<bool>(slow_reader->ended) == outlasts_request,
              "a stop waits for a response that is being written, for http.request_time");
  slow_reader->reads = true;
  if (!outlasts_request) node.node().port().write(slow_reader, {});
  node.world().actors().end_hangs();
  node.wait_until([&] { return !node.node().exists(); }, 1500ms,
                  "a stop ends soon after its last answer");
  check_start_after_stop(node, known_to_peer);
}

}  // namespace troupe::chaos
