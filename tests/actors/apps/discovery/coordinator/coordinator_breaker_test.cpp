#include "tests/actors/apps/discovery/coordinator/coordinator_breaker_fixture.hpp"

namespace troupe::test {
namespace {

TEST_F(coordinator_breaker_test, a_closed_breaker_gets_outcomes_and_no_permit_requests) {
  start_with({breaker_state::closed, 5, {}});
  const auto reply = send(job());
  ASSERT_TRUE(reply->value);
  EXPECT_FALSE((*reply->value)->partial);
  send(job(2));
  EXPECT_TRUE(breaker_->samples.empty()) << "not of each";
  advance(100ms);
  EXPECT_EQ(breaker_->permit_requests, 0);
  ASSERT_EQ(breaker_->samples.size(), 2U);
  EXPECT_EQ(breaker_->samples.front().outcome, call_outcome::succeeded);
}

TEST_F(coordinator_breaker_test, with_an_open_breaker_the_answer_is_partial_and_says_why) {
  start_with({breaker_state::open, 5, now() + 1s});
  const auto reply = send(job());
  ASSERT_TRUE(reply->value) << "without waiting for the deadline";
  const auto& result = **reply->value;
  EXPECT_TRUE(result.partial);
  EXPECT_EQ(result.fallback_used, fallback::partial);
  EXPECT_NE(result.fallback_why.find("breaker of grammar is open"), std::string::npos);
  EXPECT_FALSE(grammar_was_called());
}

TEST_F(coordinator_breaker_test,
       a_caller_that_accepts_no_partial_answer_gets_the_error_and_a_retry_time) {
  start_with({breaker_state::open, 5, now() + 1s});
  auto strict = job();
  strict.request.fallbacks = {};
  const auto reply = send(strict);
  ASSERT_TRUE(reply->error);
  const auto error = to_error(*reply->error);
  EXPECT_EQ(error.code, errc::unavailable);
  EXPECT_EQ(error.retry_after, 1s);
}

TEST_F(coordinator_breaker_test, a_half_open_breaker_grants_a_permit_and_gets_it_back) {
  start_with({breaker_state::half_open, 6, {}});
  breaker_->permits = 1;
  const auto probe_job = job(1);
  const auto reply = send(probe_job);
  ASSERT_TRUE(reply->value);
  EXPECT_EQ(breaker_->deadline, probe_job.deadline) << "the permit ends with the call";
  EXPECT_FALSE((*reply->value)->partial);
  ASSERT_EQ(breaker_->returned.size(), 1U);
  EXPECT_EQ(breaker_->returned.front().permit, (breaker_permit{6, 1}));
  EXPECT_EQ(breaker_->returned.front().call.outcome, call_outcome::succeeded);
  const auto refused = send(job(2));
  ASSERT_TRUE(refused->value);
  EXPECT_TRUE((*refused->value)->partial);
}

TEST_F(coordinator_breaker_test, a_probe_that_is_not_answered_in_time_has_failed) {
  start_with({breaker_state::half_open, 6, {}});
  breaker_->permits = 1;
  stages_->hangs = {stage_id::grammar};
  const auto reply = send(job(1, 1s));
  advance(1s);
  EXPECT_EQ(reply->answer_count, 1);
  ASSERT_EQ(breaker_->returned.size(), 1U);
  EXPECT_EQ(breaker_->returned.front().call.outcome, call_outcome::failed);
}

TEST_F(coordinator_breaker_test, an_unresponsive_stage_is_reported_long_before_the_deadlines) {
  start_with({breaker_state::closed, 5, {}});
  send(job(1));
  stages_->hangs = {stage_id::grammar};
  const auto first = send(job(2, 10s));
  const auto second = send(job(3, 10s));
  advance(49ms);
  EXPECT_EQ(unresponsive_calls(), 0);
  advance(15ms);
  EXPECT_EQ(unresponsive_calls(), 2);
  EXPECT_FALSE(first->value) << "it may still be answered";
  advance(10s);
  EXPECT_TRUE((*second->value)->partial);
  EXPECT_EQ(breaker_->samples.size(), 3U) << "the answered one; each silent call once";
}

TEST_F(coordinator_breaker_test, during_overload_a_stage_is_reported_as_unresponsive_later) {
  max_running_ = 2;
  rules_.admission_options.interval = 20ms;
  rules_.admission_options.target = 5ms;
  start_with({breaker_state::closed, 5, {}});
  send(job(1));
  stages_->hangs = {stage_id::grammar};
  send(job(2, 10s));
  send(job(3, 10s));
  std::vector<reply_ptr<discovery_result_ptr>> more;
  for (std::uint64_t id = 4; id < 100; ++id) {
    more.push_back(send(job(id, 10s)));
    advance(5ms);
  }
  EXPECT_EQ(more.front()->code(), errc::overloaded);
  EXPECT_EQ(unresponsive_calls(), 0) << "after 480 ms";
  for (std::uint64_t id = 100; id < 108; ++id) {
    send(job(id, 10s));
    advance(5ms);
  }
  EXPECT_EQ(unresponsive_calls(), 2);
}

TEST_F(coordinator_breaker_test,
       requests_to_an_unresponsive_stage_are_answered_when_its_breaker_opens) {
  start_with({breaker_state::closed, 5, {}});
  send(job(1));
  stages_->hangs = {stage_id::grammar};
  const auto unanswered = send(job(2, 10s));
  advance(64ms);
  const auto fresh = send(job(3, 10s));
  caf::anon_send(coordinator_,
                 breaker_update{stage_id::grammar, {breaker_state::open, 6, now() + 1s}});
  settle();
  ASSERT_TRUE(unanswered->value);
  EXPECT_EQ(report_of(*unanswered->value, stage_id::grammar).state, outcome::failed);
  EXPECT_NE((*unanswered->value)->fallback_why.find("answers nobody"), std::string::npos);
  EXPECT_TRUE(stages_->jobs[stages_->jobs.size() - 3].stop.stop_requested());
  EXPECT_FALSE(fresh->value) << "nobody knows about it yet";
}

TEST_F(coordinator_breaker_test, an_unresponsive_probe_returns_its_permit_once) {
  start_with({breaker_state::closed, 5, {}});
  send(job(1));
  caf::anon_send(coordinator_,
                 breaker_update{stage_id::grammar, {breaker_state::half_open, 6, {}}});
  breaker_->permits = 1;
  stages_->hangs = {stage_id::grammar};
  const auto reply = send(job(2, 1s));
  advance(64ms);
  ASSERT_EQ(breaker_->returned.size(), 1U);
  EXPECT_EQ(breaker_->returned.front().call.outcome, call_outcome::silent);
  EXPECT_EQ(reply->answer_count, 1) << "the others that try are not waited for";
  advance(1s);
  EXPECT_EQ(breaker_->returned.size(), 1U);
}

TEST_F(coordinator_test, a_full_bulkhead_lets_jobs_wait_up_to_its_limit_and_rejects_more) {
  rules_.bulkhead_options.concurrent = 1;
  rules_.bulkhead_options.waiting = 1;
  start(0);
  stages_->hangs = {stage_id::grammar};
  const auto inside = send(job(1, 50ms));
  const auto waits = send(job(2, 200ms));
  const auto refused = send(job(3, 200ms));
  ASSERT_TRUE(refused->value) << "partial at once";
  EXPECT_TRUE((*refused->value)->partial);
  EXPECT_TRUE(waits->open());
  stages_->hangs.clear();
  advance(50ms);
  EXPECT_EQ(inside->answer_count, 1);
  ASSERT_TRUE(waits->value) << "its turn came when the first was given up";
  EXPECT_FALSE((*waits->value)->partial);
}

TEST_F(coordinator_test, a_job_whose_turn_comes_after_its_deadline_is_not_sent) {
  rules_.bulkhead_options.concurrent = 1;
  start(0);
  stages_->hangs = {stage_id::grammar};
  send(job(1, 50ms));
  auto second = job(2, 60ms);
  second.request.fallbacks = {fallback::partial};
  const auto reply = send(second);
  pause_machine(60ms);
  EXPECT_EQ(report_of(reply->value.value(), stage_id::grammar).reason,
            "deadline_exceeded: its turn at the stage did not come");
  EXPECT_EQ(jobs_of(stage_id::grammar).size(), 1U);
  EXPECT_EQ(held_counts(coordinator_), resource_counts{});
}

TEST_F(coordinator_breaker_test,
       a_sample_has_the_work_time_and_the_predicted_cost_of_the_whole_job) {
  rules_.run.fuse_below = 1s;
  start_with({breaker_state::closed, 5, {}});
  caf::anon_send(coordinator_, breaker_route{stage_id::statistics, breaker_actor_});
  send(job());
  advance(100ms);
  EXPECT_EQ(breaker_->samples, (std::vector<call_sample>{{call_outcome::succeeded, 5us, 170us}}));
}

TEST_F(coordinator_breaker_test, successes_are_reported_every_100_ms_while_requests_are_open) {
  start_with({breaker_state::closed, 5, {}});
  stages_->hangs = {stage_id::parser};
  send(job(1, 10s));
  advance(99ms);
  EXPECT_TRUE(breaker_->samples.empty());
  advance(1ms);
  EXPECT_EQ(breaker_->samples.size(), 1U);
}

TEST_F(coordinator_breaker_test, a_failed_call_is_reported_at_once) {
  start_with({breaker_state::closed, 5, {}});
  stages_->hangs = {stage_id::grammar};
  send(job());
  advance(3ms);
  stages_->answers_another_job = true;
  resume_stages();
  EXPECT_EQ(breaker_->samples, (std::vector<call_sample>{{call_outcome::failed, 3ms, 150us}}));
}

TEST_F(coordinator_breaker_test, a_probe_is_neither_fused_with_other_stages_nor_hedged) {
  rules_.run.fuse_below = 1s;
  start_with({breaker_state::half_open, 6, {}});
  breaker_->permits = 1;
  send(job());
  const auto probe = jobs_of(stage_id::grammar).at(0);
  EXPECT_EQ(probe.stages, stage_list{stage_id::grammar});
  EXPECT_FALSE(probe.hedge);
  EXPECT_EQ(jobs_of(stage_id::parser).at(0).stages,
            (stage_list{stage_id::parser, stage_id::validator}));
}

TEST_F(coordinator_breaker_test, a_request_without_a_permit_gets_the_retry_time_of_the_breaker) {
  start_with({breaker_state::half_open, 6, {}});
  auto strict = job();
  strict.request.fallbacks = {};
  EXPECT_EQ(
      to_error(send(strict)->error.value()),
      (error{errc::unavailable, "the breaker of grammar lets a few calls try, and no more", 70ms}));
  EXPECT_FALSE(grammar_was_called());
}

TEST_F(coordinator_breaker_test, a_permit_that_comes_after_the_deadline_is_returned_unused) {
  start_with({breaker_state::half_open, 6, {}});
  breaker_->permits = 1;
  breaker_->hangs = true;
  send(job());
  advance(1s);
  caf::anon_send(breaker_actor_, tick_atom::value);
  settle();
  EXPECT_EQ(breaker_->returned, (std::vector<permit_return>{{{6, 1}, {call_outcome::ignored}}}));
  EXPECT_FALSE(grammar_was_called());
}

TEST_F(coordinator_breaker_test, a_permit_for_which_the_bulkhead_has_no_slot_is_returned_at_once) {
  rules_.bulkhead_options = {.concurrent = 1, .waiting = 0};
  start_with({breaker_state::half_open, 6, {}});
  breaker_->permits = 2;
  stages_->hangs = {stage_id::grammar};
  send(job(1));
  const auto result = send(job(2))->value.value();
  EXPECT_TRUE(report_of(result, stage_id::grammar).reason.starts_with("overloaded"));
  EXPECT_EQ(breaker_->returned, (std::vector<permit_return>{{{6, 1}, {call_outcome::ignored}}}));
}

TEST_F(coordinator_breaker_test, calls_go_on_while_the_actor_of_the_breaker_is_down) {
  start_with({breaker_state::half_open, 6, {}});
  caf::anon_send_exit(breaker_actor_, caf::exit_reason::kill);
  settle();
  EXPECT_FALSE(send(job(1))->value.value()->partial);
  caf::anon_send(coordinator_, breaker_route{stage_id::grammar, {}});
  EXPECT_FALSE(send(job(2))->value.value()->partial);
}

TEST_F(coordinator_breaker_test, a_stage_is_unresponsive_after_exactly_the_configured_timeout) {
  rules_.response_timeout = 20ms;
  start_with_hanging_call();
  advance(20ms - 1ns);
  EXPECT_EQ(unresponsive_calls(), 0);
  advance(1ns);
  EXPECT_EQ(unresponsive_calls(), 1);
}

TEST_F(coordinator_breaker_test, a_tick_that_is_10_ms_late_finds_an_unresponsive_stage) {
  start_with_hanging_call();
  pause_machine(60ms);
  EXPECT_EQ(unresponsive_calls(), 1);
}

TEST_F(coordinator_breaker_test, a_longer_pause_of_the_coordinator_restarts_the_response_timeout) {
  start_with_hanging_call();
  pause_machine(60ms + 1ns);
  advance(49ms);
  EXPECT_EQ(unresponsive_calls(), 0);
  advance(11ms);
  EXPECT_EQ(unresponsive_calls(), 1);
}

TEST_F(coordinator_breaker_test, an_unresponsive_call_may_be_answered_while_its_breaker_is_closed) {
  const auto reply = start_with_hanging_call();
  advance(60ms);
  caf::anon_send(coordinator_, breaker_update{stage_id::grammar, {breaker_state::closed, 6, {}}});
  advance(60ms);
  resume_stages();
  EXPECT_FALSE(reply->value.value()->partial);
}

}  // namespace
}  // namespace troupe::test
