// Each setting must reach the actor that it configures. The values differ from the defaults.

#include <set>

#include "runtime/apps/discovery/gateway_branch.hpp"
#include "tests/runtime/discovery/virtual_module.hpp"
#include "tests/support/contains.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

const std::string shard = "cache/shard-1";
const std::string coordinator = "gateway/coordinators/coordinator-1";
const std::string statistics_router = "compute/statistics/router";

// ---- routers ----

TEST(router_settings, come_from_the_sections_compute_and_retry) {
  module_parts parts{{}, std::make_shared<telemetry::metrics>(), {}};
  parts.settings.compute = {
      .pool_cost = 7us, .waiting_limit = 11, .kills_limit = 5, .quarantine_time = 13s};
  parts.settings.retry = {
      .share = 0.3, .hedge_share = 0.2, .reserve = 17, .pause = 19ms, .longest_pause = 23ms};
  const auto rules = make_router_setup(parts, "any").rules;
  EXPECT_EQ(
      std::tie(rules.pool_cost, rules.waiting_limit, rules.kills_limit, rules.quarantine_time),
      std::tuple(7us, 11U, 5U, 13s));
  EXPECT_EQ(std::tie(rules.retries.ratio, rules.retries.hedge_ratio, rules.retries.reserve),
            std::tuple(0.3, 0.2, 17U));
  EXPECT_EQ(std::tie(rules.backoff.base, rules.backoff.max), std::tuple(19ms, 23ms));
}

TEST(router_settings, a_coordinator_job_costs_nothing_and_gets_20_ms_beyond_its_deadline) {
  coordinator_job job;
  job.request.id = {4};
  job.request.mode = quality_mode::fast;
  job.request.only_stages = {stage_id::parser};
  job.input = {5, 6};
  job.deadline = time_point{} + 1s;
  const auto spec = routing::routing_traits<coordinator_job>::spec_of(job);
  EXPECT_EQ(spec.id, request_id{4});
  EXPECT_EQ(spec.cost, 0s);
  EXPECT_EQ(spec.deadline, time_point{} + 1020ms);
  EXPECT_EQ(spec.content,
            work_hash({5, 6}, quality_mode::fast, job.request.level, job.request.only_stages));
}

// ---- gateway ----

class gateway_settings : public virtual_module {
 protected:
  /// Such a request is exactly one job for the router of its stage.
  outcomes discover_statistics(duration budget = 1min) {
    auto request = request_with(0, budget);
    request.use_cache = false;
    request.only_stages = {stage_id::statistics};
    return discover(request);
  }
  interceptor& start_with_stalled_statistics() {
    auto& router = intercept(statistics_router);
    start();
    router.holds = true;
    return router;
  }
};

TEST_F(gateway_settings, the_router_sends_and_queues_waiting_limit_requests_each) {
  settings.discovery.waiting_limit = 3;
  auto& stalled = intercept(coordinator);
  start();
  stalled.holds = true;
  for (std::uint64_t seed = 0; seed < 6; ++seed) EXPECT_EQ(summary(discover(seed)), "open");
  EXPECT_EQ(stalled.held.size(), 3U);
  EXPECT_EQ(summary(discover(6)),
            "overloaded: as many jobs wait for a worker as may (waiting_limit)");
}

TEST_F(gateway_settings, a_coordinator_holds_at_most_waiting_limit_requests) {
  settings.discovery.waiting_limit = 2;
  start_with_stalled_statistics();
  const auto submit = [&](std::uint64_t seed) {
    return ask<discovery_result_ptr>(
        coordinator,
        coordinator_job{
            .request = request_with(seed), .input = {}, .accepted = now(), .deadline = now() + 1s});
  };
  EXPECT_TRUE(submit(1)->open());
  EXPECT_TRUE(submit(2)->open());
  EXPECT_EQ(submit(3)->code(), errc::overloaded);
}

TEST_F(gateway_settings, stages_that_together_cost_less_than_pool_cost_are_one_job) {
  settings.compute.pool_cost = 1h;
  auto& router = intercept(statistics_router);
  start();
  discover(1);
  EXPECT_EQ(router.all<stage_job>().at(0).stages.size(), all_stages.size());
}

TEST_F(gateway_settings, with_a_pool_cost_of_zero_each_stage_is_a_job) {
  settings.compute.pool_cost = 0s;
  auto& router = intercept(statistics_router);
  start();
  discover(1);
  EXPECT_EQ(router.all<stage_job>().at(0).stages.size(), 1U);
}

TEST_F(gateway_settings, admission_runs_queues_and_rejects_as_configured) {
  settings.admission = {.least = 2, .most = 2, .waiting = 1, .target = 300ms, .interval = 700ms};
  const auto& router = start_with_stalled_statistics();
  discover_statistics();
  discover_statistics();
  const auto queued = discover_statistics();
  EXPECT_EQ(router.held.size(), 2U);
  EXPECT_EQ(summary(discover_statistics()),
            "overloaded: too much is asked for: try again in 300 ms");
  advance(700ms);
  EXPECT_EQ(summary(queued), "open");
  advance(1ms);
  EXPECT_TRUE(summary(queued).starts_with("overloaded"));
}

TEST_F(gateway_settings, the_admission_limit_grows_from_least_to_most) {
  settings.admission = {.least = 2, .most = 4, .waiting = 100, .target = 1min, .interval = 1min};
  settings.breaker.enabled = false;
  auto& router = start_with_stalled_statistics();
  for (int count = 0; count < 80; ++count) discover_statistics();
  std::set<std::size_t> limits;
  while (router.held.size() > 1) {
    limits.insert(router.held.size());
    advance(30ms);
    router.pass_on();
    settle();
  }
  EXPECT_EQ(limits, (std::set<std::size_t>{2, 3, 4}));
}

TEST_F(gateway_settings, least_is_the_admission_limit_if_most_is_smaller) {
  settings.admission = {.least = 3, .most = 1, .waiting = 0};
  const auto& router = start_with_stalled_statistics();
  for (int count = 0; count < 4; ++count) discover_statistics();
  EXPECT_EQ(router.held.size(), 3U);
}

TEST_F(gateway_settings, the_bulkhead_of_a_stage_runs_and_queues_as_configured) {
  settings.admission.least = 10;
  settings.bulkhead = {.concurrent = 2, .waiting = 3};
  const auto& router = start_with_stalled_statistics();
  for (int count = 0; count < 5; ++count) EXPECT_EQ(summary(discover_statistics()), "open");
  EXPECT_EQ(router.held.size(), 2U);
  EXPECT_TRUE(contains(summary(discover_statistics()), "bulkhead.concurrent"));
}

TEST_F(gateway_settings, a_stage_is_unresponsive_after_slow_call) {
  settings.breaker.slow_call = 600ms;
  settings.breaker.silent_calls = 1;
  auto& router = intercept(statistics_router);
  start();
  discover_statistics();
  router.holds = true;
  discover_statistics();
  advance(599ms);
  EXPECT_EQ(module->breakers().at(0).status.view.state, breaker_state::closed);
  advance(101ms);
  EXPECT_EQ(module->breakers().at(0).status.view.state, breaker_state::open);
}

TEST_F(gateway_settings, a_lookup_names_the_model_version_and_how_stale_an_entry_may_be) {
  settings.cache.stale_while_revalidate = 7s;
  settings.cache.stale_if_error = 9s;
  auto& cache = intercept(shard);
  start();
  discover(1);
  const auto lookup = cache.all<cache_lookup>().at(0);
  EXPECT_EQ(std::tie(lookup.model_version, lookup.accept_stale_up_to, lookup.last_resort_up_to),
            std::tuple(model_version, 7s, 9s));
}

TEST_F(gateway_settings, a_partial_result_gets_late_time_for_its_completion) {
  settings.cache.late_time = 7s;
  settings.compute.pool_cost = 0s;
  auto& classifier = intercept("compute/classifier/router");
  start();
  classifier.holds = true;
  const auto call = discover(request_with(1, 40ms));
  advance(40ms);
  EXPECT_EQ(summary(call), "partial");
  const auto time_left = classifier.all<stage_job>().at(1).deadline - now();
  EXPECT_GT(time_left, 6900ms);
  EXPECT_LE(time_left, 7s);
}

TEST_F(gateway_settings, a_restarted_coordinator_remembers_what_stages_cost) {
  start();
  const auto predicted_cost = [&] { return (*discover_statistics()->at(0))->stages[0].predicted; };
  const auto initial = predicted_cost();
  stage_cost = 5ms;
  for (int count = 0; count < 20; ++count) discover_statistics();
  kill(coordinator);
  EXPECT_GT(predicted_cost(), 2 * initial);
}

TEST_F(gateway_settings, metrics_name_each_router_and_each_coordinator) {
  settings.discovery.coordinators = 2;
  start();
  const auto page = metrics->text();
  for (const auto* label : {"router=\"gateway\"", "router=\"parser\"", "=\"coordinator-2\""})
    EXPECT_TRUE(contains(page, label)) << label;
}

// ---- rate limits ----

using verdict = resilience::rate_limiter::verdict;
using decision = resilience::rate_limiter::decision;
constexpr time_point noon = time_point{} + 12h;

TEST(rate_limit_settings, without_a_rate_there_is_no_limiter) {
  EXPECT_EQ(make_rate_limiter({}), nullptr);
}

TEST(rate_limit_settings, a_rate_for_each_client_leaves_the_total_unlimited) {
  const auto limiter = make_rate_limiter({.per_client = 1, .client_burst = 2, .total_burst = 1});
  for (std::uint64_t client = 1; client <= 5; ++client) {
    EXPECT_EQ(limiter->take({client}, 2, noon), decision{});
    EXPECT_EQ(limiter->take({client}, 1, noon), (decision{verdict::client_limit, 1s}));
  }
}

TEST(rate_limit_settings, a_total_rate_leaves_each_client_unlimited) {
  const auto limiter = make_rate_limiter({.client_burst = 1, .total = 1, .total_burst = 3});
  EXPECT_EQ(limiter->take({1}, 3, noon), decision{});
  EXPECT_EQ(limiter->take({2}, 1, noon), (decision{verdict::total_limit, 1s}));
}

TEST(rate_limit_settings, rates_are_per_second_and_only_so_many_clients_are_remembered) {
  const auto limiter = make_rate_limiter(
      {.per_client = 4, .client_burst = 1, .total = 10, .total_burst = 3, .clients = 2});
  for (std::uint64_t client = 1; client <= 2; ++client)
    std::ignore = limiter->take({client}, 1, noon);
  EXPECT_EQ(limiter->take({2}, 1, noon), (decision{verdict::client_limit, 250ms}));
  EXPECT_EQ(limiter->take({3}, 1, noon), decision{});
  EXPECT_EQ(limiter->take({4}, 1, noon), (decision{verdict::total_limit, 100ms}));
  EXPECT_EQ(limiter->clients(), 2U);
}

// ---- breakers ----

class breaker_settings : public virtual_module {
 protected:
  breaker_status status() { return ask<breaker_status>(breaker, breaker_query{})->value.value(); }
  breaker_state report(std::size_t calls, call_outcome outcome, duration elapsed = 0s) {
    send(breaker,
         call_samples{status().view.generation, std::vector(calls, call_sample{outcome, elapsed})});
    return status().view.state;
  }
  bool gets_permit() {
    return ask<permit_response>(breaker, permit_request{})->value.value().granted.has_value();
  }

  const std::string breaker = "resilience/parser";
};

TEST_F(breaker_settings, the_window_and_the_thresholds_are_as_configured) {
  settings.breaker = {
      .failure_threshold = 0.3, .slow_threshold = 0.6, .slow_call = 7ms, .calls = 8};
  start();
  report(20, call_outcome::succeeded, 7ms);
  report(2, call_outcome::succeeded, 7ms + 1ns);
  const auto shown = status();
  EXPECT_EQ(std::tie(shown.calls, shown.slow_rate, shown.failure_threshold, shown.slow_threshold),
            std::tuple(8U, 0.25, 0.3, 0.6));
}

TEST_F(breaker_settings, a_breaker_opens_at_minimum_calls_and_reports_the_change) {
  settings.breaker.minimum_calls = 4;
  std::vector<std::pair<stage_id, breaker_state>> changes;
  parts.breaker_changed = [&](stage_id stage, const resilience::circuit_breaker::change& change) {
    changes.emplace_back(stage, change.to);
  };
  start();
  EXPECT_EQ(report(3, call_outcome::failed), breaker_state::closed);
  EXPECT_EQ(report(1, call_outcome::succeeded, 1min), breaker_state::open);
  EXPECT_EQ(changes, (std::vector{std::pair(stage_id::parser, breaker_state::open)}));
  EXPECT_EQ(take_log(), text_lines{"warn breaker_changed dependency=parser from=closed to=open "
                                   "failure_rate=0.750000 slow_rate=0.250000"});
}

TEST_F(breaker_settings, unresponsive_calls_open_a_breaker_for_open_time_also_across_a_restart) {
  settings.breaker.silent_calls = 2;
  settings.breaker.open_time = 7s;
  start();
  EXPECT_EQ(report(1, call_outcome::silent), breaker_state::closed);
  EXPECT_EQ(report(1, call_outcome::silent), breaker_state::open);
  kill(breaker);
  advance(7s - 1ns);
  EXPECT_FALSE(gets_permit());
  advance(1ns);
  EXPECT_TRUE(gets_permit());
}

TEST_F(breaker_settings, a_half_open_breaker_grants_the_configured_number_of_probes) {
  settings.breaker.probes = 2;
  start();
  report(4, call_outcome::silent);
  advance(settings.breaker.open_time);
  EXPECT_TRUE(gets_permit());
  EXPECT_TRUE(gets_permit());
  EXPECT_FALSE(gets_permit());
}

TEST_F(breaker_settings, an_adaptive_breaker_lowers_its_threshold_for_a_stage_that_never_fails) {
  settings.breaker.adaptive = true;
  start();
  report(1100, call_outcome::succeeded);
  EXPECT_LT(status().failure_threshold, settings.breaker.failure_threshold);
}

// ---- deadlines ----

using deadline_settings = virtual_module;

TEST_F(deadline_settings, the_objective_is_evaluated_over_the_window_also_across_a_restart) {
  settings.sla = {.objective = 0.75, .window = 60s};
  start();
  advance(490ms);
  send("deadlines", sla_counts{.in_time = 3, .missed = 1});
  advance(500ms);
  EXPECT_EQ(metric("troupe_sla_objective_met"), 1);
  send("deadlines", sla_counts{.missed = 1});
  advance(10ms);
  kill("deadlines");
  advance(59s - 1ns);
  EXPECT_EQ(metric("troupe_sla_objective_met"), 0);
  EXPECT_EQ(module->health_report().at(0).state, health::degraded);
  advance(1ns);
  EXPECT_EQ(metric("troupe_sla_objective_met"), 1);
  EXPECT_EQ(module->health_report().at(0).state, health::healthy);
}

}  // namespace
}  // namespace troupe::detail
