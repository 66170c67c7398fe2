#include "tests/actors/resilience/admission_fixture.hpp"

namespace troupe::resilience {
namespace {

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

}  // namespace
}  // namespace troupe::resilience
