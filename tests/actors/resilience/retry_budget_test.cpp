#include <troupe/resilience/retry_budget.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <string>

#include "tests/actors/resilience/seeded_rng.hpp"

namespace troupe::resilience {
namespace {

using namespace std::chrono_literals;
using extra = retry_budget::extra;

constexpr time_point start = time_point{} + 1h;
constexpr retry_budget::options no_reserve{.reserve = 0};

void first_attempts(retry_budget& budget, int count, time_point now) {
  for (int i = 0; i < count; ++i) budget.first_attempt(now);
}

int take_all(retry_budget& budget, extra kind, time_point now) {
  int count = 0;
  while (budget.try_take(kind, now)) ++count;
  return count;
}

TEST(retry_budget, ten_first_attempts_allow_one_retry_and_nine_allow_none) {
  retry_budget budget(no_reserve);
  first_attempts(budget, 9, start);
  EXPECT_FALSE(budget.try_take(extra::retry, start));
  budget.first_attempt(start);
  EXPECT_TRUE(budget.try_take(extra::retry, start));
  EXPECT_FALSE(budget.try_take(extra::retry, start));
}

TEST(retry_budget, a_ratio_without_a_finite_binary_representation_is_exact) {
  retry_budget budget({.ratio = 0.29, .hedge_ratio = 0, .reserve = 0});
  first_attempts(budget, 100, start);
  EXPECT_EQ(take_all(budget, extra::retry, start), 29);
}

TEST(retry_budget, retries_do_not_increase_the_budget) {
  retry_budget budget(no_reserve);
  first_attempts(budget, 1'000, start);
  EXPECT_EQ(take_all(budget, extra::retry, start), 100);
  EXPECT_EQ(take_all(budget, extra::retry, start), 0);
}

TEST(retry_budget, first_attempts_count_for_ten_seconds) {
  for (const auto& [age, worth] : {std::pair{10s - 1ns, 10}, std::pair{duration{10s}, 0}}) {
    retry_budget budget(no_reserve);
    first_attempts(budget, 100, start);
    EXPECT_EQ(take_all(budget, extra::retry, start + age), worth);
  }
}

TEST(retry_budget, extra_attempts_count_for_ten_seconds) {
  retry_budget budget(no_reserve);
  first_attempts(budget, 100, start);
  EXPECT_EQ(take_all(budget, extra::retry, start + 9s), 10);
  first_attempts(budget, 100, start + 10s);
  EXPECT_EQ(take_all(budget, extra::retry, start + 10s), 0) << "100 first attempts, 10 taken";
  first_attempts(budget, 100, start + 19s);
  EXPECT_EQ(take_all(budget, extra::retry, start + 19s), 20);
}

TEST(retry_budget, retries_and_hedges_share_the_budget_and_hedges_get_at_most_half) {
  retry_budget budget(no_reserve);
  first_attempts(budget, 200, start);
  EXPECT_EQ(take_all(budget, extra::hedge, start), 10);
  EXPECT_EQ(take_all(budget, extra::retry, start), 10);
  EXPECT_FALSE(budget.try_take(extra::hedge, start));
  EXPECT_EQ(budget.read(start), (retry_budget::attempt_counts{200, 10, 10}));
  first_attempts(budget, 200, start);
  EXPECT_EQ(take_all(budget, extra::retry, start), 20);
  EXPECT_FALSE(budget.try_take(extra::hedge, start)) << "retries have used it up";
}

TEST(retry_budget, the_reserve_allows_its_number_of_retries_in_ten_seconds) {
  retry_budget budget({.reserve = 3});
  for (int second = 0; second < 30; second += 10) {
    EXPECT_EQ(take_all(budget, extra::retry, start + second * 1s), 3);
    EXPECT_EQ(take_all(budget, extra::retry, start + second * 1s + 9'999ms), 0);
  }
}

TEST(retry_budget, the_reserve_is_not_for_hedges) {
  retry_budget budget({.reserve = 3});
  EXPECT_FALSE(budget.try_take(extra::hedge, start));
}

TEST(retry_budget, the_reserve_is_not_added_to_a_larger_budget) {
  retry_budget budget({.reserve = 3});
  for (int second = 0; second < 10; ++second) {
    first_attempts(budget, 100, start + second * 1s);
    EXPECT_EQ(take_all(budget, extra::retry, start + second * 1s), 10);
  }
}

TEST(retry_budget, a_clock_that_jumps_back_neither_locks_nor_empties_it) {
  retry_budget budget(no_reserve);
  first_attempts(budget, 100, start);
  EXPECT_EQ(take_all(budget, extra::retry, start - 30min), 10);
  first_attempts(budget, 100, start - 30min + 10s);
  EXPECT_EQ(take_all(budget, extra::retry, start - 30min + 10s), 10) << "ten seconds have passed";
}

TEST(retry_budget, decides_like_a_reference_model_that_keeps_all_attempts) {
  const unsigned seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  test::seeded_rng rng(seed);
  for (int round = 0; round < 50; ++round) {
    const auto reserve = rng.below(30);
    retry_budget budget(
        {.ratio = 0.2, .hedge_ratio = 0.1, .reserve = static_cast<std::uint32_t>(reserve)});
    std::deque<std::int64_t> firsts;  // seconds
    std::deque<std::int64_t> retries;
    std::deque<std::int64_t> hedges;
    auto now = start;
    for (int step = 0; step < 2'000; ++step) {
      now += rng.up_to(rng.one_in(100) ? duration{15s} : duration{100ms});
      const auto second = std::chrono::duration_cast<std::chrono::seconds>(now - start).count();
      for (auto* list : {&firsts, &retries, &hedges}) {
        while (!list->empty() && list->front() <= second - 10) list->pop_front();
      }
      if (rng.one_in(2)) {
        budget.first_attempt(now);
        firsts.push_back(second);
        continue;
      }
      const auto used = retries.size() + hedges.size();
      const bool shared = (used + 1) * 10 <= firsts.size() * 2;
      if (rng.one_in(3)) {
        const bool allowed = shared && (hedges.size() + 1) * 10 <= firsts.size();
        ASSERT_EQ(budget.try_take(extra::hedge, now), allowed) << "step " << step;
        if (allowed) hedges.push_back(second);
        continue;
      }
      const bool allowed = shared || used < reserve;
      ASSERT_EQ(budget.try_take(extra::retry, now), allowed) << "step " << step;
      if (allowed) retries.push_back(second);
    }
  }
}

}  // namespace
}  // namespace troupe::resilience
