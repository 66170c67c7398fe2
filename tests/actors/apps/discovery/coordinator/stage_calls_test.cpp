#include "actors/apps/discovery/coordinator/stage_calls.hpp"

#include <gtest/gtest.h>

#include <stdexcept>

namespace troupe::discovery {
namespace {

using namespace std::chrono_literals;
using verdict = stage_gate::verdict;

constexpr time_point start{};
constexpr time_point deadline = start + 1s;

/// Calls to the grammar stage, with a closed breaker of generation 1.
stage_calls calls_with(std::uint32_t concurrent, std::uint32_t waiting = 4) {
  stage_calls calls({stage_id::grammar, {concurrent, waiting, 10s}, 50ms});
  calls.gate().update_breaker({breaker_state::closed, 1, {}});
  return calls;
}

discovery_run::planned_job job_of(stage_list stages = {stage_id::grammar}, duration cost = 1ms) {
  return {stages, cost, quality_mode::balanced};
}

std::stop_token begin_call(stage_calls& calls, request_key request, time_point now = start,
                           const discovery_run::planned_job& job = job_of()) {
  EXPECT_EQ(calls.start(request, job, deadline, now).result, verdict::go);
  return calls.begin(request, now).stop.get_token();
}

/// The outcomes that the breaker gets now.
std::vector<call_outcome> reported(stage_calls& calls) {
  std::vector<call_outcome> outcomes;
  if (const auto samples = calls.gate().take_samples(true)) {
    for (const auto& sample : samples->calls) outcomes.push_back(sample.outcome);
  }
  return outcomes;
}

using outcomes = std::vector<call_outcome>;

TEST(stage_calls, a_waiting_call_begins_when_the_one_before_it_ends) {
  auto calls = calls_with(1);
  begin_call(calls, 1);
  EXPECT_EQ(calls.start(2, job_of(), deadline, start).result, verdict::wait);
  const auto ended = calls.end(1, errc::none, start + 1ms, 1ms);
  ASSERT_TRUE(ended);
  EXPECT_EQ(ended->job, job_of());
  EXPECT_EQ(ended->next, (stage_calls::orders{{2}, {}}));
  EXPECT_EQ(calls.begin(2, start + 1ms).permit.began, start + 1ms);
}

TEST(stage_calls, a_waiting_call_is_rejected_at_exactly_its_deadline) {
  auto calls = calls_with(1);
  begin_call(calls, 1);
  EXPECT_EQ(calls.start(2, job_of(), start + 10ms, start).result, verdict::wait);
  EXPECT_EQ(calls.tick(start + 10ms - 1ns), stage_calls::orders{});
  EXPECT_EQ(calls.tick(start + 10ms), (stage_calls::orders{{}, {2}}));
}

TEST(stage_calls, a_withdrawn_call_says_nothing_about_the_stage_and_frees_its_place) {
  auto calls = calls_with(1, 1);
  begin_call(calls, 1);
  EXPECT_EQ(calls.start(2, job_of(), deadline, start).result, verdict::wait);
  EXPECT_TRUE(calls.end(2, errc::deadline_exceeded, deadline));
  EXPECT_EQ(reported(calls), outcomes{});
  EXPECT_EQ(calls.start(3, job_of(), deadline + 1s, deadline).result, verdict::wait);
}

TEST(stage_calls, a_call_whose_turn_has_come_frees_its_slot_even_if_it_never_begins) {
  auto calls = calls_with(1);
  begin_call(calls, 1);
  EXPECT_EQ(calls.start(2, job_of(), deadline, start).result, verdict::wait);
  EXPECT_EQ(calls.start(3, job_of(), deadline, start).result, verdict::wait);
  EXPECT_EQ(calls.end(1, errc::none, start)->next.begin, std::vector<request_key>{2});
  EXPECT_EQ(calls.end(2, errc::deadline_exceeded, start)->next.begin, std::vector<request_key>{3});
}

TEST(stage_calls, ending_a_call_stops_its_workers_and_happens_once) {
  auto calls = calls_with(1);
  const auto stop = begin_call(calls, 1);
  EXPECT_FALSE(stop.stop_requested());
  EXPECT_TRUE(calls.end(1, errc::none, start));
  EXPECT_TRUE(stop.stop_requested());
  EXPECT_FALSE(calls.end(1, errc::none, start));
}

TEST(stage_calls, a_request_calls_a_stage_once_at_a_time) {
  auto calls = calls_with(2);
  begin_call(calls, 1);
  EXPECT_THROW(static_cast<void>(calls.start(1, job_of(), deadline, start)), std::logic_error);
  EXPECT_THROW(calls.begin(2, start), std::out_of_range);
}

TEST(stage_calls, a_crash_counts_against_the_stage_only_if_the_job_had_no_other) {
  auto calls = calls_with(4);
  begin_call(calls, 1);
  EXPECT_TRUE(calls.end(1, errc::crashed, start));
  EXPECT_EQ(reported(calls), outcomes{call_outcome::failed});
  begin_call(calls, 2, start, job_of({stage_id::grammar, stage_id::parser}));
  EXPECT_TRUE(calls.end(2, errc::crashed, start));
  EXPECT_EQ(reported(calls), outcomes{});
}

TEST(stage_calls, a_call_is_asked_for_its_best_result_at_exactly_its_stop_time) {
  auto calls = calls_with(4);
  const auto first = begin_call(calls, 1);
  const auto second = begin_call(calls, 2);
  EXPECT_TRUE(calls.set_stop_time(1, start + 10ms));
  EXPECT_TRUE(calls.set_stop_time(2, start + 20ms));
  EXPECT_FALSE(calls.set_stop_time(3, start + 20ms)) << "there is no such call";
  EXPECT_EQ(calls.stop_due_calls(start + 10ms - 1ns), start + 10ms);
  EXPECT_FALSE(first.stop_requested());
  EXPECT_EQ(calls.stop_due_calls(start + 10ms), start + 20ms);
  EXPECT_TRUE(first.stop_requested());
  EXPECT_FALSE(second.stop_requested());
  EXPECT_FALSE(calls.set_stop_time(1, start + 30ms)) << "it was asked already";
  EXPECT_EQ(calls.stop_due_calls(start + 20ms), time_point::max());
}

/// Calls to a stage that has answered a call at `start`.
stage_calls calls_to_working_stage(std::uint32_t concurrent = 4) {
  auto calls = calls_with(concurrent);
  begin_call(calls, 100);
  EXPECT_TRUE(calls.end(100, errc::none, start, 1ms));
  EXPECT_EQ(reported(calls), outcomes{call_outcome::succeeded});
  return calls;
}

TEST(stage_calls, an_unresponsive_call_is_reported_once_and_looked_for_every_10_ms) {
  auto calls = calls_to_working_stage();
  EXPECT_EQ(calls.find_unresponsive(false, start), time_point::max()) << "there are no calls";
  begin_call(calls, 1);
  EXPECT_EQ(calls.find_unresponsive(false, start), start + 50ms);
  EXPECT_EQ(calls.find_unresponsive(false, start + 50ms - 1ns), start + 60ms - 1ns);
  EXPECT_TRUE(calls.unresponsive_requests().empty());
  EXPECT_EQ(calls.find_unresponsive(false, start + 50ms), start + 60ms);
  EXPECT_EQ(calls.unresponsive_requests(), std::vector<request_key>{1});
  EXPECT_EQ(reported(calls), outcomes{call_outcome::silent});
  static_cast<void>(calls.find_unresponsive(false, start + 60ms));
  EXPECT_TRUE(calls.end(1, errc::deadline_exceeded, deadline));
  EXPECT_EQ(reported(calls), outcomes{}) << "the breaker knows already";
}

TEST(stage_calls, an_unresponsive_call_that_is_answered_after_all_has_succeeded) {
  auto calls = calls_to_working_stage();
  begin_call(calls, 1);
  static_cast<void>(calls.find_unresponsive(false, start + 50ms));
  EXPECT_EQ(reported(calls), outcomes{call_outcome::silent});
  EXPECT_TRUE(calls.end(1, errc::none, start + 70ms, 1ms));
  EXPECT_EQ(reported(calls), outcomes{call_outcome::succeeded});
}

TEST(stage_calls, the_most_expensive_call_determines_when_a_stage_is_unresponsive) {
  auto calls = calls_to_working_stage();
  begin_call(calls, 1);
  begin_call(calls, 2, start, job_of({stage_id::grammar}, 10ms));
  static_cast<void>(calls.find_unresponsive(false, start + 80ms - 1ns));
  EXPECT_TRUE(calls.unresponsive_requests().empty());
  static_cast<void>(calls.find_unresponsive(false, start + 80ms));
  EXPECT_EQ(calls.unresponsive_requests().size(), 2U);
}

TEST(stage_calls, a_waiting_call_is_not_unresponsive) {
  auto calls = calls_to_working_stage(1);
  begin_call(calls, 1);
  EXPECT_EQ(calls.start(2, job_of(), deadline, start).result, verdict::wait);
  static_cast<void>(calls.find_unresponsive(false, start + 50ms));
  EXPECT_EQ(calls.unresponsive_requests(), std::vector<request_key>{1});
}

TEST(stage_calls, a_trial_call_returns_its_permit_once) {
  auto calls = calls_to_working_stage();
  calls.gate().update_breaker({breaker_state::half_open, 2, {}});
  EXPECT_EQ(calls.start(1, job_of(), deadline, start).result, verdict::permit_needed);
  EXPECT_EQ(calls.start_with({2, 7}, 1, job_of(), deadline, start).result, verdict::go);
  EXPECT_EQ(calls.begin(1, start).permit.breaker.probe, 7U);
  static_cast<void>(calls.find_unresponsive(false, start + 50ms));
  EXPECT_EQ(calls.gate().take_returned_permits(),
            (std::vector<permit_return>{{{2, 7}, {call_outcome::silent, 50ms, 1ms}}}));
  EXPECT_TRUE(calls.end(1, errc::deadline_exceeded, deadline));
  EXPECT_TRUE(calls.gate().take_returned_permits().empty());
}

TEST(stage_calls, a_job_of_several_stages_counts_for_the_first_unless_it_crashed) {
  auto calls = calls_with(1);
  begin_call(calls, 1, start, job_of({stage_id::grammar, stage_id::parser}));
  EXPECT_TRUE(calls.end(1, errc::unavailable, start));
  EXPECT_EQ(reported(calls), outcomes{call_outcome::failed});
}

TEST(stage_calls, a_timeout_counts_only_if_the_stage_has_answered_no_other_call_meanwhile) {
  auto calls = calls_with(4);
  for (const request_key request : {1U, 2U, 3U}) begin_call(calls, request);
  EXPECT_TRUE(calls.end(1, errc::deadline_exceeded, start + 2ms));
  EXPECT_TRUE(calls.end(2, errc::none, start + 3ms));
  EXPECT_TRUE(calls.end(3, errc::deadline_exceeded, deadline));
  EXPECT_EQ(reported(calls), (outcomes{call_outcome::failed, call_outcome::succeeded}));
}

TEST(stage_calls, a_call_that_was_stopped_needs_no_timer_when_its_stop_time_moves) {
  auto calls = calls_with(1);
  begin_call(calls, 1);
  calls.set_stop_time(1, start);
  calls.stop_due_calls(start);
  calls.set_stop_time(1, deadline);
  EXPECT_EQ(calls.stop_due_calls(start), time_point::max());
}

}  // namespace
}  // namespace troupe::discovery
