// What callers and operators see of the discovery module: outcomes, metrics, log lines and health.

#include "tests/runtime/discovery/observed_module.hpp"
#include "tests/runtime/discovery/recorded_exchange.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

const std::string ingress = "gateway/entrance";
const std::string shard = "cache/shard-1";

// ---- outcomes ----

using request_outcomes = observed_module;

TEST_F(request_outcomes, a_new_module_is_ready_and_healthy_and_has_counted_nothing) {
  start();
  EXPECT_EQ(readiness(), "ready");
  EXPECT_EQ(problems(), text_lines{});
  EXPECT_EQ(metric("troupe_sla_objective_met"), 1);
  EXPECT_EQ(counted(), outcome_counts{});
  EXPECT_EQ(take_log(), text_lines{});
}

TEST_F(request_outcomes, each_result_is_counted_once_by_its_kind) {
  start_with_stalled_router();
  const std::vector<std::pair<bool, bool>> kinds{{false, false}, {true, false}, {true, false},
                                                 {false, true},  {false, true}, {true, true}};
  std::uint64_t seed = 0;
  for (const auto& [partial, from_cache] : kinds) {
    discover(++seed);
    const auto result = matching_result();
    result->partial = partial;
    result->from_cache = from_cache;
    respond(result);
  }
  EXPECT_EQ(counted(),
            (outcome_counts{{"whole", 1}, {"partial", 2}, {"cached", 3}, {"in time", 6}}));
}

TEST_F(request_outcomes, answers_of_the_process_cache_wake_an_idle_ingress_once_and_are_counted) {
  auto& interceptor = intercept(ingress);
  start();
  discover(1);
  advance(1s);
  for (int count = 0; count < 3; ++count) EXPECT_EQ(summary(discover(1)), "cached");
  EXPECT_EQ(interceptor.all<repeated_atom>().size(), 1U);
  EXPECT_EQ(counted(), (outcome_counts{{"whole", 1}, {"cached", 3}, {"in time", 4}}));
  EXPECT_EQ(metric("troupe_front_answers_total"), 3);
}

TEST_F(request_outcomes, a_failure_is_logged_with_its_request_and_counted) {
  start_with_stalled_router();
  const auto call = discover(request_number(41));
  fail(errc::crashed);
  EXPECT_EQ(summary(call), "crashed: scripted");
  EXPECT_EQ(take_log(), text_lines{"debug request_failed code=crashed reason=scripted request=41"});
  EXPECT_EQ(counted(), (outcome_counts{{"failed", 1}, {"missed", 1}}));
}

TEST_F(request_outcomes, a_null_result_and_one_for_another_input_are_internal_errors) {
  start_with_stalled_router();
  const auto first = discover(1);
  respond(nullptr);
  const auto second = discover(2);
  const auto foreign = matching_result();
  ++foreign->input.low;
  respond(foreign);
  EXPECT_EQ(summary(first), "internal: the answer was of another request");
  EXPECT_EQ(summary(second), "internal: the answer was of another request");
}

TEST_F(request_outcomes, a_result_is_in_time_up_to_its_deadline_and_then_shows_the_real_delay) {
  start_with_stalled_router();
  const auto punctual = discover(request_with(1, 50ms));
  const auto late = discover(request_with(2, 50ms));
  const auto known_late = discover(request_with(3, 50ms));
  advance(50ms);
  respond(matching_result());
  advance(1ns);
  respond(matching_result());
  const auto labelled = matching_result();
  labelled->in_time = false;
  respond(labelled);
  EXPECT_TRUE((*punctual->at(0))->in_time);
  EXPECT_FALSE((*late->at(0))->in_time);
  EXPECT_EQ((*late->at(0))->elapsed, 50ms + 1ns);
  EXPECT_EQ(*known_late->at(0), labelled);
  EXPECT_EQ(counted(), (outcome_counts{{"whole", 3}, {"in time", 1}, {"missed", 2}}));
}

TEST_F(request_outcomes, the_ingress_ends_a_request_40_ms_after_its_deadline_and_counts_it_once) {
  start_with_stalled_router();
  const auto call = discover(request_with(1, 210ms));
  discover(request_with(2, 210ms));
  advance(250ms - 1ns);
  EXPECT_EQ(summary(call), "open");
  advance(1ns);
  EXPECT_TRUE(summary(call).starts_with("deadline_exceeded"));
  respond(matching_result());
  fail(errc::crashed);
  EXPECT_EQ(counted(), (outcome_counts{{"failed", 2}, {"missed", 2}}));
}

TEST_F(request_outcomes, requests_that_end_with_the_ingress_are_counted_once) {
  start();
  discover(1);
  router.holds = true;
  const auto call = discover(2);
  discover(3);
  kill(ingress);
  EXPECT_TRUE(summary(call).starts_with("unavailable"));
  EXPECT_EQ(module->open_requests(), 0U);
  EXPECT_EQ(counted(),
            (outcome_counts{{"whole", 1}, {"failed", 2}, {"in time", 1}, {"missed", 2}}));
}

TEST_F(request_outcomes, a_request_that_never_reaches_the_ingress_is_counted_as_missed) {
  auto& interceptor = intercept(ingress);
  start();
  interceptor.holds = true;
  const auto call = discover(1);
  interceptor.held.clear();
  interceptor.seen.clear();
  EXPECT_EQ(summary(call), "unavailable: the request was lost, because the ingress has ended");
  EXPECT_EQ(counted(), (outcome_counts{{"failed", 1}, {"missed", 1}}));
}

TEST_F(request_outcomes, only_a_missing_budget_counts_among_the_invalid_requests) {
  start();
  auto request = request_with(1, 0s);
  EXPECT_EQ(summary(discover(request)),
            "deadline_exceeded: the request's budget is zero or negative");
  auto damaged = std::make_shared<traffic_group>();
  damaged->messages.push_back({.size = 1});
  request = request_with(1);
  request.input = damaged;
  EXPECT_TRUE(summary(discover(request)).starts_with("bad_input"));
  request.input = nullptr;
  EXPECT_EQ(summary(discover(request)), "bad_input: a request without traffic");
  EXPECT_TRUE(router.all<coordinator_job>().empty());
  EXPECT_EQ(counted(), (outcome_counts{{"failed", 1}, {"missed", 1}}));
}

TEST_F(request_outcomes, a_budget_counts_from_one_nanosecond_up_to_a_day) {
  start_with_stalled_router();
  discover(request_with(1, 1ns));
  discover(request_with(2, duration::max()));
  const auto jobs = router.all<coordinator_job>();
  EXPECT_EQ(jobs.at(0).accepted, now());
  EXPECT_EQ(jobs.at(0).deadline, now() + 1ns);
  EXPECT_EQ(jobs.at(1).deadline, now() + 24h);
}

TEST_F(request_outcomes, a_restarted_deadline_monitor_gets_the_counts) {
  start();
  kill("deadlines");
  discover(1);
  EXPECT_EQ(counted(), (outcome_counts{{"whole", 1}, {"in time", 1}}));
}

TEST_F(request_outcomes, a_callback_that_throws_is_logged_and_its_request_is_closed) {
  start();
  for (int count = 0; count < 2; ++count) {  // The second answer comes from the process cache.
    module->discover(request_number(41), [](auto) { throw std::runtime_error("oops"); });
    settle();
    EXPECT_EQ(take_log(),
              text_lines{"error callback_threw reason=[only for operators] oops request=41"});
    EXPECT_EQ(module->open_requests(), 0U);
  }
}

TEST_F(request_outcomes, a_callback_of_a_cached_answer_gets_no_cached_answer_on_its_own_stack) {
  start();
  discover(1);
  int answers = 0;
  module->discover(request_with(1), [&](auto) {
    module->discover(request_with(1, 0s), [](auto) {});  // A nested rejection changes nothing.
    module->discover(request_with(1), [&](auto) { ++answers; });
  });
  EXPECT_EQ(answers, 0);
  module->discover(request_with(1), [&](auto) { ++answers; });
  EXPECT_EQ(answers, 1) << "after the callback, the process cache answers again";
  settle();
}

TEST_F(request_outcomes, a_pending_answer_knows_its_deadline_and_becomes_ready) {
  start();
  const auto answer = module->discover(request_with(1, 7s));
  EXPECT_EQ(answer.deadline(), now() + 7s);
  EXPECT_FALSE(answer.ready());
  EXPECT_FALSE(answer.wait_until({}));
  settle();
  ASSERT_TRUE(answer.ready());
  EXPECT_TRUE(answer.wait().has_value());
}

TEST_F(request_outcomes, a_caller_that_waits_for_a_stuck_node_gets_an_error_that_stays) {
  scheduler().clock().current_time = time_point{} + 1ns;  // This is long ago on the real clock.
  start();
  const auto answer = module->discover(request_with(1, 100ms));
  EXPECT_EQ(answer.wait().error().text, "no answer before the deadline: the node is stuck");
  settle();
  EXPECT_EQ(answer.wait().error().code, errc::deadline_exceeded);
}

// ---- breakers ----

using module_breakers = observed_module;

TEST_F(module_breakers, are_listed_by_stage_with_that_of_the_store_last) {
  use_store();
  start();
  EXPECT_EQ(module->order_breaker("store", breaker_order::force_open), error{});
  EXPECT_EQ(module->order_breaker("parser", breaker_order::force_closed), error{});
  EXPECT_EQ(module->order_breaker("printer", breaker_order::force_open), std::nullopt);
  text_lines shown;
  for (const auto& [dependency, status] : module->breakers())
    shown.push_back(concat({dependency, " ", to_string(status.view.state)}));
  EXPECT_EQ(shown, (text_lines{"statistics closed", "grammar closed", "parser forced_closed",
                               "classifier closed", "validator closed", "store forced_open"}));
}

TEST_F(module_breakers, that_do_not_respond_are_left_out_and_logged_after_one_second_in_all) {
  auto& grammar = intercept("resilience/grammar");
  auto& parser = intercept("resilience/parser");
  start();
  grammar.holds = parser.holds = true;
  const auto begin = now();
  EXPECT_EQ(module->breakers().size(), 3U);
  EXPECT_EQ(now() - begin, 1s);
  EXPECT_EQ(
      take_log(),
      (text_lines{
          "warn breaker_did_not_answer dependency=grammar reason=the actor does not respond",
          "warn breaker_did_not_answer dependency=parser reason=the actor does not respond"}));
  EXPECT_EQ(module->order_breaker("parser", breaker_order::reset),
            (error{errc::unavailable, "the breaker does not answer"}));
}

TEST_F(module_breakers, are_not_asked_while_the_node_starts) {
  start_tree();
  EXPECT_TRUE(module->breakers().empty());
}

TEST_F(module_breakers, make_the_node_unready_only_while_all_are_open) {
  settings.breaker.open_time = 3s;
  start();
  for (const auto stage : all_stages) {
    EXPECT_EQ(readiness(), "ready");
    const auto breaker = "resilience/" + std::string(to_string(stage));
    send(breaker, call_samples{1, std::vector(4, call_sample{call_outcome::silent})});
  }
  advance(3s - 1ns);
  EXPECT_EQ(readiness(), "unavailable: the breakers of all stages are open");
  EXPECT_EQ(problems(), text_lines{"stages: unhealthy, the breakers of all stages are open"});
  advance(1ns);
  EXPECT_EQ(readiness(), "ready");
  EXPECT_EQ(problems(), text_lines{});
}

TEST_F(module_breakers, reach_every_coordinator_after_a_restart_of_either) {
  settings.discovery.coordinators = 2;
  settings.compute.pool_cost = 0s;
  auto& second = intercept("gateway/coordinators/coordinator-2");
  start();
  kill("gateway/coordinators/coordinator-1");
  second.seen.clear();
  kill("resilience/classifier");
  kill(shard);
  EXPECT_EQ(second.all<breaker_route>().at(0).stage, stage_id::classifier);
  EXPECT_EQ(second.all<cache_route>().size(), 1U);
  std::ignore = module->order_breaker("classifier", breaker_order::force_open);
  for (std::uint64_t seed = 0; seed < 4; ++seed) EXPECT_EQ(summary(discover(seed)), "partial");
}

// ---- HTTP ----

using module_routes = observed_module;

TEST_F(module_routes, use_a_cluster_that_is_joined_later_but_forwarded_requests_stay_local) {
  start();
  const auto routes = module->routes();
  module->join({.forward = {},
                .invalidate_others = [](auto, auto done) { done({errc::unavailable, "beta"}); },
                .headers = {}});
  const auto exchange = std::make_shared<recorded_exchange>();
  routes.at(1).handler({}, http_responder(exchange));
  EXPECT_EQ(exchange->responses.at(0).status, 503);
  EXPECT_EQ(module->local_backend().cluster(), nullptr);
  EXPECT_EQ(module->local_backend().clock, clock);
}

// ---- the stop ----

using module_stop = observed_module;

TEST_F(module_stop, waits_for_open_requests_but_no_longer) {
  auto& stage = intercept("compute/statistics/router");
  start();
  stage.holds = true;
  const auto call = discover(request_with(1, 300ms));
  EXPECT_EQ(module->open_requests(), 1U);
  const auto begin = now();
  module->close(now() + 1min);
  EXPECT_LE(now() - begin, 300ms);
  EXPECT_FALSE(summary(call) == "open" || summary(call).starts_with("stopping"));
  for (const auto& line : take_log()) EXPECT_TRUE(line.starts_with("debug")) << line;
}

TEST_F(module_stop, answers_what_is_open_after_the_drain_time_and_says_so) {
  start_with_stalled_router();
  const auto call = discover(request_number(41));
  const auto until = now() + 300ms;
  module->close(until);
  EXPECT_EQ(now(), until);
  EXPECT_EQ(summary(call), "stopping: the node is stopping");
  EXPECT_EQ(
      take_log(),
      (text_lines{"warn drain_time_over open_requests=1",
                  "debug request_failed code=stopping reason=the node is stopping request=41"}));
  EXPECT_FALSE(counted().contains("missed"));
}

TEST_F(module_stop, answers_open_requests_itself_if_the_ingress_is_stuck_for_a_second) {
  auto& interceptor = intercept(ingress);
  start();
  interceptor.holds = true;
  const std::array calls{discover(1), discover(2)};
  const auto begin = now();
  module->close(now());
  EXPECT_EQ(now() - begin, 1s);
  EXPECT_EQ(take_log().at(1), "error ingress_did_not_close open_requests=2");
  EXPECT_EQ(module->open_requests(), 0U);
  interceptor.pass_on();
  settle();
  for (const auto& call : calls) EXPECT_EQ(summary(call), "stopping: the node is stopping");
}

TEST_F(module_stop, releases_the_handle_of_every_actor) {
  use_store();
  use_warm_source();
  start();
  const auto references = [&](const std::string& path) {
    return actor_at<caf::strong_actor_ptr>(path)->strong_refs.load();
  };
  std::map<std::string, std::size_t> before;
  for (const auto* path :
       {"deadlines", "cache/store", "cache/shard-1", "cache/warmer", "resilience/parser",
        "compute/parser/router", "gateway/coordinators/coordinator-1", "gateway/entrance"})
    before[path] = references(path);
  EXPECT_TRUE(module->directory().coordinator_router());
  module->release();
  for (const auto& [path, count] : before) EXPECT_EQ(references(path), count - 1) << path;
  EXPECT_FALSE(module->directory().coordinator_router());
}

}  // namespace
}  // namespace troupe::detail
