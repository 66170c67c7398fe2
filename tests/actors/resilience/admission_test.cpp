#include <troupe/resilience/admission.hpp>

#include <gtest/gtest.h>

#include <deque>
#include <vector>

namespace troupe::resilience {
namespace {

using namespace std::chrono_literals;
using priority = admission::priority;
using ticket_id = admission::ticket_id;
using orders = admission::orders;
using tickets = std::vector<ticket_id>;

constexpr time_point start = time_point{} + 1h;

class admission_test : public testing::Test {
 protected:
  /// Limits the gate to two running and `limit` waiting requests.
  void set_queue_limit(std::uint32_t limit) {
    gate = admission({.limit = {.initial = 2, .min = 2, .max = 2}, .waiting = limit});
  }
  admission::decision offer(priority rank = priority::normal, duration budget = 10s,
                            duration cost = 1ms) {
    return gate.offer(rank, now + budget, cost, now);
  }
  ticket_id offer_running() {
    const auto decision = offer();
    EXPECT_EQ(decision.todo.start, tickets{decision.ticket});
    return decision.ticket;
  }
  ticket_id offer_waiting(priority rank = priority::normal, duration budget = 10s,
                          duration cost = 1ms) {
    const auto decision = offer(rank, budget, cost);
    EXPECT_TRUE(decision.ticket);
    EXPECT_EQ(decision.todo, orders{});
    return decision.ticket;
  }
  /// Occupies both slots, ends nothing, and offers a request every 5 ms until just before overload.
  /// Returns the ticket of a running request.
  ticket_id pile_up() {
    const auto first = offer_running();
    (void)offer_running();
    for (int i = 0; i < 25; ++i) {
      (void)offer();
      now += 5ms;
      (void)gate.tick(now);
    }
    EXPECT_EQ(gate.waiting(), 20U) << "those who have waited for no longer than the interval";
    return first;
  }
  /// Causes overload. Afterwards four requests have waited for 5, 10, 15 and 20 ms.
  ticket_id overload() {
    const auto first = pile_up();
    (void)offer();
    now += 5ms;
    EXPECT_EQ(gate.tick(now).reject.size(), 17U) << "who has waited for longer than the target";
    return first;
  }

  time_point now = start;
  admission gate{{.limit = {.initial = 2, .min = 2, .max = 2}}};
};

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

TEST_F(admission_test, without_overload_a_request_may_wait_for_exactly_the_interval) {
  (void)offer_running();
  (void)offer_running();
  const auto third = offer_waiting();
  now += 100ms;
  EXPECT_EQ(gate.tick(now), orders{});
  now += 1ns;
  const auto result = gate.tick(now);
  ASSERT_EQ(result.reject.size(), 1U);
  EXPECT_EQ(result.reject[0].ticket, third);
  EXPECT_EQ(result.reject[0].reason, errc::overloaded);
}

TEST_F(admission_test, overload_begins_after_a_whole_interval_of_long_waits) {
  (void)pile_up();  // the wait exceeded the target at 25 ms, and now it is 125 ms
  EXPECT_EQ(gate.tick(now), orders{});
  EXPECT_EQ(gate.tick(now + 1ns).reject.size(), 17U);
}

TEST_F(admission_test, a_queue_from_a_pause_of_the_machine_is_processed_in_order) {
  std::deque<ticket_id> running_tickets{offer_running(), offer_running()};
  std::deque<ticket_id> queue;
  now += 100ms;
  for (int i = 0; i < 16; ++i) queue.push_back(offer_waiting());  // all at once
  // Then a request ends every 5 ms, and a new one arrives every 10 ms.
  for (int step = 1; !queue.empty(); ++step) {
    ASSERT_LT(step, 100);
    now += 5ms;
    EXPECT_EQ(gate.finish(running_tickets.front(), now).start, tickets{queue.front()}) << step;
    running_tickets.pop_front();
    running_tickets.push_back(queue.front());
    queue.pop_front();
    if (step % 2 == 0 && !queue.empty()) queue.push_back(offer_waiting());
  }
}

TEST_F(admission_test, short_waits_are_no_overload_however_long_the_queue_lasts) {
  auto running_ticket = offer_running();
  (void)offer_running();
  (void)offer_waiting();
  for (int step = 0; step < 50; ++step) {
    now += 10ms;
    (void)offer_waiting();
    running_ticket = gate.finish(running_ticket, now).start.at(0);
  }
  const auto older = offer_waiting();
  (void)offer_waiting();
  (void)gate.finish(running_ticket, now);
  now += 10ms;
  EXPECT_EQ(gate.tick(now), orders{});
  (void)older;
}

TEST_F(admission_test, in_overload_a_request_may_wait_for_exactly_the_target) {
  (void)overload();
  EXPECT_EQ(gate.tick(now), orders{});
  now += 1ns;
  EXPECT_EQ(gate.tick(now).reject.size(), 1U);
  now += 15ms;
  EXPECT_EQ(gate.tick(now).reject.size(), 3U);
}

TEST_F(admission_test, overload_ends_after_an_interval_without_rejections) {
  auto running_ticket = overload();
  now += 15ms + 1ns;
  EXPECT_EQ(gate.tick(now).reject.size(), 4U);
  for (int step = 1; step <= 10; ++step) {  // each request waits for 10 ms
    EXPECT_TRUE(gate.is_shedding(now)) << step;
    const auto older = offer_waiting();
    const auto newer = offer_waiting();
    now += 10ms;
    const bool over = step == 10;
    EXPECT_EQ(gate.finish(running_ticket, now).start, tickets{over ? older : newer}) << step;
    EXPECT_EQ(gate.finish(over ? older : newer, now).start, tickets{over ? newer : older});
    running_ticket = over ? newer : older;
  }
  EXPECT_FALSE(gate.is_shedding(now));
}

TEST_F(admission_test, a_rejection_caused_only_by_the_deadline_is_no_shedding) {
  EXPECT_FALSE(gate.is_shedding(now));
  EXPECT_FALSE(offer(priority::normal, 1ms, 2ms).ticket);
  EXPECT_FALSE(gate.is_shedding(now));
  (void)offer_running();
  (void)offer_running();
  EXPECT_FALSE(offer(priority::normal, 10ms, 10ms).ticket) << "because of the two";
  EXPECT_TRUE(gate.is_shedding(now + 100ms - 1ns));
  EXPECT_FALSE(gate.is_shedding(now + 100ms));
}

TEST_F(admission_test, in_overload_the_newest_request_runs_first) {
  const auto running_ticket = overload();
  const auto newer = offer_waiting();
  const auto high = offer_waiting(priority::urgent);
  EXPECT_EQ(gate.finish(running_ticket, now).start, tickets{high});
  EXPECT_EQ(gate.finish(high, now).start, tickets{newer});
  EXPECT_EQ(gate.finish(newer, now).start.size(), 1U) << "the older one";
}

TEST_F(admission_test, in_overload_a_request_that_would_wait_longer_than_the_target_is_rejected) {
  (void)overload();
  // Nothing has finished yet. The four requests before it are therefore assumed to take as long as
  // this one, two at a time.
  EXPECT_FALSE(offer(priority::normal, 10s, 9ms).ticket);
  EXPECT_TRUE(offer(priority::normal, 10s, 8ms).ticket);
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

TEST_F(admission_test, retry_after_grows_with_the_number_of_rejections_and_is_bounded) {
  set_queue_limit(0);
  (void)offer_running();
  (void)offer_running();
  const auto first = offer(priority::normal, 1h, 10ms).todo.reject.at(0).retry_after;
  EXPECT_EQ(first, 20ms);
  duration last{0};
  for (int i = 0; i < 100; ++i)
    last = offer(priority::normal, 1h, 10ms).todo.reject.at(0).retry_after;
  EXPECT_EQ(last, 510ms) << "102 * 10 ms / 2";
  for (int i = 0; i < 10'000; ++i)
    last = offer(priority::normal, 1h, 10ms).todo.reject.at(0).retry_after;
  EXPECT_EQ(last, 10s);
  now += 1s;
  EXPECT_EQ(offer(priority::normal, 1h, 10ms).todo.reject.at(0).retry_after, 20ms) << "long ago";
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

TEST_F(admission_test, overload_needs_a_wait_that_stays_above_the_target_and_near_its_peak) {
  // One request waits from 0 to 100 ms, and a second one arrives meanwhile.
  const auto overloaded = [this](duration first_tick, duration arrival, duration last_tick) {
    set_queue_limit(10);
    now = start;
    (void)offer_running();
    (void)offer_running();
    const auto first = offer_waiting();
    (void)gate.tick(start + first_tick);
    now = start + arrival;
    (void)offer_waiting();
    (void)gate.tick(start + 100ms);
    (void)gate.finish(first, start + 100ms);
    return !gate.tick(start + last_tick).reject.empty();
  };
  EXPECT_TRUE(overloaded(20ms + 1ns, 47ms, 122ms));
  EXPECT_FALSE(overloaded(20ms, 47ms, 122ms)) << "the first wait was not above the target";
  EXPECT_FALSE(overloaded(21ms, 47ms + 1ns, 122ms)) << "less than three quarters of 100 ms";
  EXPECT_TRUE(overloaded(21ms, 80ms - 1ns, 160ms));
  EXPECT_FALSE(overloaded(21ms, 80ms, 160ms)) << "the wait was down to the target in between";
}

TEST_F(admission_test, retry_after_counts_the_rejections_of_this_interval_or_of_the_one_before) {
  const auto retry_after = [this](duration pause) {
    set_queue_limit(0);
    (void)offer_running();
    (void)offer_running();
    for (int i = 0; i < 9; ++i) (void)offer();
    (void)offer(priority::normal, 0ms);  // its deadline has passed, so it does not count
    now += pause;
    return offer(priority::normal, 1h, 100ms).todo.reject.at(0).retry_after;
  };
  EXPECT_EQ(retry_after(100ms - 1ns), (1 + 10) * 50ms);
  EXPECT_EQ(retry_after(100ms), (1 + 9) * 50ms);
  EXPECT_EQ(retry_after(200ms - 1ns), (1 + 9) * 50ms);
  EXPECT_EQ(retry_after(200ms), (1 + 1) * 50ms);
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

TEST_F(admission_test, a_request_that_misses_its_deadline_in_the_queue_is_shedding) {
  const auto running_ticket = offer_running();
  (void)offer_running();
  const auto first = offer_waiting(priority::normal, 10ms, 0ms);
  const auto second = offer_waiting(priority::normal, 20ms, 0ms);
  EXPECT_EQ(gate.tick(now += 10ms), (orders{{}, {{first, errc::deadline_exceeded}}}));
  EXPECT_TRUE(gate.is_shedding(now));
  EXPECT_EQ(gate.finish(running_ticket, now += 10ms),
            (orders{{}, {{second, errc::deadline_exceeded}}}));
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
