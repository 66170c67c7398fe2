#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <tuple>
#include <vector>

#include "actors/apps/discovery/cache/result_cache.hpp"
#include "tests/actors/apps/discovery/cache/random_operations.hpp"

namespace troupe::cache {
namespace {

class result_cache_model : public random_operations {
 protected:
  static constexpr result_cache::options limits{.capacity_bytes = 12,
                                                .time_to_live = 16ns,
                                                .jitter = 0.5,
                                                .stale_for = 8ns,
                                                .negative_time = 5ns};

  struct entry {
    content_hash key;
    result_cache::cached_value value;
    time_point computed;
    time_point expires;

    [[nodiscard]] time_point dropped() const { return expires + (value.result ? 8ns : 0ns); }
  };

  // The random number is `quarters` / 4, which gives a time to live from 8 ns to 24 ns.
  entry random_entry(bool has_result, std::uint64_t quarters) {
    entry out;
    out.key = {below(6), 0};
    out.value = {.result = has_result ? std::make_shared<const discovery_result>() : nullptr,
                 .error = has_result ? error{} : error{errc::bad_input, "no"},
                 .bytes = below(8) == 0 ? 12 + below(2) : 1 + below(4),
                 .model_version = below(3),
                 .begun = now_ - time_below(8),
                 .age = below(2) == 0 ? 0ns : time_below(20)};
    out.computed = now_ - out.value.age;
    out.expires = out.computed + (has_result ? 8ns + 4ns * static_cast<int>(quarters) : 5ns);
    return out;
  }
  auto position_of(const content_hash& key) {
    return std::ranges::find(entries_, key, &entry::key);
  }
  void remove(const content_hash& key) {
    std::erase_if(entries_, [&](const entry& held) { return held.key == key; });
  }
  [[nodiscard]] std::uint64_t bytes() const {
    std::uint64_t sum = 0;
    for (const auto& held : entries_) sum += held.value.bytes;
    return sum;
  }
  bool is_invalidated(const entry& candidate) {
    return candidate.value.begun <= invalidated_at_[candidate.value.model_version];
  }
  void expect_hit(const std::optional<result_cache::hit>& hit, const entry& expected, bool stale) {
    ASSERT_TRUE(hit);
    EXPECT_EQ(hit->result, expected.value.result);
    EXPECT_EQ(hit->error, expected.value.error);
    EXPECT_EQ(hit->age, std::max(now_ - expected.computed, 0ns));
    EXPECT_EQ(hit->stale, stale);
  }

  void insert() {
    const auto quarters = below(5);
    const auto added = random_entry(below(4) != 0, quarters);
    EXPECT_EQ(cache_.insert(added.key, added.value, now_, static_cast<double>(quarters) / 4),
              !is_invalidated(added));
    if (!is_invalidated(added)) remove(added.key);
    if (is_invalidated(added) || added.value.bytes > limits.capacity_bytes) {
      ++totals_.rejected;
      return;
    }
    entries_.insert(entries_.begin(), added);
    for (; bytes() > limits.capacity_bytes; ++totals_.evictions) entries_.pop_back();
  }

  warm_outcome warm_model(const entry& added) {
    if (added.expires <= now_) return warm_outcome::expired;
    if (is_invalidated(added)) return warm_outcome::invalidated;
    const auto old = position_of(added.key);
    if (old != entries_.end() && now_ < old->expires) return warm_outcome::held;
    const auto before = entries_;
    remove(added.key);
    entries_.push_back(added);
    if (bytes() <= limits.capacity_bytes) return warm_outcome::kept;
    entries_ = before;
    return warm_outcome::no_room;
  }
  void warm() {
    const auto quarters = below(5);
    const auto added = random_entry(true, quarters);
    EXPECT_EQ(cache_.warm(added.key, added.value, now_, static_cast<double>(quarters) / 4),
              warm_model(added));
  }

  void find() {
    const content_hash key{below(6), 0};
    const auto max_staleness = time_below(10);
    const auto hit = cache_.find(key, now_, max_staleness);
    if (const auto old = position_of(key); old != entries_.end() && now_ >= old->dropped()) {
      entries_.erase(old);
      ++totals_.expirations;
    }
    const auto found = position_of(key);
    if (found == entries_.end() || now_ >= found->expires + max_staleness) {
      ++totals_.misses;
      EXPECT_FALSE(hit);
      return;
    }
    const bool stale = now_ >= found->expires;
    expect_hit(hit, *found, stale);
    ++(!found->value.result ? totals_.negative_hits : stale ? totals_.stale_hits : totals_.hits);
    std::rotate(entries_.begin(), found, found + 1);
  }

  void find_stale() {
    const content_hash key{below(6), 0};
    const auto max_staleness = time_below(12);
    const auto hit = cache_.find_stale(key, now_, max_staleness);
    const auto found = position_of(key);
    if (found != entries_.end() && found->value.result &&
        now_ < std::min(found->dropped(), found->expires + max_staleness)) {
      return expect_hit(hit, *found, true);
    }
    EXPECT_FALSE(hit);
  }

  void invalidate() {
    const auto version = below(4) == 0 ? std::nullopt : std::optional{below(3)};
    cache_.invalidate(version, now_);
    for (std::uint64_t affected = 0; affected < 3; ++affected) {
      if (version.value_or(affected) != affected) continue;
      invalidated_at_[affected] = now_;
      totals_.invalidations += std::erase_if(
          entries_, [&](const entry& held) { return held.value.model_version == affected; });
    }
  }

  void compare_sample() {
    const auto first = below(4);
    const auto count = below(7);
    using row = std::tuple<std::uint64_t, std::uint64_t, discovery_result_ptr, std::uint64_t,
                           duration, std::uint64_t>;
    std::vector<row> expected;
    for (auto rank = first; rank < first + count && rank < entries_.size(); ++rank) {
      const auto& [key, value, computed, expires] = entries_[rank];
      if (!value.result || now_ >= expires) continue;
      expected.emplace_back(rank, key.high, value.result, value.model_version,
                            std::max(now_ - computed, 0ns), value.bytes);
    }
    std::vector<row> actual;
    for (const auto& [rank, sampled] : cache_.sample(first, count, now_)) {
      actual.emplace_back(rank, sampled.key.high, sampled.result, sampled.model_version,
                          sampled.age, sampled.bytes);
    }
    EXPECT_EQ(actual, expected);
  }

  result_cache cache_{limits};
  std::vector<entry> entries_;  // the most recently used first
  std::map<std::uint64_t, time_point> invalidated_at_;
  result_cache::totals totals_;
};

TEST_P(result_cache_model, the_cache_agrees_with_a_list_in_the_order_of_use) {
  for (int step = 0; step < 4000 && !HasFailure(); ++step) {
    now_ += time_below(3);
    const auto operation = below(25);
    if (operation < 7) {
      insert();
    } else if (operation < 11) {
      warm();
    } else if (operation < 20) {
      find();
    } else if (operation < 24) {
      find_stale();
    } else {
      invalidate();
    }
    compare_sample();
    totals_.entries = entries_.size();
    totals_.bytes = bytes();
    EXPECT_EQ(cache_.count(), totals_) << "step " << step;
  }
}

INSTANTIATE_TEST_SUITE_P(seeds, result_cache_model, ::testing::Values(1U, 2U, 3U));

result_cache::cached_value value_of(std::uint64_t model_version, time_point begun) {
  return make_cached_value(std::make_shared<const discovery_result>(), model_version, begun);
}

TEST(result_cache, an_invalidation_also_removes_stale_entries) {
  for (const auto version : {std::optional<std::uint64_t>{7}, std::optional<std::uint64_t>{}}) {
    result_cache cache({.time_to_live = 1min, .stale_for = 1min});
    cache.insert({1, 1}, value_of(7, {}), {});
    const time_point now{90s};
    ASSERT_TRUE(cache.find_stale({1, 1}, now, 1h));
    cache.invalidate(version, now);
    EXPECT_FALSE(cache.find_stale({1, 1}, now, 1h));
  }
}

TEST(result_cache, the_invalidations_of_the_64_highest_model_versions_are_remembered) {
  result_cache cache(result_cache::options{});
  const time_point now{1s};
  for (std::uint64_t version = 1; version <= 64; ++version) cache.invalidate(version, now);
  cache.invalidate(64, now);
  EXPECT_FALSE(cache.insert({1, 1}, value_of(1, now), now));
  cache.invalidate(65, now);
  for (std::uint64_t version = 1; version <= 65; ++version) {
    EXPECT_EQ(cache.insert({1, 1}, value_of(version, now), now), version == 1) << version;
  }
}

TEST(result_cache, an_invalidation_of_all_versions_makes_room_to_remember_single_ones) {
  result_cache cache(result_cache::options{});
  for (std::uint64_t version = 10; version < 74; ++version) cache.invalidate(version, {});
  cache.invalidate(std::nullopt, time_point{1s});
  const time_point now{2s};
  cache.invalidate(1, now);
  cache.invalidate(2, now);
  EXPECT_FALSE(cache.insert({1, 1}, value_of(1, now), now));
}

TEST(result_cache, the_age_of_an_entry_is_0_after_the_clock_was_set_back) {
  result_cache cache(result_cache::options{});
  cache.insert({1, 1}, value_of(7, {}), time_point{2s});
  const time_point now{1s};
  EXPECT_EQ(cache.find({1, 1}, now).value().age, 0s);
  EXPECT_EQ(cache.find_stale({1, 1}, now, 1s).value().age, 0s);
  EXPECT_EQ(cache.sample(0, 1, now).at(0).second.age, 0s);
}

}  // namespace
}  // namespace troupe::cache
