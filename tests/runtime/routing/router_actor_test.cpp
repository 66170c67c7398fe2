// What a router tells its callers, its gate and its metrics, with workers that the test controls.

#include <array>
#include <random>

#include "tests/runtime/routing/router_fixture.hpp"

namespace troupe::test {
namespace {

TEST_F(router_actor, metrics_and_report_follow_each_message) {
  start({.pool_depth = 3});
  for (std::uint64_t id = 1; id <= 5; ++id) send(id);
  EXPECT_EQ(metrics(), "waiting=5");
  add_worker("w");
  EXPECT_EQ(metrics(), "waiting=2 in_flight=3 workers=1");
  const auto report =
      *request_now<routing::router_report>(router_, routing::router_report_atom::value)->value;
  EXPECT_EQ(
      (std::array{report.counters.accepted, report.waiting, report.in_flight, report.workers}),
      (std::array<std::uint64_t, 4>{5, 2, 3, 1}));
  EXPECT_EQ(held_counts(router_), (resource_counts{{"jobs", 5}, {"worker slots", 3}}));
  answer(0, 1);
  EXPECT_EQ(metrics(), "answered=1 waiting=1 in_flight=3 workers=1");
  fail(1, make_error(errc::bad_input, "odd"));
  EXPECT_EQ(metrics(), "answered=1 failed=1 in_flight=3 workers=1");
  notify(child_down{.path = "w", .incarnation = {1}, .reason = {}, .will_restart = true});
  EXPECT_EQ(metrics(), "answered=1 failed=1 in_flight=3");
}

TEST_F(router_actor, the_next_incarnation_continues_the_totals_but_not_the_levels) {
  for (std::size_t round = 1; round <= 3; ++round) {
    start();
    add_worker("w");
    send(1);
    send(2);
    answer(sent_.size() - 2, 1);
    caf::anon_send_exit(router_, caf::exit_reason::kill);
    settle();
    const auto total = std::to_string(round);
    EXPECT_EQ(metrics(), "answered=" + total + " abandoned=" + total);
  }
}

TEST_F(router_actor, each_permit_comes_back_with_the_outcome_and_the_time_since_the_arrival) {
  start();
  advance(1h);
  send(1);
  advance(10ns);
  send(2);
  send(3, 1ms);
  EXPECT_EQ(gate_->last_remaining, 1ms);
  advance(20ns);
  add_worker("w");
  fail(1, make_error(errc::too_large, "long"));
  answer(0, 1);
  advance(2ms);
  ASSERT_EQ(gate_->events.size(), 3U);
  EXPECT_EQ(gate_->events[0], "2 too_large after 20 ns");
  EXPECT_EQ(gate_->events[1], "1 none after 30 ns");
  EXPECT_TRUE(gate_->events[2].starts_with("3 deadline_exceeded"));
}

TEST_F(router_actor, open_jobs_give_their_permits_back_when_the_router_is_stopped_or_killed) {
  for (const auto reason : {caf::exit_reason::user_shutdown, caf::exit_reason::kill}) {
    start();
    send(1);
    caf::anon_send_exit(router_, reason);
    settle();
  }
  EXPECT_EQ(gate_->events, (texts{"1 stopping after 0 ns", "2 stopping after 0 ns"}));
}

TEST_F(router_actor, a_job_that_the_gate_rejects_gets_its_error_and_reaches_no_worker) {
  start();
  add_worker("w");
  gate_->rejection = {errc::unavailable, "open", 3s};
  EXPECT_EQ(error_of(send(1)), gate_->rejection);
  EXPECT_EQ(sent_, texts{});
  EXPECT_EQ(gate_->events, texts{});
}

TEST_F(router_actor, a_rejected_job_learns_why_and_its_permit_is_cancelled) {
  start({.waiting_limit = 0});
  EXPECT_EQ(
      error_of(send(1)),
      (error{errc::overloaded, "as many jobs wait for a worker as may (waiting_limit)", 100ms}));
  EXPECT_EQ(gate_->events, (texts{"1 cancelled after 0 ns", "rejected"}));
  EXPECT_EQ(error_of(send(2, 0s)),
            (error{errc::deadline_exceeded, "the deadline had passed when the job came"}));
  add_worker("w");
  notify(children_gone{""});
  EXPECT_EQ(metrics(), "refused=2");
  EXPECT_EQ(error_of(send(3)), (error{errc::unavailable, "no worker is left and none will come"}));
  EXPECT_EQ(metrics(), "refused=3");
  EXPECT_EQ(gate_->events.size(), 6U);
}

TEST_F(router_actor, waiting_jobs_learn_why_no_worker_is_left) {
  start({.pool_depth = 1});
  add_worker("stage/w");
  const auto running = send(1);
  const auto first = send(2);
  notify(child_down{.path = "stage/w", .incarnation = {1}, .reason = {errc::crashed, "bug"}});
  EXPECT_EQ(error_of(first), (error{errc::unavailable, "the last worker ended: bug"}));
  crash(0);
  EXPECT_EQ(error_of(running), (error{errc::unavailable, "[only for operators] bug"}));
  add_worker("stage/w");
  send(3);
  const auto second = send(4);
  notify(children_gone{"stage"});
  EXPECT_EQ(error_of(second),
            (error{errc::unavailable, "the supervisor of the workers gave up: stage"}));
  EXPECT_EQ(metrics(), "abandoned=3 crashes=1 in_flight=1");
}

TEST_F(router_actor, a_child_without_a_placement_is_no_worker) {
  start();
  add_worker("helper", placement::none);
  send(1);
  EXPECT_EQ(metrics(), "waiting=1");
}

TEST_F(router_actor, a_running_job_ends_at_its_deadline_and_its_late_answer_is_only_counted) {
  start();
  add_worker("w");
  const auto later = send(1, 20ms);
  const auto earlier = send(2, 10ms);
  for (const auto& response : {earlier, later}) {
    advance(10ms - 1ns);
    EXPECT_TRUE(response->open());
    advance(1ns);
    EXPECT_EQ(error_of(response),
              (error{errc::deadline_exceeded, "no answer before the deadline"}));
  }
  EXPECT_EQ(metrics(), "expired=2 workers=1");
  const auto successor = send(3);
  answer(0, 1);
  fail(1, make_error(errc::bad_input, "odd"));
  EXPECT_TRUE(successor->open());
  EXPECT_EQ(metrics(), "expired=2 late=2 in_flight=1 workers=1");
  EXPECT_TRUE(cache_->kept.empty());
}

TEST_F(router_actor, a_job_whose_deadline_passes_just_before_a_worker_is_free_is_not_sent) {
  start();
  const auto response = send(1, 10us);
  advance(10us);
  add_worker("w");
  EXPECT_EQ(error_of(response),
            (error{errc::deadline_exceeded, "no worker was free before the deadline"}));
  EXPECT_EQ(sent_, texts{});
}

TEST_F(router_actor, a_dropped_job_goes_to_another_worker_at_once) {
  start();
  add_worker("a");
  add_worker("b");
  send(1);
  drop(0);
  EXPECT_EQ(sent_, (texts{"1 to a1", "1 to b1"}));
  EXPECT_EQ(metrics(), "reissued=1 in_flight=1 workers=2");
}

TEST_F(router_actor, the_answer_to_another_job_is_not_delivered_and_the_job_is_sent_again) {
  start();
  add_worker("w");
  const auto response = send(1);
  answer(0, 2);
  advance(1ms);
  answer(1, 1);
  EXPECT_EQ(response->value.value().id, 1U);
  EXPECT_EQ(cache_->kept, std::vector<std::uint64_t>{1});
}

TEST_F(router_actor, a_worker_that_passes_on_the_crash_of_another_actor_is_alive) {
  start();
  add_worker("w");
  const auto response = send(1);
  fail(0, make_error(errc::crashed, "elsewhere"));
  EXPECT_EQ(error_of(response), (error{errc::crashed, "elsewhere"}));
  EXPECT_EQ(metrics(), "failed=1 workers=1");
}

TEST_F(router_actor, the_pause_before_a_retry_comes_from_the_seed_and_drops_take_no_number) {
  constexpr resilience::retry_backoff backoff{.base = 900us, .max = 900us, .attempts = 2};
  start({.backoff = backoff});
  add_worker("w");
  send(1);
  add_worker("w");
  drop(0);
  add_worker("w");
  crash(1);
  std::mt19937_64 random(seed);
  advance(*backoff.pause(1, std::generate_canonical<double, 53>(random), 1s) - 1ns);
  EXPECT_EQ(metrics(), "crashes=1 reissued=2 retried=1 waiting=1 workers=1");
  advance(1ns);
  EXPECT_EQ(sent_, (texts{"1 to w1", "1 to w2", "1 to w3"}));
}

TEST_F(router_actor, a_timer_runs_for_at_least_50_microseconds) {
  start({.backoff = {.base = 1us, .max = 1us}});
  add_worker("a");
  add_worker("b");
  send(1);
  crash(0);
  advance(50us - 1ns);
  EXPECT_EQ(sent_.size(), 1U);
  advance(1ns);
  EXPECT_EQ(sent_.size(), 2U);
}

TEST_F(router_actor, a_job_that_is_not_tried_again_learns_why) {
  start({.retries = {.ratio = 0, .reserve = 0}});
  add_worker("w");
  const auto no_budget = send(1);
  const auto no_time = send(2, 1ns);
  crash(0);
  crash(1);
  EXPECT_EQ(
      error_of(no_budget),
      (error{errc::crashed, "[only for operators] bug; as many jobs are tried again as may"}));
  EXPECT_EQ(error_of(no_time),
            (error{errc::crashed,
                   "[only for operators] bug; its deadline leaves no time for another attempt"}));
  EXPECT_EQ(metrics(), "abandoned=2 crashes=2 not_retried=1 workers=1");
}

TEST_F(router_actor, each_poisoned_job_is_reported_and_its_content_is_quarantined) {
  start({.kills_limit = 1, .quarantine_time = 1min});
  const routing::job_spec poison{.id = {}, .deadline = {}, .content = {7, 7}};
  for (std::uint64_t id = 1; id <= 2; ++id) {
    add_worker("w");
    const auto response = send(id, 1s, poison);
    crash(id - 1);
    EXPECT_EQ(error_of(response), (error{errc::poisoned, "[only for operators] bug"}));
  }
  EXPECT_EQ(poisoned_, (std::vector<dead_letter>{{"w", {1}, "[only for operators] bug", 1},
                                                 {"w", {2}, "[only for operators] bug", 1}}));
  EXPECT_EQ(error_of(send(3, 1s, poison)),
            (error{errc::poisoned, "the same input killed its workers before"}));
  EXPECT_EQ(metrics(), "poisoned=2 quarantined=1 crashes=2 workers=1");
}

TEST_F(router_actor, a_job_is_poisoned_also_if_no_dead_letters_are_kept) {
  start({.kills_limit = 1, .dead_letters_limit = 0});
  add_worker("w");
  const auto response = send(1);
  crash(0);
  EXPECT_EQ(response->code(), errc::poisoned);
  EXPECT_TRUE(poisoned_.empty());
}

TEST_F(router_actor, a_cached_answer_is_counted_and_needs_no_permit) {
  start();
  gate_->rejection = {errc::unavailable, "open"};
  EXPECT_TRUE(send(100)->value);
  EXPECT_EQ(metrics(), "cached=1");
}

TEST_F(router_actor, slow_jobs_are_hedged_together_and_the_first_answer_to_each_counts) {
  start({.retries = {.ratio = 1, .hedge_ratio = 1}});
  for (const auto* path : {"a", "b", "c", "d"}) add_worker(path, placement::detached);
  const routing::job_spec hedged{.id = {}, .cost = 1ms, .deadline = {}, .hedge = true};
  for (std::size_t index = 0; index < 32; ++index) {
    send(0, 1s, hedged);
    answer(index, 0);
  }
  sent_.clear();
  const auto first = send(1, 1s, hedged);
  const auto second = send(2, 1s, hedged);
  advance(1ms);
  ASSERT_EQ(sent_, (texts{"1 to a1", "2 to b1", "1 to c1", "2 to d1"}));
  answer(34, 1);
  crash(33);
  EXPECT_TRUE(first->value);
  EXPECT_TRUE(second->open());
  answer(35, 2);
  EXPECT_TRUE(second->value);
  EXPECT_EQ(metrics(), "answered=34 crashes=1 hedged=2 hedges_won=1 workers=4");
}

}  // namespace
}  // namespace troupe::test
