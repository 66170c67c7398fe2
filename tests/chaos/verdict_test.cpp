#include "chaos/engine/verdict/verdict.hpp"

#include <gtest/gtest.h>

#include "chaos/discovery/workload.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

constexpr time_point begin = time_point{} + 1h;

/// A run with three phases of 5 seconds and one good request every 10 ms.
class a_verdict : public ::testing::Test {
 protected:
  a_verdict() {
    run_scenario.before = 5s;
    run_scenario.during = 5s;
    run_scenario.after = 5s;
    for (int i = 0; i < 1500; ++i) {
      request_record request;
      request.number = history.requests.size() + 1;
      request.node = 1;
      request.intended = request.sent = begin + i * 10ms;
      request.deadline = request.intended + 100ms;
      request.answered = request.intended + 1ms;
      request.answer_count = 1;
      request.claims_in_time = true;
      history.requests.push_back(request);
    }
  }

  run_report evaluate_run(std::map<std::string, std::uint64_t> fired = {{"crash", 1}}) {
    return evaluate(run_scenario, history, measurements,
                    {.begin = begin,
                     .disturbed = begin + 5s,
                     .healed = begin + 10s,
                     .end = begin + 15s,
                     .aborted = false},
                    fired);
  }

  std::string broken_invariant() {
    const auto report = evaluate_run();
    return report.violations.size() == 1 ? report.violations.front().invariant : "";
  }

  void fail_requests(duration from, duration to) {
    for (auto& request : history.requests) {
      if (request.intended >= begin + from && request.intended < begin + to)
        request.code = errc::unavailable;
    }
  }

  scenario run_scenario = default_scenario(discovery_workload());
  run_history history;
  run_measurements measurements;
};

TEST_F(a_verdict, is_a_pass_when_all_invariants_held_and_the_fault_fired) {
  const auto report = evaluate_run();
  EXPECT_EQ(report.verdict, run_verdict::pass);
  EXPECT_EQ(report.good, 1500u);
}

TEST_F(a_verdict, is_inconclusive_when_a_fault_never_fired) {
  EXPECT_EQ(evaluate_run({{"crash", 0}}).verdict, run_verdict::inconclusive);
}

TEST_F(a_verdict, is_inconclusive_when_a_case_was_never_reached) {
  run_scenario.sometimes = {"poisoned"};
  EXPECT_EQ(evaluate_run().verdict, run_verdict::inconclusive);
}

TEST_F(a_verdict, is_a_failure_when_a_cached_answer_is_too_old) {
  measurements.settings.cache.time_to_live = 10s;
  measurements.settings.cache.jitter = 0.5;
  measurements.settings.cache.stale_while_revalidate = 5s;
  history.requests[9].cached = true;
  history.requests[9].age = 20s;
  EXPECT_EQ(evaluate_run().verdict, run_verdict::pass);
  history.requests[9].age = 20s + 1us;
  EXPECT_EQ(broken_invariant(), "not_too_old");
}

TEST_F(a_verdict, is_a_failure_when_a_forbidden_case_occurred) {
  run_scenario.never = {"cached"};
  EXPECT_EQ(evaluate_run().verdict, run_verdict::pass);
  history.requests[9].cached = true;
  EXPECT_EQ(evaluate_run().verdict, run_verdict::fail);
}

TEST_F(a_verdict, is_a_failure_when_the_system_was_not_steady_before_the_faults) {
  fail_requests(2s, 3s);
  EXPECT_EQ(evaluate_run().verdict, run_verdict::fail);
}

TEST_F(a_verdict, tolerates_errors_in_the_first_second_and_in_the_disturbed_phase) {
  fail_requests(0s, 1s);
  fail_requests(5s, 10s);
  EXPECT_EQ(evaluate_run().verdict, run_verdict::pass);
}

TEST_F(a_verdict, is_a_failure_when_the_blast_radius_is_too_large) {
  fail_requests(5s, 8s);
  run_scenario.good_during = 0.5;
  EXPECT_EQ(evaluate_run().verdict, run_verdict::fail);
  run_scenario.good_during = 0.4;
  EXPECT_EQ(evaluate_run().verdict, run_verdict::pass);
}

TEST_F(a_verdict, is_a_failure_when_the_steady_state_comes_back_too_late) {
  fail_requests(5s, 13s);
  EXPECT_EQ(evaluate_run().verdict, run_verdict::pass) << "3 s, within 2 s and one whole second";
  fail_requests(13s, 14s);
  EXPECT_EQ(evaluate_run().verdict, run_verdict::fail);
}

TEST_F(a_verdict, names_the_violated_invariant) {
  history.requests[7].answer_count = 0;
  EXPECT_EQ(broken_invariant(), "answered_once");
  history.requests[7].answer_count = 2;
  EXPECT_EQ(broken_invariant(), "answered_once");
  history.requests[7].answer_count = 1;
  history.requests[7].mismatch = "another's";
  EXPECT_EQ(broken_invariant(), "right_answer");
  history.requests[7].mismatch.clear();
  history.requests[7].answered = history.requests[7].deadline + 1ns;
  EXPECT_EQ(broken_invariant(), "late_is_not_good");
  history.requests[7].claims_in_time = false;
  EXPECT_EQ(broken_invariant(), "");
  measurements.actors_left = 1;
  EXPECT_EQ(broken_invariant(), "no_actor_leaked");
  measurements.actors_left = 0;
  measurements.open_jobs_left = 1;
  EXPECT_EQ(broken_invariant(), "no_job_leaked");
  measurements.open_jobs_left = 0;
  measurements.held_resources = {"n1/gateway/router still holds jobs"};
  EXPECT_EQ(broken_invariant(), "at_rest");
  measurements.held_resources.clear();
  measurements.max_queues["gateway"] = 10'001;
  EXPECT_EQ(broken_invariant(), "bounded_queues");
}

TEST_F(a_verdict, detects_a_supervisor_that_does_not_give_up_in_time) {
  measurements.settings.supervision.max_restarts = 2;
  const auto record = [&](event_record::event_kind kind, duration offset, std::uint64_t number) {
    history.add({.kind = kind,
                 .time = begin + offset,
                 .node = 1,
                 .path = "cache/shard-1",
                 .text = "",
                 .incarnation = number,
                 .orderly = false,
                 .request = 0,
                 .node_time = begin + offset});
  };
  for (std::uint64_t n = 1; n <= 3; ++n) {
    record(event_record::event_kind::started, n * 1s, n);
    record(event_record::event_kind::ended, n * 1s + 500ms, n);
  }
  EXPECT_EQ(broken_invariant(), "")
      << "the third death is one too many, and nobody was started after it";
  record(event_record::event_kind::started, 5s, 4);
  EXPECT_EQ(broken_invariant(), "restart_intensity");
}

TEST_F(a_verdict, detects_a_supervisor_that_gives_up_too_soon) {
  measurements.settings.supervision.max_restarts = 2;
  for (std::uint64_t n = 1; n <= 2; ++n) {
    history.add({.kind = event_record::event_kind::ended,
                 .time = begin + 6s,
                 .node = 1,
                 .path = "cache/shard-1",
                 .text = "",
                 .incarnation = n,
                 .orderly = false,
                 .request = 0,
                 .node_time = begin});
  }
  history.add({.kind = event_record::event_kind::gave_up,
               .time = begin + 6s,
               .node = 1,
               .path = "cache",
               .text = "",
               .incarnation = 0,
               .orderly = false,
               .request = 0,
               .node_time = begin});
  EXPECT_EQ(broken_invariant(), "restart_intensity");
}

TEST_F(a_verdict, detects_a_child_restarted_before_its_dependents_have_ended) {
  const auto event = [&](event_record::event_kind kind, const char* path, std::uint64_t number) {
    history.add({.kind = kind,
                 .time = begin + 6s,
                 .node = 1,
                 .path = path,
                 .text = "",
                 .incarnation = number,
                 .orderly = true,
                 .request = 0,
                 .node_time = begin});
  };
  for (const auto* path : {"gateway/router", "gateway/coordinators", "gateway/entrance"}) {
    event(event_record::event_kind::started, path, 1);
  }
  event(event_record::event_kind::ended, "gateway/entrance", 1);
  event(event_record::event_kind::ended, "gateway/router", 1);
  event(event_record::event_kind::started, "gateway/router", 2);
  EXPECT_EQ(broken_invariant(), "start_order");
}

TEST_F(a_verdict, does_not_take_the_children_of_an_orphan_for_those_of_its_successor) {
  const auto start = [&](const char* path, std::uint64_t number) {
    history.add({.kind = event_record::event_kind::started,
                 .time = begin + 6s,
                 .node = 1,
                 .path = path,
                 .incarnation = number,
                 .orderly = true});
  };
  for (const auto* path : {"compute", "compute/a", "compute/a/router", "compute/a/workers"})
    start(path, 1);
  history.add(
      {.kind = event_record::event_kind::ended, .time = begin + 6s, .node = 1, .path = "compute"});
  start("compute", 2);
  start("compute/a/workers", 2);  // by the orphan
  start("compute/a/router", 2);   // by its successor, whose own start is reported late
  start("compute/a", 2);
  start("compute/a/workers", 3);
  EXPECT_EQ(evaluate_run().verdict, run_verdict::pass);
  start("compute/a/router", 3);
  EXPECT_EQ(broken_invariant(), "start_order");
}

TEST_F(a_verdict, detects_incarnation_numbers_that_do_not_increase) {
  for (const std::uint64_t incarnation : {1U, 2U, 1U}) {
    history.add({.kind = event_record::event_kind::started,
                 .time = begin + 6s,
                 .node = 1,
                 .path = "a/b",
                 .text = "",
                 .incarnation = incarnation,
                 .orderly = true,
                 .request = 0,
                 .node_time = begin});
  }
  EXPECT_EQ(broken_invariant(), "lives_count_on");
}

TEST_F(a_verdict, detects_a_poisonous_request_that_kills_again) {
  for (std::uint64_t n = 1; n <= 3; ++n) {
    history.add({.kind = event_record::event_kind::ended,
                 .time = begin + 6s,
                 .node = 1,
                 .path = "x/y",
                 .text = "",
                 .incarnation = n,
                 .orderly = false,
                 .request = 77,
                 .node_time = begin});
  }
  EXPECT_EQ(broken_invariant(), "poison_stops");
}

TEST_F(a_verdict, allows_each_of_the_two_jobs_of_a_request_to_kill_twice) {
  const auto killed = [&](std::uint64_t incarnation) {
    history.add({.kind = event_record::event_kind::ended,
                 .time = begin + 6s,
                 .node = 1,
                 .path = "compute/grammar/workers/detached-1",
                 .text = "",
                 .incarnation = incarnation,
                 .orderly = false,
                 .request = 77,
                 .node_time = begin});
  };
  for (std::uint64_t incarnation = 1; incarnation <= 4; ++incarnation) killed(incarnation);
  EXPECT_EQ(broken_invariant(), "");
  killed(5);
  EXPECT_EQ(broken_invariant(), "poison_stops");
}

TEST_F(a_verdict, detects_work_past_the_deadline_and_internal_errors) {
  history.breaches["no_work_past_deadline"] = 1;
  EXPECT_EQ(broken_invariant(), "no_work_past_deadline");
  history.breaches.clear();
  history.requests[3].code = errc::internal;
  EXPECT_EQ(broken_invariant(), "no_defect");
  measurements.messages_falsified = true;
  EXPECT_EQ(broken_invariant(), "");
}

TEST_F(a_verdict, detects_a_process_that_ended_by_itself) {
  history.unexpected_ends.emplace_back("n1: ended by Segmentation fault");
  EXPECT_EQ(broken_invariant(), "no_process_died");
}

TEST_F(a_verdict, detects_heap_growth_beyond_the_limit_of_the_scenario) {
  measurements.heap_growth = 0.02;
  EXPECT_EQ(broken_invariant(), "");
  measurements.heap_growth_limit = 0.02;
  EXPECT_EQ(broken_invariant(), "");
  measurements.heap_growth = 0.021;
  EXPECT_EQ(broken_invariant(), "no_memory_leaked");
}

TEST_F(a_verdict, measures_recovery_from_a_death_to_the_next_good_answer) {
  history.add({.kind = event_record::event_kind::ended,
               .time = begin + 5s + 1ns,
               .node = 1,
               .path = "a",
               .text = "killed",
               .incarnation = 1,
               .orderly = false,
               .request = 0,
               .node_time = {}});
  const auto report = evaluate_run();
  EXPECT_EQ(report.recovery_max, 11ms - 1ns) << "asked 10 ms later, answered in 1 ms";
}

TEST_F(a_verdict, is_a_failure_when_an_invalidated_answer_comes_back) {
  auto& request = history.requests[700];
  history.events.push_back(
      {.kind = event_record::event_kind::invalidated, .time = request.intended - 1s, .node = 1});
  request.cached = true;
  request.age = 1s;
  EXPECT_EQ(evaluate_run().verdict, run_verdict::pass);
  request.age = 1s + 1ms + 1ns;
  EXPECT_EQ(broken_invariant(), "invalidated_for_good");
}

TEST_F(a_verdict, accepts_a_cached_answer_that_only_the_request_itself_can_have_computed) {
  auto& request = history.requests[700];
  history.events.push_back(
      {.kind = event_record::event_kind::invalidated, .time = request.intended - 1ms, .node = 1});
  request.content_index = 12345;
  request.cached = true;
  request.age = 0ns;
  EXPECT_EQ(broken_invariant(), "");
  auto& earlier = history.requests[699];
  earlier.content_index = request.content_index;
  earlier.answered = request.answered;
  EXPECT_EQ(broken_invariant(), "invalidated_for_good");
}

TEST_F(a_verdict, accepts_a_cached_answer_that_the_first_attempt_of_another_request_has_computed) {
  auto& computing = history.requests[700];
  auto& later = history.requests[710];
  history.events.push_back(
      {.kind = event_record::event_kind::invalidated, .time = computing.intended - 1ms, .node = 1});
  computing.content_index = later.content_index = 12345;
  computing.cached = later.cached = true;
  later.age = later.answered - computing.answered;
  EXPECT_EQ(broken_invariant(), "");
  later.age += 1s;
  EXPECT_EQ(broken_invariant(), "invalidated_for_good");
}

TEST_F(a_verdict, is_a_failure_when_a_breaker_is_open_long_after_the_faults) {
  using kind = event_record::event_kind;
  measurements.rested = true;
  history.events.push_back({.kind = kind::breaker, .node = 1, .path = "b", .text = "open"});
  EXPECT_EQ(broken_invariant(), "at_rest");
  history.events.push_back({.kind = kind::breaker, .node = 1, .path = "b", .text = "closed"});
  history.events.push_back({.kind = kind::load, .node = 1, .path = "e", .text = "overloaded"});
  EXPECT_EQ(broken_invariant(), "at_rest");
  history.events.push_back({.kind = kind::node_up, .node = 1});
  EXPECT_EQ(broken_invariant(), "");
}

TEST_F(a_verdict, is_a_failure_when_a_node_has_lasting_damage) {
  measurements.lasting_damage = {"n1 gives partial answers"};
  EXPECT_EQ(broken_invariant(), "as_new");
}

}  // namespace
}  // namespace troupe::chaos
