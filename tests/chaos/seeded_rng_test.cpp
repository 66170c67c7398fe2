#include "chaos/engine/base/seeded_rng.hpp"

#include <gtest/gtest.h>

#include <array>

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

TEST(dice, the_same_seed_and_purpose_give_the_same_numbers) {
  seeded_rng rng(7, "load");
  seeded_rng same_rng(7, "load");
  seeded_rng other_purpose(7, "faults");
  seeded_rng other_seed(8, "load");
  const auto first = rng.next();
  EXPECT_EQ(first, same_rng.next());
  EXPECT_NE(first, other_purpose.next());
  EXPECT_NE(first, other_seed.next());
}

TEST(dice, numbers_below_a_limit_are_equally_likely) {
  seeded_rng rng(1, "test");
  std::array<int, 6> seen{};
  for (int i = 0; i < 60'000; ++i) ++seen.at(rng.below(6));
  for (const auto count : seen) EXPECT_NEAR(count, 10'000, 400);
}

TEST(dice, numbers_stay_within_their_limits) {
  seeded_rng rng(1, "test");
  EXPECT_EQ(rng.below(0), 0u);
  EXPECT_EQ(rng.below(1), 0u);
  EXPECT_FALSE(rng.chance(0));
  EXPECT_TRUE(rng.chance(1));
  EXPECT_EQ(rng.between(5ns, 5ns), 5ns);
  EXPECT_EQ(rng.between(5ns, 3ns), 5ns);
  for (int i = 0; i < 1000; ++i) {
    const auto random = rng.between(1ns, 3ns);
    EXPECT_GE(random, 1ns);
    EXPECT_LE(random, 3ns);
    EXPECT_GE(rng.exponential(1ms), 0ns);
  }
}

TEST(dice, exponential_durations_have_the_given_mean) {
  seeded_rng rng(1, "test");
  duration sum{0};
  for (int i = 0; i < 100'000; ++i) sum += rng.exponential(1ms);
  EXPECT_NEAR(static_cast<double>(sum.count()) / 100'000, 1e6, 2e4);
}

}  // namespace
}  // namespace troupe::chaos
