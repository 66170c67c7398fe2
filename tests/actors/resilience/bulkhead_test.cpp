#include <troupe/resilience/bulkhead.hpp>

#include <gtest/gtest.h>

#include <list>
#include <map>
#include <string>

#include "tests/actors/resilience/seeded_rng.hpp"

namespace troupe::resilience {
namespace {

using namespace std::chrono_literals;
using verdict = bulkhead::verdict;
using orders = bulkhead::orders;

constexpr time_point start = time_point{} + 1h;
constexpr time_point soon = start + 1s;

TEST(bulkhead, exactly_the_configured_numbers_of_calls_run_and_wait) {
  bulkhead bulkhead({.concurrent = 2, .waiting = 1});
  EXPECT_EQ(bulkhead.enter(soon, start).outcome, verdict::inside);
  EXPECT_EQ(bulkhead.enter(soon, start).outcome, verdict::inside);
  EXPECT_EQ(bulkhead.enter(soon, start).outcome, verdict::waiting);
  const auto fourth = bulkhead.enter(soon, start);
  EXPECT_EQ(fourth.outcome, verdict::full);
  EXPECT_FALSE(fourth.granted);
}

TEST(bulkhead, the_call_that_waited_longest_enters_when_another_ends) {
  bulkhead bulkhead({.concurrent = 1, .waiting = 2});
  const auto inside = bulkhead.enter(soon, start).granted;
  const auto second = bulkhead.enter(soon, start).granted;
  const auto third = bulkhead.enter(soon, start).granted;
  EXPECT_EQ(bulkhead.leave(inside, start), (orders{{second}, {}}));
  EXPECT_EQ(bulkhead.leave(second, start), (orders{{third}, {}}));
  EXPECT_EQ(bulkhead.leave(third, start), orders{});
  EXPECT_EQ(bulkhead.inside(), 0U);
}

TEST(bulkhead, without_a_queue_the_next_call_is_rejected) {
  bulkhead bulkhead({.concurrent = 1, .waiting = 0});
  EXPECT_EQ(bulkhead.enter(soon, start).outcome, verdict::inside);
  EXPECT_EQ(bulkhead.enter(soon, start).outcome, verdict::full);
}

TEST(bulkhead, a_withdrawn_call_leaves_the_queue) {
  bulkhead bulkhead({.concurrent = 1, .waiting = 1});
  const auto inside = bulkhead.enter(soon, start).granted;
  const auto second = bulkhead.enter(soon, start).granted;
  EXPECT_EQ(bulkhead.leave(second, start), orders{});
  EXPECT_EQ(bulkhead.waiting(), 0U);
  EXPECT_EQ(bulkhead.leave(inside, start), orders{});
}

TEST(bulkhead, returning_a_permit_twice_has_no_effect) {
  bulkhead bulkhead({.concurrent = 1, .waiting = 2});
  const auto inside = bulkhead.enter(soon, start).granted;
  const auto second = bulkhead.enter(soon, start).granted;
  (void)bulkhead.enter(soon, start);
  EXPECT_EQ(bulkhead.leave(inside, start), (orders{{second}, {}}));
  EXPECT_EQ(bulkhead.leave(inside, start), orders{});
  EXPECT_EQ(bulkhead.leave({}, start), orders{});
  EXPECT_EQ(bulkhead.inside(), 1U);
}

TEST(bulkhead, a_waiting_call_is_rejected_exactly_at_its_deadline) {
  bulkhead bulkhead({.concurrent = 1, .waiting = 2});
  (void)bulkhead.enter(start + 5s, start);
  const auto second = bulkhead.enter(soon, start).granted;
  EXPECT_EQ(bulkhead.tick(soon - 1ns), orders{});
  EXPECT_EQ(bulkhead.tick(soon), (orders{{}, {second}}));
  EXPECT_EQ(bulkhead.waiting(), 0U);
}

TEST(bulkhead, a_call_whose_deadline_has_passed_does_not_enter) {
  bulkhead bulkhead({.concurrent = 1, .waiting = 2});
  const auto inside = bulkhead.enter(start + 5s, start).granted;
  const auto second = bulkhead.enter(soon, start).granted;
  const auto third = bulkhead.enter(start + 5s, start).granted;
  EXPECT_EQ(bulkhead.leave(inside, soon), (orders{{third}, {second}}));
  EXPECT_EQ(bulkhead.enter(soon, soon).outcome, verdict::expired);
}

TEST(bulkhead, a_lost_call_gives_up_its_slot_some_time_after_its_deadline) {
  bulkhead bulkhead({.concurrent = 1, .waiting = 2, .lost_after = 10s});
  const auto lost = bulkhead.enter(soon, start).granted;
  const auto second = bulkhead.enter(start + 1h, start).granted;
  EXPECT_EQ(bulkhead.tick(soon + 10s - 1ns), orders{});
  EXPECT_EQ(bulkhead.tick(soon + 10s), (orders{{second}, {}}));
  EXPECT_EQ(bulkhead.leave(lost, soon + 10s), orders{}) << "it was given up";
  EXPECT_EQ(bulkhead.inside(), 1U);
}

TEST(bulkhead, a_call_without_deadline_never_loses_its_slot) {
  bulkhead bulkhead({.concurrent = 1});
  EXPECT_EQ(bulkhead.enter(time_point::max(), start).outcome, verdict::inside);
  EXPECT_EQ(bulkhead.tick(start + 10'000h), orders{});
  EXPECT_EQ(bulkhead.inside(), 1U);
}

TEST(bulkhead, a_clock_that_jumps_back_does_not_move_deadlines_away) {
  bulkhead bulkhead({.concurrent = 1, .waiting = 2});
  (void)bulkhead.enter(start + 1h, start);
  const auto second = bulkhead.enter(soon, start).granted;
  EXPECT_EQ(bulkhead.tick(start - 30min), orders{});
  EXPECT_EQ(bulkhead.tick(soon - 30min), (orders{{}, {second}}));
}

TEST(bulkhead, a_limit_of_zero_calls_admits_one) {
  bulkhead bulkhead({.concurrent = 0, .waiting = 0});
  EXPECT_EQ(bulkhead.enter(soon, start).outcome, verdict::inside);
}

TEST(bulkhead, behaves_like_a_reference_model_that_keeps_all_calls) {
  const unsigned seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  test::seeded_rng rng(seed);
  using permit = bulkhead::permit;
  bulkhead bulkhead({.concurrent = 4, .waiting = 6, .lost_after = 1s});
  std::map<permit, time_point> inside;
  std::list<std::pair<permit, time_point>> queue;
  auto now = start;
  const auto admit_waiting = [&](orders& expected) {
    while (inside.size() < 4 && !queue.empty()) {
      const auto [next_permit, deadline] = queue.front();
      queue.pop_front();
      if (deadline <= now) {
        expected.reject.push_back(next_permit);
      } else {
        expected.enter.push_back(next_permit);
        inside.emplace(next_permit, deadline);
      }
    }
  };
  for (int step = 0; step < 50'000; ++step) {
    now += rng.up_to(20ms);
    const auto deadline = now + rng.up_to(300ms);
    if (rng.one_in(2)) {
      const auto decision = bulkhead.enter(deadline, now);
      if (deadline <= now) {
        ASSERT_EQ(decision.outcome, verdict::expired);
      } else if (inside.size() < 4) {
        ASSERT_EQ(decision.outcome, verdict::inside);
        inside.emplace(decision.granted, deadline);
      } else if (queue.size() < 6) {
        ASSERT_EQ(decision.outcome, verdict::waiting);
        queue.emplace_back(decision.granted, deadline);
      } else {
        ASSERT_EQ(decision.outcome, verdict::full);
      }
    } else if (!inside.empty() && !rng.one_in(4)) {
      auto chosen = inside.begin();
      std::advance(chosen, static_cast<std::ptrdiff_t>(rng.below(inside.size())));
      const auto chosen_permit = chosen->first;
      inside.erase(chosen);
      orders expected;
      admit_waiting(expected);
      ASSERT_EQ(bulkhead.leave(chosen_permit, now), expected) << "step " << step;
    } else {
      orders expected;
      std::erase_if(inside, [&](const auto& call) { return call.second + 1s <= now; });
      std::erase_if(queue, [&](const auto& call) {
        if (call.second <= now) expected.reject.push_back(call.first);
        return call.second <= now;
      });
      admit_waiting(expected);
      ASSERT_EQ(bulkhead.tick(now), expected) << "step " << step;
    }
    ASSERT_EQ(bulkhead.inside(), inside.size());
    ASSERT_EQ(bulkhead.waiting(), queue.size());
  }
}

}  // namespace
}  // namespace troupe::resilience
