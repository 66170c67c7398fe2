#include <troupe/resilience/overload_gate.hpp>

#include <gtest/gtest.h>

#include "tests/actors/resilience/seeded_rng.hpp"

namespace troupe::resilience {
namespace {

using namespace std::chrono_literals;

constexpr time_point start = time_point{} + 1h;

TEST(overload_gate, overload_begins_when_a_tenth_of_the_requests_is_rejected) {
  overload_gate gate({});
  gate.record(181, 19, start);
  EXPECT_FALSE(gate.overloaded(start)) << "9.5 %";
  gate.record(0, 2, start);
  EXPECT_TRUE(gate.overloaded(start)) << "21 of 202";
}

TEST(overload_gate, too_few_requests_are_no_overload) {
  overload_gate gate({});
  gate.record(0, 19, start);
  EXPECT_FALSE(gate.overloaded(start));
  gate.record(0, 1, start);
  EXPECT_TRUE(gate.overloaded(start));
}

TEST(overload_gate, rejections_older_than_two_seconds_do_not_count) {
  overload_gate gate({});
  gate.record(0, 100, start);
  gate.record(100, 0, start + 2s);
  EXPECT_FALSE(gate.overloaded(start + 2s));
}

TEST(overload_gate, overload_ends_after_five_seconds_without_rejections_even_without_requests) {
  overload_gate gate({});
  gate.record(0, 100, start);
  ASSERT_TRUE(gate.overloaded(start));
  EXPECT_TRUE(gate.overloaded(start + 5s - 1ns));
  EXPECT_FALSE(gate.overloaded(start + 5s));
}

TEST(overload_gate, overload_continues_while_more_than_one_percent_is_rejected) {
  overload_gate gate({});
  gate.record(0, 100, start);
  ASSERT_TRUE(gate.overloaded(start));
  for (int second = 1; second <= 60; ++second) gate.record(98, 2, start + second * 1s);
  EXPECT_TRUE(gate.overloaded(start + 60s));
  for (int second = 61; second <= 70; ++second) gate.record(99, 1, start + second * 1s);
  EXPECT_FALSE(gate.overloaded(start + 70s));
}

TEST(overload_gate, under_any_load_it_changes_at_most_twice_in_five_seconds) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    test::seeded_rng rng(seed);
    overload_gate gate({});
    bool before = false;
    std::vector<time_point> falls;
    auto now = start;
    for (int step = 0; step < 2000; ++step) {
      now += rng.up_to(200ms);
      gate.record(rng.below(50), rng.one_in(3) ? rng.below(50) : 0, now);
      const bool after = gate.overloaded(now);
      if (after && !before) {
        if (!falls.empty()) {
          ASSERT_GE(now - falls.back(), 5s);
        }
        falls.push_back(now);
      }
      before = after;
    }
  }
}

TEST(overload_gate, a_clock_that_jumps_back_does_not_prolong_overload) {
  overload_gate gate({});
  gate.record(0, 100, start);
  ASSERT_TRUE(gate.overloaded(start));
  EXPECT_TRUE(gate.overloaded(start - 300s));
  EXPECT_FALSE(gate.overloaded(start - 300s + 5s));
}

TEST(overload_gate, exactly_a_tenth_of_rejections_within_the_last_two_seconds_is_overload) {
  overload_gate gate({});
  gate.record(90, 20, start);
  gate.record(90, 0, start + 2s - 1ns);
  EXPECT_TRUE(gate.overloaded(start + 2s - 1ns));
}

TEST(overload_gate, overload_lasts_five_seconds_however_many_requests_are_served) {
  overload_gate gate({});
  gate.record(0, 20, start);
  ASSERT_TRUE(gate.overloaded(start));
  gate.record(1'000'000, 0, start + 1s);
  EXPECT_TRUE(gate.overloaded(start + 5s - 1ns));
  EXPECT_FALSE(gate.overloaded(start + 5s));
}

TEST(overload_gate, overload_ends_five_seconds_after_the_quarter_second_of_the_last_rejection) {
  overload_gate gate({});
  gate.record(0, 20, start);
  ASSERT_TRUE(gate.overloaded(start));
  gate.record(0, 1, start + 499ms);
  EXPECT_TRUE(gate.overloaded(start + 5'250ms - 1ns));
  EXPECT_FALSE(gate.overloaded(start + 5'250ms));
}

TEST(overload_gate, remembers_sixteen_seconds_and_nothing_before_them) {
  overload_gate gate({.fall_after = 16s});
  gate.record(1'000, 0, start);
  gate.record(0, 20, start + 16s - 1ns);
  EXPECT_FALSE(gate.overloaded(start + 16s - 1ns));
  gate.record(0, 0, start + 16s);
  EXPECT_TRUE(gate.overloaded(start + 16s));
}

}  // namespace
}  // namespace troupe::resilience
