#pragma once

#include <troupe/resilience/admission.hpp>

#include <gtest/gtest.h>

#include <deque>
#include <vector>

namespace troupe::resilience {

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

}  // namespace troupe::resilience
