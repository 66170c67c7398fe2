// What a coordinator sends to the stages and their breakers, on each way that a call can take.

#include "runtime/apps/discovery/shared_activity_board.hpp"
#include "tests/actors/apps/discovery/coordinator/coordinator_breaker_fixture.hpp"

namespace troupe::test {
namespace {

constexpr discovery::work_size large_size{1000, 100, 2};

class calls_to_stages : public coordinator_breaker_test {
 protected:
  void set_state(stage_id stage, breaker_state state) {
    caf::anon_send(coordinator_, breaker_update{stage, {state, 5, now() + 1h}});
    settle();
  }
  void expect_values_of(const coordinator_job& sent) {
    const auto& request = sent.request;
    for (const auto& call : stages_->jobs) {
      if (call.id != request.id) continue;
      EXPECT_EQ(std::tie(call.trace, call.deadline, call.level, call.seed, call.input),
                std::tie(request.trace, sent.deadline, request.level, request.seed, request.input));
      EXPECT_EQ(call.content, work_hash(sent.input, call.mode, request.level, call.stages));
      EXPECT_TRUE(call.hedge);
      if (call.stages.front() != stage_id::grammar) {
        EXPECT_EQ(call.mode, request.mode);
      }
    }
  }
  void expect_values_in_all_modes_and_levels(duration budget) {
    start(0);
    use_large_input();
    std::uint64_t id = 0;
    for (const auto mode : {quality_mode::fast, quality_mode::balanced, quality_mode::accurate}) {
      for (const auto level : {validation_level::basic, validation_level::standard,
                               validation_level::strict, validation_level::enterprise}) {
        *costs_ = {};
        auto request = job(++id, budget);
        request.request.trace = {id, 9};
        request.request.mode = mode;
        request.request.level = level;
        request.request.seed = (id % 2) << 40U;
        request.request.priority = static_cast<request_priority>(id % 3);
        const auto result = send(request)->value.value();
        const bool is_downgraded = budget < 10ms && mode != quality_mode::fast;
        EXPECT_EQ(result->fallback_used, is_downgraded ? fallback::fast : fallback::none);
        EXPECT_EQ(std::tie(result->mode, result->trace), std::tie(mode, request.request.trace));
        expect_values_of(request);
      }
    }
  }
};

TEST_F(calls_to_stages, carry_the_values_of_their_request) {
  expect_values_in_all_modes_and_levels(1s);
}

TEST_F(calls_to_stages, carry_them_if_they_are_fused) {
  rules_.run.fuse_below = 1s;
  expect_values_in_all_modes_and_levels(1s);
}

TEST_F(calls_to_stages, carry_them_and_the_hash_of_their_own_mode_if_grammar_runs_in_fast) {
  expect_values_in_all_modes_and_levels(9ms);
}

TEST_F(calls_to_stages, in_fast_are_predicted_reported_and_learned_as_fast) {
  start_with({breaker_state::closed, 5, {}});
  use_large_input();
  send(job(1, 9ms));
  advance(100ms);
  discovery::cost_model expected;
  const auto cost = expected.predict(stage_id::grammar, quality_mode::fast, large_size);
  EXPECT_EQ(jobs_of(stage_id::grammar).at(0).predicted_cost, cost);
  EXPECT_EQ(breaker_->samples.at(0).expected, cost);
  expected.observe(stage_id::grammar, quality_mode::fast, large_size, 1us);
  for (const auto mode : {quality_mode::fast, quality_mode::balanced}) {
    EXPECT_EQ(costs_->predict(stage_id::grammar, mode, large_size),
              expected.predict(stage_id::grammar, mode, large_size));
  }
}

TEST_F(calls_to_stages, that_are_fused_teach_the_cost_of_each_stage_that_was_completed) {
  rules_.run.fuse_below = 1s;
  start(0);
  use_large_input();
  const auto elapsed_of = [](stage_id stage) { return 1ms * (1 + static_cast<int>(stage)); };
  stages_->edit_run = [&](stage_run& run) {
    run.elapsed = elapsed_of(run.stage);
    run.cut_short = run.stage == stage_id::grammar;
  };
  send(job(1, 1s));
  discovery::cost_model expected;
  for (const auto stage : all_stages) {
    if (stage != stage_id::grammar)
      expected.observe(stage, quality_mode::balanced, large_size, elapsed_of(stage));
    EXPECT_EQ(costs_->predict(stage, quality_mode::balanced, large_size),
              expected.predict(stage, quality_mode::balanced, large_size));
  }
}

TEST_F(calls_to_stages, that_answer_another_job_teach_nothing) {
  start(0);
  stages_->answers_another_job = true;
  send(job());
  EXPECT_EQ(costs_->predict(stage_id::statistics, quality_mode::balanced, {}), 5us);
}

TEST_F(calls_to_stages, are_admitted_by_the_learned_typical_cost_in_the_mode_of_the_request) {
  start(0);
  use_large_input();
  costs_->observe(stage_id::statistics, quality_mode::accurate, large_size, 100ms);
  const auto cost = costs_->predict(stage_id::statistics, quality_mode::accurate, large_size);
  for (const auto budget : {cost - 1ns, cost}) {
    auto request = job(1, budget);
    request.request.mode = quality_mode::accurate;
    send(request);
    EXPECT_EQ(stages_->jobs.empty(), budget < cost);
  }
}

TEST_F(calls_to_stages, of_a_request_that_waited_for_admission_keep_its_times) {
  max_running_ = 1;
  start(0);
  stages_->hangs = {stage_id::grammar};
  send(job(1));
  const auto request = job(2);
  const auto reply = send(request);
  advance(15ms);
  resume_stages();
  expect_values_of(request);
  const auto result = reply->value.value();
  EXPECT_EQ(std::tie(result->budget, result->elapsed), std::tuple(100ms, 15ms));
  EXPECT_EQ(report_of(result, stage_id::statistics).started, 15ms);
}

TEST_F(calls_to_stages,
       that_waited_in_the_bulkhead_are_stopped_in_time_and_timed_from_their_start) {
  rules_.bulkhead_options.concurrent = 1;
  rules_.response_timeout = 1s;
  start_with({breaker_state::closed, 5, {}});
  stages_->hangs = {stage_id::grammar};
  send(job(1, 20ms));
  const auto request = job(2, 100ms);
  send(request);
  advance(94ms);
  const auto stop = jobs_of(stage_id::grammar).at(1).stop;
  EXPECT_FALSE(stop.stop_requested());
  advance(1ms);
  EXPECT_TRUE(stop.stop_requested());
  advance(5ms);
  expect_values_of(request);
  EXPECT_EQ(breaker_->samples.at(1), (call_sample{call_outcome::failed, 78ms, 150us}));
}

TEST_F(calls_to_stages, that_are_trials_keep_their_permit_while_they_wait_in_the_bulkhead) {
  rules_.bulkhead_options.concurrent = 1;
  start_with({breaker_state::half_open, 6, {}});
  breaker_->permits = 3;
  stages_->hangs = {stage_id::grammar};
  send(job(1, 1s));
  send(job(2, 1s));
  send(job(3, 20ms));
  advance(20ms);
  EXPECT_EQ(breaker_->returned.at(0).permit, (breaker_permit{6, 1}));
  EXPECT_EQ(breaker_->returned.at(0).call.outcome, call_outcome::ignored);
  resume_stages();
  EXPECT_FALSE(jobs_of(stage_id::grammar).at(1).hedge);
  ASSERT_EQ(breaker_->returned.size(), 3U);
  EXPECT_EQ(breaker_->returned[2].permit, (breaker_permit{6, 2}));
  EXPECT_EQ(breaker_->returned[2].call.elapsed, 1us);
  EXPECT_EQ(breaker_->returned[2].call.expected, jobs_of(stage_id::grammar).at(1).predicted_cost);
  EXPECT_TRUE(breaker_->samples.empty());
}

TEST_F(calls_to_stages, that_are_trials_are_stopped_in_time) {
  start_with({breaker_state::half_open, 6, {}});
  breaker_->permits = 1;
  stages_->hangs = {stage_id::grammar};
  send(job(1, 20ms));
  advance(18'990us);
  EXPECT_TRUE(jobs_of(stage_id::grammar).at(0).stop.stop_requested());
}

TEST_F(calls_to_stages, to_the_classifier_are_stopped_before_the_answer) {
  start(0);
  stages_->hangs = {stage_id::classifier};
  const auto reply = send(job(1, 20ms));
  advance(19ms - 1ns);
  EXPECT_FALSE(jobs_of(stage_id::classifier).at(0).stop.stop_requested());
  advance(50us);  // An earlier timer has just fired, and the next runs for at least this long.
  EXPECT_TRUE(jobs_of(stage_id::classifier).at(0).stop.stop_requested());
  EXPECT_TRUE(reply->open());
}

TEST_F(calls_to_stages, include_a_stage_exactly_if_its_breaker_lets_calls_pass) {
  rules_.run.fuse_below = 1s;
  start(0);
  using enum breaker_state;
  for (const auto stage : all_stages) {
    for (const auto state : {open, forced_open, forced_closed, closed}) {
      SCOPED_TRACE(testing::Message() << to_string(stage) << ' ' << to_string(state));
      set_state(stage, state);
      stages_->jobs.clear();
      auto request = job();
      request.request.priority = request_priority::urgent;
      const auto result = send(request)->value.value();
      const bool passes = state == closed || state == forced_closed;
      EXPECT_EQ(report_of(result, stage).state, passes ? outcome::done : outcome::failed);
      EXPECT_TRUE(!passes || stages_->jobs.size() == 1);
      expect_values_of(request);
    }
  }
}

TEST_F(calls_to_stages, without_a_response_are_given_up_exactly_if_the_breaker_is_not_closed) {
  start(0);
  using enum breaker_state;
  for (const auto stage : all_stages) {
    for (const auto state : {open, half_open, forced_open, forced_closed, closed}) {
      SCOPED_TRACE(testing::Message() << to_string(stage) << ' ' << to_string(state));
      send(job(1));
      stages_->hangs = {stage};
      const auto reply = send(job(2, 10s));
      advance(60ms);
      set_state(stage, state);
      advance(10ms);
      EXPECT_EQ(reply->open(), state == closed || state == forced_closed);
      set_state(stage, closed);
      resume_stages();
    }
  }
}

TEST_F(calls_to_stages, to_any_stage_are_not_blamed_for_a_pause_of_the_coordinator) {
  start_with({breaker_state::closed, 5, {}});
  for (const auto stage : all_stages) {
    caf::anon_send(coordinator_, breaker_route{stage, breaker_actor_});
    send(job(1));
    advance(1s);
    stages_->hangs = {stage};
    send(job(2, 10s));
    pause_machine(200ms);
    EXPECT_EQ(unresponsive_calls(), 0) << to_string(stage);
    resume_stages();
  }
}

TEST_F(calls_to_stages, that_find_nothing_or_are_cut_short_have_succeeded_for_the_breaker) {
  start_with({breaker_state::closed, 5, {}});
  stages_->edit_run = [](stage_run& run) { run.cut_short = run.stage == stage_id::grammar; };
  send(job(1));
  stages_->edit_run = [](stage_run& run) {
    if (run.stage == stage_id::grammar) run.error = {errc::grammar_failed, "no format"};
  };
  send(job(2));
  advance(100ms);
  EXPECT_EQ(std::ranges::count(breaker_->samples, call_outcome::succeeded, &call_sample::outcome),
            2);
}

TEST_F(calls_to_stages, are_reported_to_the_latest_actor_of_the_breaker_which_is_watched_too) {
  start_with({breaker_state::forced_open, 5, {}});
  const auto script = std::make_shared<breaker_script>();
  const auto restarted = owned(system().spawn<actor_base<scripted_breaker>>(
      script, breaker_view{breaker_state::closed, 1, {}}));
  caf::anon_send(coordinator_, breaker_route{stage_id::grammar, restarted});
  settle();
  EXPECT_FALSE(send(job())->value.value()->partial);
  advance(100ms);
  EXPECT_EQ(script->samples.size(), 1U);
  EXPECT_TRUE(breaker_->samples.empty());
}

// ---- several coordinators ----

/// Only the first coordinator reports to the breaker. Both share the stages and their activity.
class two_coordinators : public coordinator_breaker_test {
 protected:
  two_coordinators() {
    router_ = owned(system().spawn<actor_base<scripted_stage>>(stages_));
    coordinator_ = spawn(0);
    other_ = spawn(1);
    breaker_actor_ = owned(system().spawn<actor_base<scripted_breaker>>(breaker_, breaker_view{}));
    caf::anon_send(coordinator_, breaker_route{stage_id::grammar, breaker_actor_});
    settle();
  }
  void send_hanging(const coordinator_actor& receiver, const coordinator_job& request) {
    stages_->hangs = {stage_id::grammar};
    request_now<discovery_result_ptr>(receiver, request);
    stages_->hangs.clear();
  }
  void send_to_other() { request_now<discovery_result_ptr>(other_, job(9)); }
  /// The call is predicted to take 10.155 ms, so the stage has 81.24 ms to respond.
  void start_expensive_call_of_other() {
    send(job(1));
    send_hanging(coordinator_, job(2, 10s));
    use_large_input();
    send_hanging(other_, job(3, 10s));
  }

  coordinator_actor other_;

 private:
  coordinator_actor spawn(std::size_t index) {
    discovery::coordinator_state::dependencies deps;
    deps.routes.stages.fill(router_);
    deps.costs = std::make_shared<discovery::cost_model>();
    deps.metrics = metrics_.get();
    deps.activity = std::make_shared<detail::shared_activity_board>(activity_, index);
    return owned(system().spawn<actor_base<discovery::coordinator_state>>(rules_, deps));
  }

  std::shared_ptr<detail::shared_activity_board::table> activity_ =
      std::make_shared<detail::shared_activity_board::table>(2);
};

TEST_F(two_coordinators, an_answer_to_the_other_one_restarts_the_response_timeout) {
  send_hanging(coordinator_, job(1, 10s));
  advance(40ms);
  send_to_other();
  advance(49ms);
  EXPECT_EQ(unresponsive_calls(), 0);
  advance(11ms);
  EXPECT_EQ(unresponsive_calls(), 1);
}

TEST_F(two_coordinators, an_answer_to_the_other_one_excuses_a_timeout_just_after_it) {
  send_hanging(coordinator_, job(1, 20ms));
  advance(19'400us);
  send_to_other();
  advance(1s);
  EXPECT_TRUE(breaker_->samples.empty());
}

TEST_F(two_coordinators, an_expensive_call_of_the_other_one_extends_the_response_timeout) {
  start_expensive_call_of_other();
  advance(81ms);
  EXPECT_EQ(unresponsive_calls(), 0);
  advance(11ms);
  EXPECT_EQ(unresponsive_calls(), 1);
}

TEST_F(two_coordinators, an_expensive_call_does_not_count_after_its_coordinator_has_died) {
  start_expensive_call_of_other();
  caf::anon_send_exit(other_, caf::exit_reason::kill);
  advance(50ms);
  EXPECT_EQ(unresponsive_calls(), 1);
}

TEST_F(two_coordinators, an_expensive_call_does_not_count_after_it_has_ended) {
  start_expensive_call_of_other();
  resume_stages();
  advance(1s);
  input_ = std::make_shared<traffic_group>();
  send_hanging(coordinator_, job(4, 10s));
  advance(50ms);
  EXPECT_EQ(unresponsive_calls(), 1);
}

}  // namespace
}  // namespace troupe::test
