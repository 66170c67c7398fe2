// The rules of the discovery module hold for every kind of request, stage, error and setting.

#include "runtime/apps/discovery/discovery_health.hpp"
#include "tests/runtime/discovery/observed_module.hpp"
#include "tests/runtime/discovery/recorded_exchange.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

class every_variant : public observed_module {
 protected:
  void order_all(breaker_order order) {
    for (const auto stage : all_stages)
      EXPECT_EQ(module->order_breaker(to_string(stage), order), error{});
  }
  static std::string breaker_of(stage_id stage) {
    return concat({"resilience/", to_string(stage)});
  }
  breaker_status status_of(stage_id stage) {
    return ask<breaker_status>(breaker_of(stage), breaker_query{})->value.value();
  }
  void open_breaker(stage_id stage) {
    send(breaker_of(stage), call_samples{status_of(stage).view.generation,
                                         std::vector(4, call_sample{call_outcome::silent})});
  }
  /// Counts the requests that are served in a row.
  int burst_of(std::uint64_t client) {
    auto request = request_with(1);
    request.client = {client};
    int served = 0;
    while (served < 20 && discover(request)->at(0)) ++served;
    return served;
  }
};

// ---- requests ----

TEST_F(every_variant, a_request_reaches_the_router_unchanged) {
  start_with_stalled_router();
  for (const auto priority : {request_priority::background, request_priority::urgent}) {
    auto request = request_with(0, 2h);
    request.id = {4};
    request.trace = {5, 6};
    request.mode = quality_mode::accurate;
    request.level = validation_level::basic;
    request.use_cache = priority == request_priority::urgent;
    request.client = {7};
    request.priority = priority;
    request.fallbacks = {fallback::none, fallback::partial};
    request.only_stages = {stage_id::validator, stage_id::classifier};
    discover(request);
    const auto values = [](const discovery_request& from) {
      return std::tie(from.id, from.trace, from.input, from.mode, from.level, from.seed,
                      from.use_cache, from.client, from.priority, from.fallbacks, from.only_stages);
    };
    const auto job = router.all<coordinator_job>().back();
    EXPECT_EQ(values(job.request), values(request));
    EXPECT_EQ(job.deadline, now() + 2h);
    EXPECT_FALSE(job.is_background());
  }
}

TEST_F(every_variant, a_pending_answer_with_an_endless_budget_has_a_deadline_of_a_day) {
  start();
  EXPECT_EQ(module->discover(request_with(1, duration::max())).deadline(), now() + 24h);
  settle();
}

TEST_F(every_variant, a_negative_budget_is_an_error_although_the_answer_is_cached) {
  start();
  discover(1);
  for (const duration budget : {0ns, -1ns, duration(-1h)})
    EXPECT_TRUE(summary(discover(request_with(1, budget))).starts_with("deadline_exceeded"));
  EXPECT_EQ(counted(),
            (outcome_counts{{"whole", 1}, {"failed", 3}, {"in time", 1}, {"missed", 3}}));
}

TEST_F(every_variant, a_late_result_of_any_kind_is_labelled_and_a_miss) {
  start_with_stalled_router();
  std::uint64_t seed = 0;
  for (const auto kind : {fallback::none, fallback::cached, fallback::fast, fallback::partial}) {
    auto request = request_with(++seed, 50ms);
    request.priority = static_cast<request_priority>(seed % 3);
    const auto call = discover(request);
    const auto result = matching_result();
    result->fallback_used = kind;
    result->partial = kind == fallback::partial;
    result->from_cache = kind == fallback::cached;
    result->budget = 50ms;
    advance(51ms);
    respond(result);
    const auto& late = **call->at(0);
    EXPECT_EQ(std::tie(late.in_time, late.elapsed, late.budget, late.fallback_used, late.partial),
              std::tuple(false, 51ms, 50ms, kind, result->partial));
  }
  EXPECT_EQ(counted()["missed"], 4);
}

TEST_F(every_variant, an_error_reaches_the_caller_unchanged_and_only_overloaded_makes_overload) {
  start_with_stalled_router();
  const auto fail_all = [&](errc code) {
    for (int count = 0; count < 20; ++count) {
      auto request = request_with(1);
      request.priority = static_cast<request_priority>(count % 3);
      const auto call = discover(request);
      router.respond(make_error(error{code, "scripted", 3s}));
      settle();
      EXPECT_EQ(call->at(0).error(), (error{code, "scripted", 3s}));
    }
    advance(200ms);
  };
  for (const auto code : {errc::crashed, errc::poisoned, errc::deadline_exceeded, errc::unavailable,
                          errc::grammar_failed, errc::internal}) {
    fail_all(code);
    EXPECT_EQ(readiness(), "ready") << to_string(code);
  }
  advance(1min);
  EXPECT_EQ(readiness(), "ready") << "missed deadlines only degrade the health";
  EXPECT_EQ(counted(), (outcome_counts{{"failed", 120}, {"missed", 120}}));
  fail_all(errc::overloaded);
  EXPECT_EQ(readiness(), "overloaded: the node is overloaded");
}

TEST_F(every_variant, a_rejection_or_a_throwing_callback_does_not_turn_the_process_cache_off) {
  start();
  discover(1);
  for (const duration budget : {0s, 1s})
    module->discover(request_with(1, budget), [](auto) { throw std::runtime_error("oops"); });
  discover(1);
  EXPECT_EQ(metric("troupe_front_answers_total"), 2);
}

// ---- rate limits ----

TEST_F(every_variant, a_rate_limit_applies_to_any_priority_and_client_and_names_its_pause) {
  settings.rate_limit = {.per_client = 2, .client_burst = 1};
  start();
  for (std::uint64_t client = 0; client < 6; ++client) {
    auto request = request_with(1);
    request.client = {client};
    request.priority = static_cast<request_priority>(client % 3);
    request.use_cache = client % 2 == 0;
    EXPECT_TRUE(discover(request)->at(0));
    EXPECT_EQ(discover(request)->at(0).error(),
              (error{errc::rate_limited, "this client asks more often than it may", 500ms}));
  }
}

TEST_F(every_variant, a_reload_of_any_single_rate_limit_takes_effect) {
  start();
  auto& limits = settings.rate_limit;
  const auto reloaded_burst = [&] {
    module->reload(settings);
    return burst_of(1);
  };
  limits.total_burst = 5;
  EXPECT_EQ(reloaded_burst(), 20);
  limits.total = 1;
  EXPECT_EQ(reloaded_burst(), 5);
  limits.total_burst = 7;
  EXPECT_EQ(reloaded_burst(), 7);
  limits.per_client = 1;
  EXPECT_EQ(reloaded_burst(), 7);
  limits.client_burst = 2;
  EXPECT_EQ(reloaded_burst(), 2);
  EXPECT_EQ(reloaded_burst(), 0) << "equal limits give no new burst";
  limits.clients = 1;
  EXPECT_EQ(reloaded_burst(), 2);
  limits.total = 0;
  EXPECT_EQ(reloaded_burst(), 2);
  limits.per_client = 0;
  EXPECT_EQ(reloaded_burst(), 20);
}

TEST_F(every_variant, a_rate_above_the_burst_and_a_client_above_the_total_stay_as_configured) {
  settings.rate_limit = {.per_client = 100, .client_burst = 3, .total = 10, .total_burst = 5};
  start();
  EXPECT_EQ(burst_of(1), 3);
  EXPECT_EQ(burst_of(2), 2);
}

// ---- breakers and health ----

TEST_F(every_variant, each_stage_has_a_breaker_of_its_own_with_the_configured_rules) {
  settings.breaker = {.failure_threshold = 0.9, .slow_threshold = 0.2, .open_time = 70ms};
  settings.cache.enabled = false;
  start();
  for (const auto stage : all_stages) {
    open_breaker(stage);
    const auto status = status_of(stage);
    EXPECT_EQ(std::tie(status.failure_threshold, status.slow_threshold, status.view.retry_at),
              std::tuple(0.9, 0.2, now() + 70ms));
    for (const auto& [dependency, shown] : module->breakers())
      EXPECT_EQ(shown.view.state == breaker_state::open, dependency == to_string(stage));
    EXPECT_EQ(summary(discover(1)), "partial");
    EXPECT_EQ(module->order_breaker(to_string(stage), breaker_order::reset), error{});
    EXPECT_EQ(summary(discover(1)), "whole");
  }
}

TEST_F(every_variant, an_order_needs_the_whole_name_of_a_breaker) {
  start();
  for (const auto* name : {"", "gram", "grammars", "store"})
    EXPECT_EQ(module->order_breaker(name, breaker_order::force_open), std::nullopt) << name;
}

TEST_F(every_variant, the_store_has_its_breaker_although_those_of_the_stages_are_disabled) {
  settings.breaker.enabled = false;
  use_store();
  start();
  EXPECT_EQ(module->breakers().at(0).dependency, "store");
  EXPECT_EQ(module->order_breaker("store", breaker_order::force_open), error{});
}

TEST_F(every_variant, a_restarted_breaker_knows_who_holds_its_permits) {
  settings.breaker.probes = 1;
  start();
  open_breaker(stage_id::parser);
  advance(1s);
  const auto breaker = breaker_of(stage_id::parser);
  // The actor that asks ends with the response, and never returns its permit.
  EXPECT_TRUE(ask<permit_response>(breaker, permit_request{})->value.value().granted);
  kill(breaker);
  EXPECT_TRUE(ask<permit_response>(breaker, permit_request{})->value.value().granted);
}

TEST_F(every_variant, readiness_follows_forced_breakers_and_those_that_open_again) {
  int changes = 0;
  parts.breaker_changed = [&](stage_id, const auto&) { ++changes; };
  start();
  for (const auto order : {breaker_order::force_closed, breaker_order::reset}) {
    order_all(breaker_order::force_open);
    advance(1min);
    EXPECT_NE(readiness(), "ready");
    order_all(order);
    EXPECT_EQ(readiness(), "ready");
  }
  EXPECT_EQ(changes, 20);
  for (int round = 0; round < 2; ++round) {
    for (const auto stage : all_stages) open_breaker(stage);
    EXPECT_NE(readiness(), "ready");
    std::ignore = ask<breaker_status>(breaker_of(stage_id::validator), breaker_order::reset);
    EXPECT_EQ(readiness(), "ready");
    order_all(breaker_order::reset);
    advance(1min);
  }
}

TEST_F(every_variant, a_missing_model_degrades_the_health_but_not_the_readiness) {
  parts.model_note = "no classifier model";
  start();
  EXPECT_EQ(problems(), text_lines{"models: degraded, no classifier model"});
  EXPECT_EQ(readiness(), "ready");
}

TEST(discovery_problems, do_not_hide_each_other) {
  for (unsigned set = 0; set < 32; ++set) {
    const auto has = [set](unsigned bit) { return (set >> bit & 1U) != 0; };
    std::map<std::string, health> states;
    for (const auto& [name, state, reason] :
         evaluate_discovery({.deadlines_met = !has(0),
         .overloaded = has(1),
         .all_stages_reject = has(2),
         .warming_problem = has(3) ? error{errc::unavailable, "no peer"} : error{},
         .model_note = has(4) ? "no model" : ""})) {
      if (state != health::healthy) states[name] = state;
      EXPECT_EQ(reason.empty(), state == health::healthy);
    }
    std::map<std::string, health> expected;
    unsigned bit = 0;
    for (const std::string name : {"deadlines", "load", "stages", "warming", "models"}) {
      if (has(bit++)) expected[name] = name == "stages" ? health::unhealthy : health::degraded;
    }
    EXPECT_EQ(states, expected) << set;
  }
}

// ---- coordinators ----

class coordinator_pair : public every_variant {
 protected:
  coordinator_pair() { settings.discovery.coordinators = 2; }

  test::reply_ptr<discovery_result_ptr> submit(int number, std::uint64_t seed) {
    auto request = request_with(seed);
    request.only_stages = {stage_id::statistics};
    return ask<discovery_result_ptr>(
        "gateway/coordinators/coordinator-" + std::to_string(number),
        coordinator_job{
            .request = request, .input = {}, .accepted = now(), .deadline = now() + 10s});
  }

  interceptor& statistics = intercept("compute/statistics/router");
};

TEST_F(coordinator_pair, each_sees_the_answers_of_the_other_also_after_a_restart) {
  settings.breaker.silent_calls = 1;
  start();
  kill("gateway/coordinators/coordinator-2");
  std::uint64_t seed = 0;
  submit(1, ++seed);
  submit(2, ++seed);
  for (const int waiting : {1, 2}) {
    statistics.holds = true;
    submit(waiting, ++seed);
    auto unanswered = std::exchange(statistics.held, {});
    statistics.holds = false;
    for (int count = 0; count < 5; ++count) {
      advance(40ms);
      submit(3 - waiting, ++seed);
    }
    EXPECT_EQ(status_of(stage_id::statistics).view.state, breaker_state::closed);
    statistics.held = std::move(unanswered);
    statistics.pass_on();
    settle();
  }
}

TEST_F(coordinator_pair, each_has_the_whole_limits_of_admission_and_of_the_bulkhead) {
  settings.admission = {.least = 4, .most = 4, .waiting = 2};
  settings.bulkhead = {.concurrent = 2, .waiting = 2};
  settings.discovery.waiting_limit = 6;
  start();
  statistics.holds = true;
  std::uint64_t seed = 0;
  for (const int number : {1, 2}) {
    for (int count = 0; count < 6; ++count) EXPECT_TRUE(submit(number, ++seed)->open());
    EXPECT_EQ(submit(number, ++seed)->code(), errc::overloaded);
  }
  EXPECT_EQ(statistics.held.size(), 4U);
}

TEST_F(coordinator_pair, limits_of_zero_mean_no_waiting_and_no_stale_answers) {
  settings.bulkhead = {.concurrent = 1, .waiting = 0};
  settings.cache.stale_while_revalidate = 0s;
  auto& cache = intercept("cache/shard-1");
  start();
  statistics.holds = true;
  submit(2, 1);
  EXPECT_EQ(submit(2, 2)->code(), errc::overloaded);
  EXPECT_EQ(cache.all<cache_lookup>().at(0).accept_stale_up_to, 0s);
}

TEST_F(coordinator_pair, stale_if_error_may_be_zero_and_shorter_than_stale_while_revalidate) {
  settings.cache.stale_if_error = 0s;
  auto& cache = intercept("cache/shard-1");
  start();
  submit(2, 1);
  const auto lookup = cache.all<cache_lookup>().at(0);
  EXPECT_EQ(std::tie(lookup.accept_stale_up_to, lookup.last_resort_up_to), std::tuple(30s, 0s));
}

// ---- routes ----

TEST_F(every_variant, an_invalidation_names_a_model_version_with_all_of_its_64_bits) {
  parts.model_version = 0xF000'0000'0000'0001;
  start();
  const auto invalidate = [&](std::uint64_t version) {
    const auto exchange = std::make_shared<recorded_exchange>();
    advance(1ms);
    module->routes().at(1).handler({.parameters = {{"model", std::to_string(version)}}},
                                   http_responder(exchange));
    advance(1ms);
    EXPECT_EQ(exchange->responses.at(0).status, 200);
  };
  discover(1);
  invalidate(1);
  EXPECT_EQ(summary(discover(1)), "cached");
  invalidate(parts.model_version);
  EXPECT_EQ(summary(discover(1)), "whole");
}

}  // namespace
}  // namespace troupe::detail
