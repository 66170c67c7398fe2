#include <troupe/resilience/slot_table.hpp>

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "tests/actors/resilience/seeded_rng.hpp"

namespace troupe::resilience {
namespace {

using table = slot_table<int>;

TEST(slot_table, finds_a_value_until_it_is_erased) {
  table slots(2);
  const auto first = slots.insert(7);
  ASSERT_TRUE(first);
  ASSERT_NE(slots.find(first), nullptr);
  EXPECT_EQ(*slots.find(first), 7);
  EXPECT_TRUE(slots.erase(first));
  EXPECT_EQ(slots.find(first), nullptr);
  EXPECT_FALSE(slots.erase(first));
}

TEST(slot_table, holds_exactly_its_capacity) {
  table slots(2);
  EXPECT_TRUE(slots.insert(1));
  EXPECT_TRUE(slots.insert(2));
  EXPECT_TRUE(slots.full());
  EXPECT_FALSE(slots.insert(3));
  EXPECT_EQ(slots.size(), 2U);
}

TEST(slot_table, an_old_key_does_not_find_the_new_value_in_its_slot) {
  table slots(1);
  const auto old = slots.insert(1);
  slots.erase(old);
  const auto young = slots.insert(2);
  EXPECT_NE(old, young);
  EXPECT_EQ(slots.find(old), nullptr);
  EXPECT_FALSE(slots.erase(old));
  EXPECT_EQ(*slots.find(young), 2);
}

TEST(slot_table, empty_and_invalid_keys_find_nothing) {
  table slots(1);
  EXPECT_EQ(slots.find({}), nullptr);
  EXPECT_EQ(slots.find({1}), nullptr);
  slots.insert(1);
  EXPECT_EQ(slots.find({2}), nullptr);
  EXPECT_EQ(slots.find({std::uint64_t{1} << 32U}), nullptr);
  EXPECT_EQ(slots.find({~std::uint64_t{0}}), nullptr);
}

TEST(slot_table, clear_empties_it_and_invalidates_old_keys) {
  table slots(2);
  const auto first = slots.insert(1);
  slots.insert(2);
  slots.clear();
  EXPECT_EQ(slots.size(), 0U);
  EXPECT_EQ(slots.find(first), nullptr);
  EXPECT_TRUE(slots.insert(3));
}

TEST(slot_table, behaves_like_a_map) {
  const unsigned seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  test::seeded_rng rng(seed);
  table slots(20);
  std::map<table::key, int> model;
  std::vector<table::key> all;
  for (int step = 0; step < 20'000; ++step) {
    if (all.empty() || rng.one_in(2)) {
      const auto key = slots.insert(step);
      ASSERT_EQ(static_cast<bool>(key), model.size() < 20);
      if (!key) continue;
      ASSERT_TRUE(model.emplace(key, step).second) << "a key was used twice";
      all.push_back(key);
    } else {
      const auto key = all[rng.below(all.size())];
      ASSERT_EQ(slots.erase(key), model.erase(key) == 1);
    }
    std::map<table::key, int> seen;
    slots.for_each([&seen](auto key, int value) { seen.emplace(key, value); });
    ASSERT_EQ(seen, model);
    ASSERT_EQ(slots.size(), model.size());
  }
}

}  // namespace
}  // namespace troupe::resilience
