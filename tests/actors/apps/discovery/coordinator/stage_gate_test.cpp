#include "actors/apps/discovery/coordinator/stage_gate.hpp"

#include <gtest/gtest.h>
#include "runtime/apps/discovery/shared_activity_board.hpp"

namespace troupe::discovery {
namespace {

using namespace std::chrono_literals;
using verdict = stage_gate::verdict;

constexpr time_point start{};
constexpr time_point later = start + 1s;

stage_gate gate_for(std::uint32_t concurrent, std::uint32_t waiting = 1) {
  return {stage_id::grammar, {concurrent, waiting, 10s}};
}

TEST(stage_gate, with_a_closed_breaker_the_bulkhead_lets_calls_go_then_wait_then_rejects) {
  auto gate = gate_for(2);
  const auto first = gate.enter(later, start);
  EXPECT_EQ(first.result, verdict::go);
  EXPECT_EQ(gate.enter(later, start).result, verdict::go);
  const auto third = gate.enter(later, start);
  EXPECT_EQ(third.result, verdict::wait);
  const auto fourth = gate.enter(later, start);
  EXPECT_EQ(fourth.result, verdict::rejected);
  EXPECT_EQ(fourth.error.code, errc::overloaded);
  const auto orders = gate.leave(first.permit, call_outcome::succeeded, start);
  ASSERT_EQ(orders.enter.size(), 1U);
  EXPECT_EQ(orders.enter.front(), third.permit.slot);
}

TEST(stage_gate, an_open_breaker_rejects_calls_until_exactly_its_retry_time) {
  auto gate = gate_for(2);
  gate.update_breaker({breaker_state::open, 7, start + 100ms});
  const auto refused = gate.enter(later, start + 100ms - 1ns);
  EXPECT_EQ(refused.result, verdict::rejected);
  EXPECT_EQ(refused.error.code, errc::unavailable);
  EXPECT_EQ(refused.error.retry_after, 1ns);
  EXPECT_EQ(gate.enter(later, start + 100ms).result, verdict::permit_needed);
  gate.update_breaker({breaker_state::half_open, 8, {}});
  EXPECT_EQ(gate.enter(later, start).result, verdict::permit_needed);
  EXPECT_EQ(gate.enter_with({8, 3}, later, start).result, verdict::go);
}

TEST(stage_gate, a_breaker_forced_open_always_rejects_and_one_forced_closed_never) {
  auto gate = gate_for(1);
  gate.update_breaker({breaker_state::forced_open, 2, {}});
  EXPECT_EQ(gate.enter(later, start).result, verdict::rejected);
  gate.update_breaker({breaker_state::forced_closed, 3, {}});
  EXPECT_EQ(gate.enter(later, start).result, verdict::go);
}

TEST(stage_gate, reports_calls_in_batches_of_thirty_two_and_a_failure_at_once) {
  auto gate = gate_for(64);
  gate.update_breaker({breaker_state::closed, 1, {}});
  for (int i = 0; i < 31; ++i) {
    static_cast<void>(gate.leave(gate.enter(later, start).permit, call_outcome::succeeded, start));
    EXPECT_FALSE(gate.take_samples(false));
  }
  static_cast<void>(
      gate.leave(gate.enter(later, start).permit, call_outcome::succeeded, start + 5ms));
  const auto batch = gate.take_samples(false);
  ASSERT_TRUE(batch);
  EXPECT_EQ(batch->generation, 1U);
  ASSERT_EQ(batch->calls.size(), 32U);
  EXPECT_EQ(batch->calls.back(), (call_sample{call_outcome::succeeded, 5ms}));
  static_cast<void>(gate.leave(gate.enter(later, start).permit, call_outcome::failed, start));
  EXPECT_EQ(gate.take_samples(false)->calls.size(), 1U);
  EXPECT_FALSE(gate.take_samples(true)) << "nothing is left";
}

TEST(stage_gate, ignored_calls_and_those_with_a_permit_are_not_among_the_samples) {
  auto gate = gate_for(4);
  static_cast<void>(gate.leave(gate.enter(later, start).permit, call_outcome::ignored, start));
  const auto probe = gate.enter_with({4, 9}, later, start);
  static_cast<void>(gate.leave(probe.permit, call_outcome::failed, start));
  EXPECT_FALSE(gate.take_samples(true));
}

TEST(stage_gate, a_permit_is_returned_once_with_the_outcome_of_its_call) {
  auto gate = gate_for(4);
  const auto probe = gate.enter_with({4, 9}, later, start);
  EXPECT_TRUE(gate.take_returned_permits().empty());
  static_cast<void>(gate.leave(probe.permit, call_outcome::failed, start + 2ms));
  EXPECT_EQ(gate.take_returned_permits(),
            (std::vector<permit_return>{{{4, 9}, {call_outcome::failed, 2ms}}}));
  EXPECT_TRUE(gate.take_returned_permits().empty());
}

TEST(stage_gate, the_permit_of_a_call_that_the_bulkhead_rejects_is_returned_unused) {
  auto gate = gate_for(1, 0);
  static_cast<void>(gate.enter(later, start));
  EXPECT_EQ(gate.enter_with({4, 9}, later, start).result, verdict::rejected);
  EXPECT_EQ(gate.enter_with({4, 10}, start, start).result, verdict::rejected);
  EXPECT_EQ(gate.take_returned_permits(),
            (std::vector<permit_return>{{{4, 9}, {call_outcome::ignored}},
                                        {{4, 10}, {call_outcome::ignored}}}));
}

TEST(stage_gate, samples_of_an_earlier_breaker_state_are_dropped) {
  auto gate = gate_for(4);
  gate.update_breaker({breaker_state::closed, 1, {}});
  static_cast<void>(gate.leave(gate.enter(later, start).permit, call_outcome::succeeded, start));
  const auto old = gate.enter(later, start);
  gate.update_breaker({breaker_state::closed, 3, {}});
  static_cast<void>(gate.leave(gate.enter(later, start).permit, call_outcome::succeeded, start));
  static_cast<void>(gate.leave(old.permit, call_outcome::failed, start));
  const auto samples = gate.take_samples(true);
  ASSERT_TRUE(samples);
  EXPECT_EQ(samples->generation, 3U);
  EXPECT_EQ(samples->calls.size(), 1U);
}

TEST(stage_gate, a_timeout_is_ignored_if_the_stage_has_answered_another_call_since) {
  auto gate = gate_for(4);
  const auto timed_out = gate.enter(later, start);
  EXPECT_EQ(gate.outcome_of_timeout(timed_out.permit, 1ms, start + 100ms), call_outcome::failed);
  const auto other = gate.enter(later, start);
  static_cast<void>(gate.leave(other.permit, call_outcome::succeeded, start + 50ms));
  EXPECT_EQ(gate.outcome_of_timeout(timed_out.permit, 1ms, start + 100ms), call_outcome::ignored);
  const auto next = gate.enter(later, start + 51ms);
  EXPECT_EQ(gate.outcome_of_timeout(next.permit, 1ms, start + 100ms - 1ns), call_outcome::ignored)
      << "it works, and this one had little time";
  EXPECT_EQ(gate.outcome_of_timeout(next.permit, 1ms, start + 100ms), call_outcome::failed);
  gate.note_pause(start + 90ms);
  EXPECT_EQ(gate.outcome_of_timeout(next.permit, 1ms, start + 100ms), call_outcome::ignored);
}

TEST(stage_gate, a_timeout_is_a_failure_only_if_the_call_had_enough_time) {
  EXPECT_EQ(outcome_of(errc::deadline_exceeded, 20ms, 10ms), call_outcome::failed);
  EXPECT_EQ(outcome_of(errc::deadline_exceeded, 20ms - 1ns, 10ms), call_outcome::ignored);
  EXPECT_EQ(outcome_of(errc::deadline_exceeded, 1ms, 1us), call_outcome::failed);
  EXPECT_EQ(outcome_of(errc::deadline_exceeded, 1ms - 1ns, 1us), call_outcome::ignored);
  EXPECT_EQ(outcome_of(errc::crashed, 0ns, 10ms), call_outcome::failed);
  EXPECT_EQ(outcome_of(errc::overloaded, 30ms, 10ms), call_outcome::ignored);
  EXPECT_EQ(outcome_of(errc::grammar_failed, 1ms, 10ms), call_outcome::succeeded);
  EXPECT_EQ(outcome_of(errc::none, 1ms, 10ms), call_outcome::succeeded);
}

/// A gate whose stage has answered a call at `start`.
stage_gate gate_that_answered() {
  auto gate = gate_for(8);
  gate.update_breaker({breaker_state::closed, 1, {}});
  static_cast<void>(gate.leave(gate.enter(later, start).permit, call_outcome::succeeded, start));
  return gate;
}

TEST(stage_gate, a_stage_is_unresponsive_after_exactly_50_ms_and_eight_times_the_highest_cost) {
  auto gate = gate_that_answered();
  const auto call = gate.enter(later, start + 10ms).permit;
  EXPECT_FALSE(gate.is_unresponsive(call, 1ms, false, start + 60ms - 1ns));
  EXPECT_TRUE(gate.is_unresponsive(call, 1ms, false, start + 60ms));
  EXPECT_FALSE(gate.is_unresponsive(call, 10ms, false, start + 90ms - 1ns));
  EXPECT_TRUE(gate.is_unresponsive(call, 10ms, false, start + 90ms));
}

TEST(stage_gate, an_answer_to_another_call_or_a_pause_restarts_the_response_timeout) {
  auto gate = gate_that_answered();
  const auto call = gate.enter(later, start).permit;
  const auto other = gate.enter(later, start).permit;
  static_cast<void>(gate.leave(other, call_outcome::succeeded, start + 40ms));
  EXPECT_FALSE(gate.is_unresponsive(call, 1ms, false, start + 90ms - 1ns));
  EXPECT_TRUE(gate.is_unresponsive(call, 1ms, false, start + 90ms));
  gate.note_pause(start + 80ms);
  EXPECT_FALSE(gate.is_unresponsive(call, 1ms, false, start + 130ms - 1ns));
  EXPECT_TRUE(gate.is_unresponsive(call, 1ms, false, start + 130ms));
}

TEST(stage_gate, the_answers_and_costs_of_other_coordinators_count_like_the_own) {
  const auto rows = std::make_shared<detail::shared_activity_board::table>(3);
  detail::shared_activity_board first(rows, 0);
  detail::shared_activity_board second(rows, 1);
  detail::shared_activity_board third(rows, 2);
  auto gate = gate_that_answered();
  const auto call = gate.enter(later, start).permit;
  first.publish(stage_id::grammar, {start + 1s, 1s});
  second.publish(stage_id::parser, {start + 1s, 1s});
  second.publish(stage_id::grammar, {start + 40ms, 1ms});
  third.publish(stage_id::grammar, {start + 20ms, 10ms});
  gate.update_others(first.activity_of_others(stage_id::grammar));
  EXPECT_FALSE(gate.is_unresponsive(call, 1ms, false, start + 120ms - 1ns));
  EXPECT_TRUE(gate.is_unresponsive(call, 1ms, false, start + 120ms));
  EXPECT_EQ(gate.outcome_of_timeout(call, 1ms, start + 200ms), call_outcome::ignored);
}

TEST(stage_gate, during_overload_a_stage_is_unresponsive_after_ten_times_as_long) {
  auto gate = gate_that_answered();
  auto call = gate.enter(later, start + 1s).permit;
  EXPECT_FALSE(gate.is_unresponsive(call, 1ms, true, start + 1500ms - 1ns));
  EXPECT_TRUE(gate.is_unresponsive(call, 1ms, true, start + 1500ms));
  EXPECT_FALSE(gate.is_unresponsive(call, 10ms, true, start + 1800ms - 1ns));
  for (auto now = start + 1100ms; now <= start + 1400ms; now += 100ms) {  // breaks of 50 ms
    static_cast<void>(gate.leave(call, call_outcome::failed, now));
    call = gate.enter(later, now + 50ms).permit;
  }
  EXPECT_FALSE(gate.is_unresponsive(call, 1ms, true, start + 1500ms - 1ns));
  EXPECT_TRUE(gate.is_unresponsive(call, 1ms, true, start + 1500ms));
  static_cast<void>(gate.leave(call, call_outcome::failed, start + 1500ms));
  call = gate.enter(later, start + 1550ms + 1ns).permit;
  EXPECT_FALSE(gate.is_unresponsive(call, 1ms, true, start + 2050ms))
      << "nobody called for a while";
}

TEST(stage_gate, a_stage_that_has_never_answered_is_not_unresponsive) {
  auto gate = gate_for(8);
  const auto call = gate.enter(later, start).permit;
  EXPECT_FALSE(gate.is_unresponsive(call, 1ms, false, start + 1h));
}

TEST(stage_gate, an_unresponsive_call_is_reported_at_once) {
  auto gate = gate_that_answered();
  EXPECT_TRUE(gate.take_samples(true));
  auto call = gate.enter(later, start).permit;
  gate.report_unresponsive(call, start + 60ms);
  const auto samples = gate.take_samples(false);
  ASSERT_TRUE(samples);
  EXPECT_EQ(samples->calls, (std::vector<call_sample>{{call_outcome::silent, 60ms}}));
}

TEST(stage_gate, a_rejection_names_its_cause_and_when_to_retry) {
  auto gate = gate_for(1, 0);
  EXPECT_EQ(gate.enter(start, start).error,
            (error{errc::deadline_exceeded, "the deadline had passed"}));
  static_cast<void>(gate.enter(later, start));
  EXPECT_EQ(
      gate.enter(later, start).error,
      (error{errc::overloaded,
             "as many jobs of grammar are under way as may (bulkhead.concurrent, bulkhead.waiting)",
             100ms}));
  EXPECT_TRUE(gate.take_returned_permits().empty()) << "these calls had no permit";
  gate.update_breaker({breaker_state::forced_open, 2, later});
  EXPECT_EQ(gate.enter(later, start).error,
            (error{errc::unavailable, "the breaker of grammar is forced open"}));
}

TEST(stage_gate, a_breaker_that_is_forced_closed_counts_as_closed) {
  auto gate = gate_for(1);
  using enum breaker_state;
  for (const auto state : {closed, open, half_open, forced_open, forced_closed}) {
    gate.update_breaker({state, 1, {}});
    EXPECT_EQ(gate.is_closed(), state == closed || state == forced_closed) << to_string(state);
  }
}

TEST(stage_gate, running_and_waiting_calls_are_open) {
  auto gate = gate_for(2);
  for (int i = 0; i < 4; ++i) static_cast<void>(gate.enter(later, start));
  EXPECT_EQ(gate.open_calls(), 3U);
}

TEST(stage_gate, a_failure_is_urgent_until_it_is_taken_and_later_successes_wait_again) {
  auto gate = gate_that_answered();
  const auto call = [&gate](call_outcome outcome) {
    static_cast<void>(gate.leave(gate.enter(later, start).permit, outcome, start));
  };
  call(call_outcome::failed);
  call(call_outcome::succeeded);
  EXPECT_EQ(gate.take_samples(false).value().calls.size(), 3U);
  call(call_outcome::succeeded);
  EXPECT_FALSE(gate.take_samples(false));
  EXPECT_EQ(gate.take_samples(true).value().generation, 1U);
}

TEST(stage_gate, an_answer_at_the_start_of_a_call_excuses_its_timeout) {
  auto gate = gate_that_answered();
  EXPECT_EQ(gate.outcome_of_timeout(gate.enter(later, start).permit, 1ms, later),
            call_outcome::ignored);
  const auto call = gate.enter(later, start + 1ns).permit;
  EXPECT_EQ(gate.outcome_of_timeout(call, 1ms, later), call_outcome::failed);
  EXPECT_EQ(gate.outcome_of_timeout(call, 500ms, later), call_outcome::ignored)
      << "it had too little time";
}

TEST(stage_gate, during_overload_a_new_call_does_not_restart_the_timeout_but_an_answer_does) {
  auto gate = gate_that_answered();
  const auto first = gate.enter(later, start + 100ms).permit;
  const auto second = gate.enter(later, start + 400ms).permit;
  EXPECT_TRUE(gate.is_unresponsive(second, 1ms, true, start + 600ms));
  static_cast<void>(gate.leave(first, call_outcome::succeeded, start + 600ms));
  EXPECT_FALSE(gate.is_unresponsive(second, 1ms, true, start + 1100ms - 1ns));
  EXPECT_TRUE(gate.is_unresponsive(second, 1ms, true, start + 1100ms));
}

TEST(stage_gate, only_errors_of_the_stage_itself_count_as_failures) {
  using enum errc;
  for (const auto code : {crashed, unavailable, internal}) {
    EXPECT_EQ(outcome_of(code, 1s, 1ms), call_outcome::failed) << to_string(code);
  }
  for (const auto code : {poisoned, overloaded, rate_limited, stopping, cancelled, bad_input,
                          too_large, fenced, bad_config}) {
    EXPECT_EQ(outcome_of(code, 1s, 1ms), call_outcome::ignored) << to_string(code);
  }
  for (const auto code :
       {statistics_failed, grammar_failed, parser_failed, classifier_failed, validator_failed}) {
    EXPECT_EQ(outcome_of(code, 1s, 1ms), call_outcome::succeeded) << to_string(code);
  }
}

}  // namespace
}  // namespace troupe::discovery
