#include "tests/actors/resilience/admission_fixture.hpp"

namespace troupe::resilience {
namespace {

TEST_F(admission_test, the_limit_says_how_many_requests_run_and_the_next_ones_wait) {
  (void)offer_running();
  (void)offer_running();
  (void)offer_waiting();
  EXPECT_EQ(gate.running(), 2U);
  EXPECT_EQ(gate.waiting(), 1U);
}

TEST_F(admission_test, requests_run_in_order_of_arrival) {
  const auto first = offer_running();
  const auto second = offer_running();
  const auto third = offer_waiting();
  const auto fourth = offer_waiting();
  EXPECT_EQ(gate.finish(first, now).start, tickets{third});
  EXPECT_EQ(gate.finish(second, now).start, tickets{fourth});
}

TEST_F(admission_test, a_higher_priority_runs_first) {
  const auto first = offer_running();
  (void)offer_running();
  const auto low = offer_waiting(priority::background);
  const auto usual = offer_waiting(priority::normal);
  const auto high = offer_waiting(priority::urgent);
  EXPECT_EQ(gate.finish(first, now).start, tickets{high});
  EXPECT_EQ(gate.finish(high, now).start, tickets{usual});
  EXPECT_EQ(gate.finish(usual, now).start, tickets{low});
}

TEST_F(admission_test, a_request_that_cannot_finish_before_its_deadline_is_rejected_at_once) {
  const auto decision = offer(priority::urgent, 50ms, 50ms + 1ns);
  EXPECT_FALSE(decision.ticket);
  EXPECT_EQ(decision.todo.reject,
            (std::vector<admission::rejection>{{{}, errc::deadline_exceeded, 0ns}}));
  EXPECT_TRUE(offer(priority::urgent, 50ms, 50ms).ticket);
  EXPECT_FALSE(offer(priority::urgent, 0ms, 0ms).ticket);
}

TEST_F(admission_test,
       a_request_that_would_wait_too_long_for_its_deadline_is_rejected_as_overloaded) {
  (void)offer_running();
  (void)offer_running();
  // No request waits before it: it waits for 1 * 10 ms / 2 and then works for 10 ms.
  const auto decision = offer(priority::normal, 15ms - 1ns, 10ms);
  EXPECT_FALSE(decision.ticket);
  ASSERT_EQ(decision.todo.reject.size(), 1U);
  EXPECT_EQ(decision.todo.reject[0].reason, errc::overloaded);
  EXPECT_GE(decision.todo.reject[0].retry_after, 20ms);
  EXPECT_TRUE(offer(priority::normal, 15ms, 10ms).ticket);
}

TEST_F(admission_test, a_full_queue_rejects_the_newest_request_of_the_lowest_priority) {
  set_queue_limit(2);
  (void)offer_running();
  (void)offer_running();
  const auto older = offer_waiting(priority::background);
  const auto newer = offer_waiting(priority::background);
  EXPECT_FALSE(offer(priority::background).ticket) << "no better than those that wait";
  const auto decision = offer(priority::normal);
  EXPECT_TRUE(decision.ticket);
  ASSERT_EQ(decision.todo.reject.size(), 1U);
  EXPECT_EQ(decision.todo.reject[0].ticket, newer);
  EXPECT_EQ(decision.todo.reject[0].reason, errc::overloaded);
  EXPECT_EQ(offer(priority::urgent).todo.reject[0].ticket, older);
  EXPECT_FALSE(offer(priority::normal).ticket);
}

TEST_F(admission_test, a_request_that_would_wait_too_long_displaces_nobody_from_a_full_queue) {
  set_queue_limit(1);
  const auto first = offer_running();
  (void)offer_running();
  const auto waiting = offer_waiting(priority::background);
  const auto decision = offer(priority::urgent, 15ms - 1ns, 10ms);
  EXPECT_FALSE(decision.ticket);
  EXPECT_EQ(decision.todo.reject.size(), 1U);
  EXPECT_EQ(gate.finish(first, now).start, tickets{waiting});
}

TEST_F(admission_test, a_waiting_request_that_cannot_finish_before_its_deadline_does_not_start) {
  const auto first = offer_running();
  (void)offer_running();
  const auto third = offer_waiting(priority::normal, 50ms, 10ms);
  const auto fourth = offer_waiting(priority::normal, 80ms, 10ms);
  now += 40ms + 1ns;
  const auto result = gate.finish(first, now);
  EXPECT_EQ(result.start, tickets{fourth});
  EXPECT_EQ(result.reject,
            (std::vector<admission::rejection>{{third, errc::deadline_exceeded, 0ns}}));
}

TEST_F(admission_test, the_next_tick_rejects_a_waiting_request_that_cannot_finish_in_time) {
  (void)offer_running();
  (void)offer_running();
  (void)offer_waiting();
  const auto hopeless = offer_waiting(priority::background, 50ms, 10ms);
  now += 40ms;
  EXPECT_EQ(gate.tick(now), orders{});
  now += 1ns;
  EXPECT_EQ(gate.tick(now).reject,
            (std::vector<admission::rejection>{{hopeless, errc::deadline_exceeded, 0ns}}));
  EXPECT_EQ(gate.waiting(), 1U);
}

TEST_F(admission_test, a_withdrawn_request_leaves_the_queue) {
  const auto first = offer_running();
  (void)offer_running();
  const auto third = offer_waiting();
  EXPECT_EQ(gate.finish(third, now), orders{});
  EXPECT_EQ(gate.waiting(), 0U);
  EXPECT_EQ(gate.finish(first, now), orders{});
}

TEST_F(admission_test, finishing_a_ticket_twice_has_no_effect) {
  const auto first = offer_running();
  (void)offer_running();
  (void)offer_waiting();
  (void)offer_waiting();
  EXPECT_EQ(gate.finish(first, now).start.size(), 1U);
  EXPECT_EQ(gate.finish(first, now), orders{});
  EXPECT_EQ(gate.finish({}, now), orders{});
  EXPECT_EQ(gate.running(), 2U);
}

TEST_F(admission_test, a_forgotten_running_request_gives_up_its_slot) {
  (void)offer_running();
  (void)offer_running();
  now += 20s;
  EXPECT_EQ(gate.tick(now - 1ns), orders{});
  EXPECT_EQ(gate.running(), 2U);
  (void)gate.tick(now);
  EXPECT_EQ(gate.running(), 0U);
}

TEST_F(admission_test, a_clock_that_jumps_back_does_not_prolong_waits) {
  (void)offer_running();
  (void)offer_running();
  const auto third = offer_waiting(priority::normal, 80ms, 10ms);
  now -= 30min;
  EXPECT_EQ(gate.tick(now), orders{});
  now += 70ms + 1ns;
  EXPECT_EQ(gate.tick(now).reject.at(0).ticket, third);
}

TEST_F(admission_test, a_new_deadline_is_read_on_the_clock_that_has_jumped_back) {
  (void)gate.tick(now);
  now -= 30min;
  EXPECT_TRUE(offer(priority::normal, 10ms, 10ms).ticket);
  EXPECT_FALSE(offer(priority::normal, 9ms, 10ms).ticket);
}

TEST_F(admission_test, only_requests_of_the_same_or_a_higher_priority_lengthen_the_predicted_wait) {
  (void)offer_running();
  (void)offer_running();
  (void)offer_waiting(priority::background);
  (void)offer_waiting(priority::urgent);
  EXPECT_FALSE(offer(priority::normal, 20ms - 1ns, 10ms).ticket);
  EXPECT_TRUE(offer(priority::normal, 20ms, 10ms).ticket);
}

TEST_F(admission_test, the_wait_is_predicted_from_how_long_requests_ran_without_their_own_wait) {
  gate = admission({.limit = {.initial = 1, .min = 1, .max = 1, .window = 0s, .window_calls = 1}});
  const auto first = offer_running();
  const auto second = offer_waiting();
  (void)gate.finish(first, now += 15ms);
  (void)gate.finish(second, now += 30ms);
  (void)gate.finish(offer_running(), now + 1ms, false);
  now += 1ms;
  (void)offer_running();
  EXPECT_FALSE(offer(priority::normal, 31ms - 1ns, 1ms).ticket);
  EXPECT_TRUE(offer(priority::normal, 31ms, 1ms).ticket);
}

TEST_F(admission_test, a_finished_request_counts_among_those_in_flight) {
  gate = admission(
      {.limit = {.initial = 2, .min = 2, .smoothing = 1, .window = 0s, .window_calls = 1}});
  (void)gate.finish(offer_running(), now);
  EXPECT_EQ(gate.limit(), 6U) << "half of the limit was in use";
}

TEST_F(admission_test, a_waiting_request_starts_if_exactly_its_cost_is_left) {
  const auto running_ticket = offer_running();
  (void)offer_running();
  const auto waiting = offer_waiting(priority::normal, 50ms, 10ms);
  EXPECT_EQ(gate.finish(running_ticket, now + 40ms).start, tickets{waiting});
}

TEST_F(admission_test, a_new_request_takes_the_place_of_one_that_has_waited_too_long) {
  set_queue_limit(1);
  (void)offer_running();
  (void)offer_running();
  const auto stale = offer_waiting();
  now += 101ms;
  const auto decision = offer();
  EXPECT_TRUE(decision.ticket);
  EXPECT_EQ(decision.todo, (orders{{}, {{stale, errc::overloaded, 20ms}}}));
}

TEST_F(admission_test, the_slot_of_a_forgotten_request_goes_to_a_waiting_one) {
  const auto forgotten = offer_running();
  now += 20s;
  (void)offer_running();
  const auto waiting = offer_waiting();
  EXPECT_EQ(gate.tick(now).start, tickets{waiting});
  (void)gate.finish(forgotten, now);
  EXPECT_EQ(gate.running(), 2U);
}

TEST_F(admission_test, a_minimum_limit_above_the_maximum_has_room_for_all_its_requests) {
  gate = admission({.limit = {.min = 3, .max = 1}, .waiting = 1});
  for (int i = 0; i < 3; ++i) (void)offer_running();
  (void)offer_waiting();
  EXPECT_FALSE(offer().ticket);
}

}  // namespace
}  // namespace troupe::resilience
