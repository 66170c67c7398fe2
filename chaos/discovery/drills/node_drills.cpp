// What docs/guides/operations.md and docs/design/resilience.md promise about a node as a whole.

#include <troupe/support/number_text.hpp>

#include <algorithm>

#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/drills/metric_ledger.hpp"

namespace troupe::chaos {

namespace {

std::map<std::string, double> incarnations_of(const node_session& node) {
  std::map<std::string, double> out;
  const auto tree = node.page("GET /v1/tree");
  for (const auto& entry : tree.at("entries"))
    out[entry.at("path")] = entry.at("running") == true ? entry.at("incarnation").get<double>() : 0;
  return out;
}

/// Sends the same request several times for one client, one after another.
std::map<std::string, double> repeat(node_session& node, discovery_request request,
                                     std::uint64_t client, std::uint32_t times) {
  request.client = {client};
  std::map<std::string, double> kinds;
  for (std::uint32_t round = 0; round < times; ++round) {
    const auto answer = node.ask(request);
    ++kinds[*answer.outcome ? "served" : answer.kind()];
  }
  return kinds;
}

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

void drill_kill(node_session& node) {
  auto victims = node.world().existing_targets();
  std::erase_if(victims, [&](const fault_target& target) {
    return target.node != node.number() || target.path.empty() || target.kind == actor_kind::link;
  });
  const auto victim = victims[node.rng.below(victims.size())];
  const auto cached = node.new_request();
  node.ask(cached);
  const auto before = incarnations_of(node);
  std::vector<sent_request_ptr> requests(3);
  for (auto& sent : requests) sent = node.send(node.new_request());
  node.wait(node.rng.between(0ms, 3 * node.stage_cost));
  node.world().actors().kill(victim);
  auto kinds = node.count_answers(requests);
  const bool is_replaceable =
      victim.kind == actor_kind::worker || victim.kind == actor_kind::coordinator ||
      victim.kind == actor_kind::shard || victim.kind == actor_kind::monitor ||
      victim.kind == actor_kind::breaker;
  if (is_replaceable)
    node.expect_equal(kinds["whole"], 3,
                      "the number of whole answers while " + victim.path + " dies");
  node.wait(150ms);
  for (const auto& [path, incarnation] : incarnations_of(node)) {
    node.expect(incarnation > 0, path + " runs again after " + victim.path + " has died");
    if (is_replaceable || path == victim.path)
      node.expect_equal(
          incarnation - before.at(path), path == victim.path ? 1 : 0,
          concat({"the number of restarts of ", path, " after ", victim.path, " has died"}));
  }
  const auto& cache = node.settings.cache;
  if (cache.enabled && is_replaceable)
    node.expect_equal(node.ask(cached).kind(), "cached",
                      "the answer that was cached before " + victim.path + " died");
  // The lost requests may have opened a breaker.
  if (!is_replaceable) order_stage_breakers(node, "reset");
  node.expect_equal(node.ask(node.new_request()).kind(), "whole",
                    "the answer after " + victim.path + " has died");
  node.wait(node.settings.supervision.period + 1s);
}

void drill_overload(node_session& node) {
  // The workers can serve a fifth of this at most.
  node.stage(stage_id::statistics).fixed_cost = 5ms;
  const auto interval = duration(1ms) / (node.settings.compute.workers_per_stage + 1);
  auto request = node.new_strict_request();
  request.budget = 100ms;
  std::array<std::vector<sent_request_ptr>, 3> by_priority;
  for (const auto end = node.now() + 1200ms; node.now() < end; node.wait(interval)) {
    const auto priority = node.rng.chance(0.03) ? 2 : node.rng.below(2);
    request.priority = static_cast<request_priority>(priority);
    by_priority[priority].push_back(node.send(request));
  }
  node.expect_equal(node.call("GET /health/ready").status, 503,
                    "the status of readiness during overload");
  node.expect_equal(node.health()["load"], "degraded", "the health of the load during overload");
  std::array<double, 3> served{};
  double whole = 0;
  for (std::size_t priority = 0; priority < served.size(); ++priority) {
    const auto count = node.count_answers(by_priority[priority])["whole"];
    served[priority] = count / static_cast<double>(by_priority[priority].size());
    whole += count;
    for (const auto& sent : by_priority[priority]) {
      node.expect(sent->answered - sent->sent <= request.budget,
                  "each request is answered by its deadline during overload");
      if (sent->kind() == "overloaded")
        node.expect(sent->outcome->error().retry_after > 0ms, "a rejection says when to come back");
    }
  }
  node.expect(whole >= 0.8 * (1200ms / 5ms),
              "an overloaded node serves about as much as one worker can, or more");
  // Priorities count in the queue of admission. It stays short if a bulkhead or a router rejects first, or
  // if several coordinators together admit more than the workers can serve in time.
  const auto& limits = node.settings;
  if (limits.compute.waiting_limit > 100 && limits.bulkhead.concurrent >= limits.admission.least &&
      limits.discovery.coordinators == 1)
    node.expect(served[2] >= 0.8 && served[1] > served[0],
                "requests are served by their priority during overload");
  node.stage(stage_id::statistics).fixed_cost = node.stage_cost;
  node.wait(10s);
  node.expect_equal(node.call("GET /health/ready").status, 200,
                    "the status of readiness after overload");
  for (int calm = 0; calm < 20; ++calm)
    node.expect_equal(node.ask(node.new_strict_request()).kind(), "whole",
                      "the answer after overload");
}

void drill_rate_limits(node_session& node) {
  const auto request = node.new_request();
  node.ask(request);  // Cached answers count as well.
  const auto burst = static_cast<std::uint32_t>(node.rng.between(1, 5));
  auto limited = node.settings;
  limited.rate_limit = {.per_client = 1, .client_burst = burst};
  apply(node, limited);
  auto kinds = repeat(node, request, 1, burst + 2);
  node.expect(kinds["served"] == burst && kinds["rate_limited"] == 2,
              "a client gets its burst and no more");
  node.expect_equal(repeat(node, request, 2, 1)["served"], 1,
                    "the number of answers for another client");
  if (node.rng.chance(0.5)) {
    limited.http.access_log_rate += 1;
    apply(node, limited);
  } else {
    node.world().actors().kill({node.number(), "gateway/entrance", actor_kind::ingress});
    node.wait(1ms);
  }
  auto again = request;
  again.client = {1};
  const auto rejected = node.ask(again);
  node.expect_equal(rejected.kind(), "rate_limited",
                    "the answer for a client after a reload or a restart");
  node.wait(rejected.outcome->error().retry_after - 1ms);
  node.expect_equal(node.ask(again).kind(), "rate_limited",
                    "the answer just before the time that the rejection has named");
  node.wait(1ms);
  node.expect_equal(repeat(node, request, 1, 2)["served"], 1,
                    "the number of answers at the time that the rejection has named");

  limited.rate_limit = {.total = 1, .total_burst = burst};
  apply(node, limited);
  node.expect_equal(repeat(node, request, 3, burst)["served"], burst,
                    "the number of answers within the total burst");
  node.expect_equal(repeat(node, request, 4, 1)["overloaded"], 1,
                    "the number of rejections above the total limit");
  apply(node, node.settings);
  node.expect_equal(repeat(node, request, 1, 10)["served"], 10,
                    "the number of answers when the limits are gone");
  node.wait(node.settings.supervision.period + 1s);
}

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
  node.wait(2s);
  check_reload_history(node);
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
  node.expect_equal(node.reply_on(halfway).status, 503, "the status of half a request at a stop");
  node.expect(idle->ended && idle->responses.empty(), "a stop closes idle connections");
  node.expect(!slow_reader->ended, "a stop waits for a response that is being written");
  slow_reader->reads = true;
  node.node().port().write(slow_reader, {});
  node.world().actors().end_hangs();
  node.wait_until([&] { return !node.node().exists(); }, 1500ms,
                  "a stop ends soon after its last answer");
  check_start_after_stop(node, known_to_peer);
}

}  // namespace troupe::chaos
