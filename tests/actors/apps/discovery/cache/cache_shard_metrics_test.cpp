#include "tests/actors/apps/discovery/cache/cache_shard_fixture.hpp"

namespace troupe::test {
namespace {

/// A clock that a test can set back.
struct shifted_clock final : simulated_clock {
  [[nodiscard]] time_point at(time_point system_time) const override { return system_time + shift; }
  [[nodiscard]] duration common_delay(duration delay) const override { return delay; }

  duration shift{0};
};

TEST_F(cache_shard_test, an_idle_shard_publishes_its_metrics_every_100_ms_with_one_timer) {
  advance(1h);
  const auto shard = start();
  for (double misses = 0; misses < 3; ++misses) {
    look_up(shard, {1, 1});
    advance(100ms - 1ns);
    EXPECT_EQ(all_values(*registry_).at("troupe_cache_lookups_total{outcome=miss}"), misses);
    advance(1ns);
    EXPECT_EQ(all_values(*registry_).at("troupe_cache_lookups_total{outcome=miss}"), misses + 1);
    EXPECT_EQ(scheduler().clock().schedule().size(), 1U);
  }
}

TEST_F(cache_shard_test, a_timeout_between_two_publications_does_not_publish) {
  const auto shard = start();
  want(shard, {1, 1}, 10ms, 10ms);
  advance(99ms);
  EXPECT_EQ(nonzero_values(*registry_, ""), metric_values{});
}

TEST_F(cache_shard_test, metrics_are_still_published_after_the_clock_was_set_back) {
  advance(2h);
  const auto clock = std::make_shared<shifted_clock>();
  settings_.time.clock = clock;
  const auto shard = start();
  look_up(shard, {1, 1});
  clock->shift = -1h;
  EXPECT_EQ(published(), (metric_values{{"lookups_total{outcome=miss}", 1}}));
}

TEST_F(cache_shard_test, the_gauges_show_the_entries_their_weight_and_the_followers) {
  const auto shard = start();
  const auto negative = unanswerable({2, 2});
  send_now(shard, kept({1, 1}));
  send_now(shard, negative);
  for (int lookups = 0; lookups < 4; ++lookups) want(shard, {3, 3}, 1s, 1s);
  const auto bytes = cache::weight_of(*result_) + cache::weight_of(negative.error);
  EXPECT_EQ(published(), (metric_values{{"bytes", static_cast<double>(bytes)},
                                        {"entries", 2},
                                        {"flights_total{event=followed}", 3},
                                        {"lookups_total{outcome=miss}", 4},
                                        {"waiting", 3}}));
}

TEST_F(cache_shard_test,
       a_dying_shard_publishes_its_last_counts_and_the_next_does_not_repeat_them) {
  const auto shard = start();
  want(shard, {1, 1}, 1s, 1s);
  want(shard, {1, 1}, 1s, 1s);
  advance(100ms);
  look_up(shard, {2, 2});
  caf::anon_send_exit(shard, caf::exit_reason::kill);
  const metric_values expected{{"flights_total{event=followed}", 1},
                               {"lookups_total{outcome=miss}", 3}};
  EXPECT_EQ(published(), expected);
  start();
  EXPECT_EQ(published(), expected);
}

TEST(cache_metrics, each_total_is_published_under_its_own_series_and_only_once) {
  prometheus::Registry registry;
  cache::cache_metrics metrics(registry);
  metrics.followed();
  for (int times = 0; times < 2; ++times) metrics.took_over();
  for (int times = 0; times < 3; ++times) metrics.revalidated();
  const cache::result_cache::totals totals{.hits = 11,
                                           .stale_hits = 12,
                                           .negative_hits = 13,
                                           .misses = 14,
                                           .evictions = 15,
                                           .expirations = 16,
                                           .invalidations = 17,
                                           .rejected = 18,
                                           .entries = 19,
                                           .bytes = 20};
  for (int updates = 0; updates < 2; ++updates) {
    metrics.update(totals, 21);
    EXPECT_EQ(all_values(registry),
              (metric_values{{"troupe_cache_flights_total{event=followed}", 1},
                             {"troupe_cache_flights_total{event=took_over}", 2},
                             {"troupe_cache_flights_total{event=revalidated}", 3},
                             {"troupe_cache_lookups_total{outcome=hit}", 11},
                             {"troupe_cache_lookups_total{outcome=stale}", 12},
                             {"troupe_cache_lookups_total{outcome=negative}", 13},
                             {"troupe_cache_lookups_total{outcome=miss}", 14},
                             {"troupe_cache_removals_total{reason=space}", 15},
                             {"troupe_cache_removals_total{reason=age}", 16},
                             {"troupe_cache_removals_total{reason=invalidated}", 17},
                             {"troupe_cache_removals_total{reason=refused}", 18},
                             {"troupe_cache_misread_total{reason=foreign_format}", 0},
                             {"troupe_cache_misread_total{reason=damaged}", 0},
                             {"troupe_cache_misread_total{reason=another_key}", 0},
                             {"troupe_cache_misread_total{reason=another_model}", 0},
                             {"troupe_cache_entries", 19},
                             {"troupe_cache_bytes", 20},
                             {"troupe_cache_waiting", 21}}));
  }
}

TEST(cache_metrics, the_gauges_are_the_sum_of_all_shards) {
  prometheus::Registry registry;
  cache::cache_metrics first(registry);
  cache::cache_metrics second(registry);
  first.update({.entries = 5, .bytes = 500}, 4);
  second.update({.entries = 2, .bytes = 30}, 2);
  first.update({.entries = 1, .bytes = 100}, 3);
  EXPECT_EQ(nonzero_values(registry, "troupe_cache_"),
            (metric_values{{"entries", 3}, {"bytes", 130}, {"waiting", 5}}));
}

}  // namespace
}  // namespace troupe::test
