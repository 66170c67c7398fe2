// What docs/resilience.md promises about stages.

#include <algorithm>

#include "chaos/operations/drills.hpp"

namespace troupe::chaos {

namespace {

/// Longer than the period in which supervisors count restarts.
duration forgetting_time(const options& settings) { return settings.supervision.period + 1s; }

std::vector<sent_request_ptr> send_strict_requests(node_session& node, std::size_t count) {
  std::vector<sent_request_ptr> out(count);
  for (auto& sent : out) sent = node.send(node.new_strict_request());
  return out;
}

void check_forced_breaker(node_session& node, stage_id stage) {
  const std::string name(to_string(stage));
  node.order_breaker(name, "force_open");
  if (node.rng.chance(0.5)) {
    node.world().actors().kill(
        {node.number(),
         node.rng.chance(0.5) ? "resilience/" + name : "gateway/coordinators/coordinator-1",
         actor_kind::breaker});
    node.wait(forgetting_time(node.settings));
  }
  node.expect_equal(node.breaker_state_of(name), "forced_open",
                    "the state of a breaker that was forced open");
  node.expect_equal(node.health()["breaker/" + name], "degraded", "the health of an open breaker");
  node.expect_equal(node.metrics().sum("troupe_breaker_state", name), 3,
                    "the metric of a breaker that was forced open");
  node.expect_equal(node.call("GET /health/ready").status, 200,
                    "the status of readiness with one open breaker");
  const auto executions = node.stage(stage).executions;
  auto request = node.new_request();
  const auto partial = node.ask(request);
  node.expect_equal(partial.kind(), "partial", "the answer with an open breaker");
  node.expect(partial.answered - partial.sent < 20ms, "nobody waits for an open breaker");
  request.fallbacks = {};
  node.expect_equal(node.ask(request).kind(), "unavailable",
                    "the answer without fallbacks with an open breaker");
  node.expect(node.stage(stage).executions == executions,
              "a stage behind an open breaker is left alone");
  node.order_breaker(name, "reset");
  node.expect_equal(node.ask(request).kind(), "whole", "the answer after a reset");
}

void expect_state(node_session& node, std::string_view state, std::string_view subject) {
  node.wait(1ms);
  node.expect_equal(node.breaker_state_of("statistics"), state,
                    concat({"the state of the breaker ", subject}));
}

void check_trial_calls(node_session& node, std::string_view outcome) {
  const auto& rules = node.settings.breaker;
  node.wait(rules.open_time);
  const auto trials = std::min<std::size_t>(rules.probes, 2);
  // One after another at first, so that neither admission nor the bulkhead holds any back.
  for (auto call = trials; call < rules.probes; ++call) {
    node.expect_equal(node.ask(node.new_strict_request()).kind(), outcome,
                      "the answer of a trial call");
    if (outcome == "whole") expect_state(node, "half_open", "before its last trial call");
    if (node.breaker_state_of("statistics") == "open") return;
  }
  auto kinds = node.count_answers(send_strict_requests(node, trials + 1));
  node.expect(
      kinds[std::string(outcome)] == static_cast<double>(trials) && kinds["unavailable"] == 1,
      "a breaker permits exactly its trial calls");
}

}  // namespace

void drill_breakers(node_session& node) {
  if (!node.settings.breaker.enabled) return;
  node.expect_equal(node.call("POST /v1/breakers/order?dependency=none&order=reset").status, 400,
                    "the status of an order for no breaker");
  check_forced_breaker(node, all_stages[node.rng.below(all_stages.size())]);
  for (const auto stage : all_stages) node.order_breaker(to_string(stage), "force_open");
  node.wait(2 * node.settings.breaker.open_time);
  node.expect_equal(node.call("GET /health/ready").status, 503,
                    "the status of readiness if all breakers are open");
  node.expect_equal(node.health()["stages"], "unhealthy",
                    "the health of the stages if all breakers are open");
  node.expect_equal(node.ask(node.new_request()).kind(), "unavailable",
                    "the answer if all breakers are open");
  for (const auto stage : all_stages) node.order_breaker(to_string(stage), "reset");
  node.expect_equal(node.call("GET /health/ready").status, 200,
                    "the status of readiness after a reset");
}

void drill_failing_stage(node_session& node) {
  const auto& rules = node.settings.breaker;
  if (!rules.enabled) return;
  auto& stage = node.stage(stage_id::statistics);
  const auto fail = [&](std::uint32_t calls) {
    stage.fixed_error = {errc::internal, "the stage has a defect"};
    for (std::uint32_t call = 0; call < calls; ++call)
      node.expect_equal(node.ask(node.new_strict_request()).kind(), "internal",
                        "the answer of a failing stage");
  };
  node.order_breaker("statistics", "force_closed");
  fail(rules.minimum_calls + 1);
  expect_state(node, "forced_closed", "that was forced closed");
  node.order_breaker("statistics", "reset");
  const auto failures_before = node.metrics().sum("troupe_breaker_calls_total",
                                                  R"(dependency="statistics",outcome="failed")");
  fail(rules.minimum_calls - 1);
  expect_state(node, "closed", "before it has seen enough calls");
  fail(1);
  expect_state(node, "open", "after enough failures");
  node.expect_equal(node.metrics().sum("troupe_breaker_calls_total",
                                       R"(dependency="statistics",outcome="failed")") -
                        failures_before,
                    rules.minimum_calls, "the count of failed calls");
  const auto executions = stage.executions;
  node.wait(rules.open_time - 5ms);
  const auto rejected = node.ask(node.new_strict_request());
  node.expect(rejected.kind() == "unavailable" && stage.executions == executions,
              "a breaker stays open for its time");
  const auto retry_after = rejected.outcome->error().retry_after;
  node.expect(retry_after > 0ms && retry_after <= 5ms, "an open breaker says when to come back");
  check_trial_calls(node, "internal");
  expect_state(node, "open", "after trial calls that failed");
  stage.fixed_error = {};
  check_trial_calls(node, "whole");
  expect_state(node, "closed", "after good trial calls");
}

void drill_poison(node_session& node) {
  const auto& compute = node.settings.compute;
  const auto request = node.new_strict_request();
  auto& stage = node.stage(stage_id::statistics);
  stage.poisonous_input = request.input.get();
  const auto before = node.metrics();
  const auto kills_of_request = [&] {
    const auto executions = stage.executions;
    node.expect_equal(node.ask(request).kind(), "poisoned", "the answer about a poisonous input");
    return static_cast<double>(stage.executions - executions);
  };
  for (int round = 0; round < 2; ++round)
    node.expect_equal(kills_of_request(), compute.kills_limit,
                      "the number of workers that a poisonous request kills");
  node.expect_equal(kills_of_request(), 0,
                    "the number of workers that a quarantined request kills");
  node.expect_equal(node.ask(node.new_strict_request()).kind(), "whole",
                    "the answer about another input");
  const auto after = node.metrics();
  const auto increase = [&](const std::string& name, std::string_view labels) {
    return after.sum(name, labels) - before.sum(name, labels);
  };
  node.expect_equal(
      increase("troupe_router_jobs_total", R"(outcome="poisoned",router="statistics")"), 2,
      "the count of poisoned jobs");
  node.expect_equal(
      increase("troupe_router_jobs_total", R"(outcome="quarantined",router="statistics")"), 1,
      "the count of quarantined jobs");
  node.expect_equal(increase("troupe_router_crashes_total", "statistics"), 2 * compute.kills_limit,
                    "the count of crashes");
  node.expect_equal(increase("troupe_router_retries_total", "statistics"),
                    2 * (compute.kills_limit - 1), "the count of retries");
  stage.poisonous_input = nullptr;
  node.wait(compute.quarantine_time - 100ms);
  node.expect_equal(kills_of_request(), 0, "the number of executions at the end of a quarantine");
  node.wait(100ms);
  node.expect_equal(node.ask(request).kind(), "whole", "the answer after the quarantine");
  node.wait(forgetting_time(node.settings));
}

void drill_bulkhead(node_session& node) {
  const auto& settings = node.settings;
  const auto requests = send_strict_requests(node, 8);
  node.wait(node.stage_cost / 2);
  const auto metrics = node.metrics();
  const auto at_router = metrics.sum("troupe_router_waiting", "statistics") +
                         metrics.sum("troupe_router_in_flight", "statistics");
  node.expect(
      at_router >= 1 && at_router <= settings.bulkhead.concurrent * settings.discovery.coordinators,
      "a bulkhead limits the jobs of its stage");
  const auto deep = node.page("GET /health?deep=true");
  node.expect(deep.at("at_rest") == false && deep.at("open_requests") == requests.size(),
              "/health?deep shows the requests that are open");
  auto kinds = node.count_answers(requests);
  if (settings.compute.waiting_limit >= requests.size())
    node.expect_equal(kinds["whole"], static_cast<double>(requests.size()),
                      "the number of whole answers of those that waited");

  // Requests that expire while they wait must give their slots back.
  node.stage(stage_id::statistics).fixed_cost = 10ms;
  std::vector<sent_request_ptr> hasty(12);
  for (auto& sent : hasty) {
    auto request = node.new_strict_request();
    request.budget = node.rng.between(3ms, 15ms);
    sent = node.send(request);
  }
  node.count_answers(hasty);
  node.wait(2s);
  node.stage(stage_id::statistics).fixed_cost = node.stage_cost;
  node.expect(node.page("GET /health?deep=true").at("at_rest") == true,
              "requests that have expired hold nothing");
  for (int calm = 0; calm < 20; ++calm) node.ask(node.new_strict_request());
}

}  // namespace troupe::chaos
