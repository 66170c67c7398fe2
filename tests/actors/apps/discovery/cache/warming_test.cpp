#include "actors/apps/discovery/cache/warming.hpp"

#include <gtest/gtest.h>

namespace troupe::cache {
namespace {

using namespace std::chrono_literals;

constexpr time_point start{1h};

cached_entry entry(std::uint64_t high, duration age = 0s, std::uint64_t model = 7) {
  return {.key = {high, 0},
          .result = std::make_shared<const discovery_result>(),
          .model_version = model,
          .age = age,
          .bytes = 100};
}

warm_batch batch(std::vector<cached_entry> entries, bool last = false, std::uint64_t bytes = 0) {
  warm_batch out;
  out.entries = std::move(entries);
  out.last = last;
  out.bytes = bytes;
  return out;
}

warming begun() {
  warming out({.model_version = 7, .time_to_live = 1min, .max_bytes = 1000, .max_time = 2s});
  out.begin(start);
  return out;
}

TEST(warming, every_entry_goes_to_the_shard_of_its_key) {
  auto warmer = begun();
  const auto sorted = warmer.sort(batch({entry(0), entry(1), entry(5), entry(2)}), 3);
  ASSERT_EQ(sorted.size(), 3U);
  EXPECT_EQ(sorted[0].size(), 1U);
  EXPECT_EQ(sorted[1].size(), 1U);
  ASSERT_EQ(sorted[2].size(), 2U);
  EXPECT_EQ(sorted[2][0].key.high, 5U);
}

TEST(warming, an_entry_of_another_model_is_rejected_and_counted) {
  auto warmer = begun();
  const auto sorted = warmer.sort(batch({entry(0, 0s, 8), entry(0)}), 1);
  EXPECT_EQ(sorted[0].size(), 1U);
  EXPECT_EQ(warmer.counts().of(warm_outcome::another_model), 1U);
}

TEST(warming, an_entry_is_accepted_until_its_time_to_live_is_over) {
  auto warmer = begun();
  EXPECT_EQ(warmer.sort(batch({entry(0, 1min - 1ns), entry(0, 1min)}), 1)[0].size(), 1U);
  EXPECT_EQ(warmer.counts().of(warm_outcome::expired), 1U);
}

TEST(warming, ends_with_the_last_batch_or_enough_bytes_or_when_the_time_is_over) {
  auto read = begun();
  static_cast<void>(read.sort(batch({}, true), 1));
  EXPECT_TRUE(read.is_over(start));
  auto full = begun();
  static_cast<void>(full.sort(batch({}, false, 999), 1));
  EXPECT_FALSE(full.is_over(start));
  static_cast<void>(full.sort(batch({}, false, 1), 1));
  EXPECT_TRUE(full.is_over(start));
  const auto slow = begun();
  EXPECT_FALSE(slow.is_over(start + 2s - 1ns));
  EXPECT_TRUE(slow.is_over(start + 2s));
}

TEST(warming, adds_up_all_counts_and_keeps_the_first_error) {
  auto warmer = begun();
  auto first = batch({});
  first.rejected.add(warm_outcome::damaged, 2);
  first.first_error = {errc::bad_input, "first"};
  auto second = batch({});
  second.first_error = {errc::bad_input, "second"};
  static_cast<void>(warmer.sort(first, 1));
  static_cast<void>(warmer.sort(second, 1));
  warm_counts kept;
  kept.add(warm_outcome::kept, 3);
  warmer.count(kept);
  EXPECT_EQ(warmer.counts().of(warm_outcome::damaged), 2U);
  EXPECT_EQ(warmer.counts().of(warm_outcome::kept), 3U);
  EXPECT_EQ(warmer.problem().text, "first");
}

}  // namespace
}  // namespace troupe::cache
