// What docs/design/resilience.md promises about stages.

#include <algorithm>
#include <array>

#include "chaos/discovery/drills/drills.hpp"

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

/// Lets the workers hang, and sends them requests one after another.
void send_unanswered_calls(node_session& node, std::uint32_t calls) {
  for (std::uint32_t call = 0; call < calls; ++call) {
    node.hang_workers();
    auto request = node.new_strict_request();
    request.budget = 200ms;
    node.expect(!*node.ask(request).outcome, "a stage that hangs gives no result");
    // The late answer frees the worker for the next call.
    node.world().actors().end_hangs();
    node.wait(0s);
  }
}

void wait_for_trials(node_session& node) {
  const auto& events = node.world().history().events;
  const auto opened = std::find_if(events.rbegin(), events.rend(), [](const event_record& event) {
    return event.kind == event_record::event_kind::breaker;
  });
  const auto executions = node.stage(stage_id::statistics).executions;
  node.wait(opened->time + node.settings.breaker.open_time - 5ms - node.now());
  const auto rejected = node.ask(node.new_strict_request());
  node.expect(
      rejected.kind() == "unavailable" && node.stage(stage_id::statistics).executions == executions,
      "a breaker stays open for its time");
  node.expect(rejected.outcome->error().retry_after == 5ms,
              "an open breaker says when to come back");
  node.wait(5ms);
}

void check_good_trials(node_session& node) {
  const auto probes = node.settings.breaker.probes;
  const auto last_trials = std::min(probes, 2U);
  // One after another at first, so that neither admission nor the bulkhead holds any back.
  for (auto call = last_trials; call < probes; ++call) {
    node.expect_equal(node.ask(node.new_strict_request()).kind(), "whole",
                      "the answer of a trial call");
    expect_state(node, "half_open", "before its last trial call");
  }
  auto kinds = node.count_answers(send_strict_requests(node, last_trials + 1));
  node.expect(kinds["whole"] == last_trials && kinds["unavailable"] == 1,
              "a breaker permits exactly its trial calls");
  expect_state(node, "closed", "after good trial calls");
}

/// Takes one random step from `state`, and returns the state in which the breaker must be then.
std::string step_breaker(node_session& node, const std::string& state) {
  const auto& rules = node.settings.breaker;
  if (node.rng.chance(state == "closed" || state == "open" ? 0.35 : 0.8)) {
    constexpr std::array orders{"force_open", "force_closed", "reset"};
    constexpr std::array states{"forced_open", "forced_closed", "closed"};
    const auto index = node.rng.below(orders.size());
    node.order_breaker("statistics", orders[index]);
    return states[index];
  }
  if (state == "open") wait_for_trials(node);
  if (state == "closed" || state == "forced_closed") {
    node.count_answers(send_strict_requests(node, node.settings.discovery.coordinators));
    send_unanswered_calls(node, rules.silent_calls);
    return state == "closed" ? "open" : state;
  }
  if (state == "half_open") {
    for (std::uint32_t call = 1; call < rules.probes; ++call) node.ask(node.new_strict_request());
    return "closed";
  }
  node.expect_equal(node.ask(node.new_strict_request()).kind(),
                    state == "open" ? "whole" : "unavailable",
                    "the answer of a breaker that was " + state);
  return state == "open" ? "half_open" : state;
}

/// Calls that take longer than `breaker.slow_call` are not slow if that was to be expected.
void check_expensive_calls(node_session& node) {
  const auto& rules = node.settings.breaker;
  auto request = node.new_strict_request();
  request.input = random_input(node.rng, 1000);  // The cost model expects little of small inputs.
  const auto send_calls = [&](std::uint32_t calls) {
    for (std::uint32_t call = 0; call < calls; ++call) node.ask(request);
  };
  node.order_breaker("statistics", "force_closed");
  auto& cost = node.stage(stage_id::statistics).fixed_cost;
  cost = rules.slow_call * 6 / 5;
  constexpr std::uint32_t calls_to_learn = 20;
  send_calls(calls_to_learn);
  node.order_breaker("statistics", "reset");
  send_calls(rules.minimum_calls + 1);
  node.wait(200ms);
  expect_state(node, "closed", "after calls that were expected to be expensive");
  cost = node.stage_cost;
  node.order_breaker("statistics", "reset");
  send_unanswered_calls(node, rules.silent_calls);
  expect_state(node, "open", "after calls without an answer");
  node.wait(rules.open_time);
  cost = rules.slow_call * 6 / 5;
  send_calls(rules.probes);
  expect_state(node, "closed", "after trial calls that were expected to be expensive");
}

}  // namespace

void send_calm_requests(node_session& node) {
  for (std::uint32_t count = 0; count < 25 * node.settings.discovery.coordinators; ++count) {
    node.ask(node.new_strict_request());
    node.wait(12ms);
  }
}

void drill_breaker_history(node_session& node) {
  if (!node.settings.breaker.enabled) return;
  node.order_breaker("statistics", "reset");
  std::string state = "closed";
  for (int step = 0; step < 12; ++step) {
    state = step_breaker(node, state);
    expect_state(node, state, "in a random history");
    node.expect(node.health().contains("breaker/statistics") == !state.ends_with("closed"),
                "/health names a breaker exactly if it is not closed");
  }
  if (node.rng.chance(0.5)) check_expensive_calls(node);
  node.order_breaker("statistics", "reset");
}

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
  node.order_breaker("statistics", "force_closed");
  node.count_answers(send_strict_requests(node, node.settings.discovery.coordinators));
  send_unanswered_calls(node, rules.silent_calls + 1);
  expect_state(node, "forced_closed", "that was forced closed");
  node.order_breaker("statistics", "reset");
  send_unanswered_calls(node, rules.silent_calls - 1);
  expect_state(node, "closed", "before it has seen enough calls without an answer");
  send_unanswered_calls(node, 1);
  expect_state(node, "open", "after enough calls without an answer");
  wait_for_trials(node);
  for (std::uint32_t call = 0;
       call < rules.probes && (call == 0 || node.breaker_state_of("statistics") != "open"); ++call)
    send_unanswered_calls(node, 1);
  expect_state(node, "open", "after trial calls that failed");
  wait_for_trials(node);
  check_good_trials(node);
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
  send_calm_requests(node);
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
  send_calm_requests(node);
}

}  // namespace troupe::chaos
