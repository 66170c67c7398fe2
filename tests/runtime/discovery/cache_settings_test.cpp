// Each setting of the caches must reach the cache, the link to the store or the warmer.

#include <set>

#include "tests/runtime/discovery/virtual_module.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

const std::string shard = "cache/shard-1";
const std::string store_link = "cache/store";

// ---- the caches in front of the shards ----

class near_cache_settings : public virtual_module {
 protected:
  near_cache_settings() { settings.cache.time_to_live = 3s; }

  /// Repeats the first request, and returns the last cache that it reaches.
  std::string cache_of_repeat() {
    const auto routed = router.all<coordinator_job>().size();
    const auto lookups = cache.all<cache_lookup>().size();
    discover(1);
    if (cache.all<cache_lookup>().size() > lookups) return "shard";
    return router.all<coordinator_job>().size() > routed ? "router" : "process";
  }

  interceptor& router = intercept("gateway/router");
  interceptor& cache = intercept(shard);
};

TEST_F(near_cache_settings, the_process_cache_answers_for_time_to_live) {
  start();
  discover(1);
  advance(3s - 1ns);
  EXPECT_EQ(cache_of_repeat(), "process");
  advance(1ns);
  EXPECT_EQ(cache_of_repeat(), "shard");
}

TEST_F(near_cache_settings, behind_a_rate_limit_the_router_answers_even_after_its_restart) {
  settings.rate_limit.total = 1000;
  start();
  discover(1);
  kill("gateway/router");
  advance(3s - 1ns);
  EXPECT_EQ(cache_of_repeat(), "router");
  advance(1ns);
  EXPECT_EQ(cache_of_repeat(), "shard");
}

TEST_F(near_cache_settings, without_near_bytes_only_the_shards_answer) {
  settings.cache.near_bytes = 0;
  start();
  discover(1);
  EXPECT_EQ(cache_of_repeat(), "shard");
}

TEST_F(near_cache_settings, an_answer_larger_than_near_bytes_is_kept_only_by_the_shards) {
  settings.cache.near_bytes = 10;
  start();
  discover(1);
  EXPECT_EQ(cache_of_repeat(), "shard");
}

TEST_F(near_cache_settings, answers_are_not_kept_in_the_process_cache_while_it_is_bypassed) {
  settings.rate_limit.total = 1000;
  start();
  discover(1);
  module->reload({});
  EXPECT_EQ(cache_of_repeat(), "router");
}

// ---- the shards, the store and the warmer ----

class cache_settings : public virtual_module {
 protected:
  cache_settings() { settings.cache.jitter = 0; }

  void insert(std::uint64_t key, error reason = {}) {
    send(shard, cache_insert{.key = {key, 0},
                             .result = reason ? nullptr : std::make_shared<discovery_result>(),
                             .error = reason,
                             .begun = now()});
  }
  cache_response look_up(std::uint64_t key, duration max_staleness = 0s) {
    return ask<cache_response>(shard, cache_lookup{{key, 0}, max_staleness})->value.value();
  }
  test::reply_ptr<cache_response> look_up_and_wait(std::uint64_t key) {
    return ask<cache_response>(shard, cache_lookup{{key, 0}, 0s, now() + 1min, now() + 1min});
  }
  test::reply_ptr<store_value> read_store() { return ask<store_value>(store_link, store_get{}); }
  breaker_status store_breaker() { return module->breakers().back().status; }

  void expect_stale_entries_for(duration limit) {
    settings.cache.time_to_live = 2s;
    start();
    insert(1);
    advance(2s - 1ns);
    EXPECT_TRUE(look_up(1).known());
    advance(1ns);
    EXPECT_FALSE(look_up(1).known());
    advance(limit - 1ns);
    EXPECT_TRUE(look_up(1, 1h).stale);
    advance(1ns);
    EXPECT_FALSE(look_up(1, 1h).known());
  }

  void expect_a_stuck_connection_after(duration limit) {
    use_store();
    start();
    read_store();
    advance(limit - 1ns);
    EXPECT_EQ(store->drops, 0);
    advance(1ns);
    EXPECT_EQ(store->drops, 1);
    EXPECT_EQ(take_log(), (text_lines{"info shared_cache_up", "warn shared_cache_stuck calls=1"}));
  }

  [[nodiscard]] static cached_entry entry(std::uint64_t key, std::uint64_t bytes,
                                          duration age = 0s) {
    return {{key, 0}, std::make_shared<discovery_result>(), model_version, age, bytes};
  }
  void deliver(std::vector<cached_entry> entries, std::uint64_t bytes, bool last) {
    warm_reads.back()(
        {.entries = std::move(entries), .rejected = {}, .bytes = bytes, .last = last});
    settle();
  }
};

TEST_F(cache_settings, the_shards_divide_the_bytes_among_them) {
  settings.cache.bytes = 2000;
  settings.cache.shards = 2;
  start();
  const auto counts =
      ask<warm_counts>(shard, cache_warm{{entry(1, 600), entry(2, 400), entry(3, 1)}})->value;
  EXPECT_EQ(counts->of(warm_outcome::kept), 2U);
  EXPECT_EQ(counts->of(warm_outcome::no_room), 1U);
}

TEST_F(cache_settings, stale_entries_are_kept_for_stale_if_error_if_that_is_longer) {
  settings.cache.stale_while_revalidate = 1s;
  settings.cache.stale_if_error = 3s;
  expect_stale_entries_for(3s);
}

TEST_F(cache_settings, stale_entries_are_kept_for_stale_while_revalidate_if_that_is_longer) {
  settings.cache.stale_while_revalidate = 4s;
  settings.cache.stale_if_error = 3s;
  expect_stale_entries_for(4s);
}

TEST_F(cache_settings, an_error_is_remembered_for_negative_time_also_by_a_restarted_shard) {
  settings.cache.negative_time = 2s;
  start();
  insert(1, {errc::bad_input, "no"});
  kill(shard);
  advance(2s - 1ns);
  EXPECT_TRUE(look_up(1).known());
  advance(1ns);
  EXPECT_FALSE(look_up(1).known());
}

TEST_F(cache_settings, jitter_spreads_the_times_to_live) {
  settings.cache.time_to_live = 100s;
  settings.cache.jitter = 0.5;
  use_store();
  start();
  for (std::uint64_t key = 0; key < 50; ++key) insert(key);
  std::set<duration> times;
  for (const auto& command : store->commands) times.insert(std::get<store_put>(command).ttl);
  EXPECT_TRUE(*times.begin() >= 50s && *times.begin() < 75s);
  EXPECT_TRUE(*times.rbegin() > 125s && *times.rbegin() <= 150s);
}

TEST_F(cache_settings, in_tier_hybrid_a_shard_answers_from_memory_first) {
  settings.cache.tier = "hybrid";
  use_store();
  start();
  insert(1);
  EXPECT_FALSE(look_up_and_wait(1)->open());
}

TEST_F(cache_settings, in_tier_redis_a_shard_asks_the_store_first_and_waits_for_two_timeouts) {
  settings.cache.tier = "redis";
  settings.cache.redis_timeout = 30ms;
  use_store();
  auto& link = intercept(store_link);
  start();
  insert(1);
  link.holds = true;
  const auto lookup = look_up_and_wait(1);
  advance(60ms - 1ns);
  EXPECT_TRUE(lookup->open());
  advance(1ns);
  EXPECT_FALSE(lookup->open());
}

TEST_F(cache_settings, calls_to_the_store_are_bounded_by_redis_pipeline_and_redis_timeout) {
  settings.cache.redis_timeout = 30ms;
  settings.cache.redis_pipeline = 2;
  use_store();
  start();
  read_store();
  const auto second = read_store();
  EXPECT_EQ(read_store()->code(), errc::unavailable);
  advance(30ms - 1ns);
  EXPECT_TRUE(second->open());
  advance(1ns);
  EXPECT_EQ(second->code(), errc::deadline_exceeded);
}

TEST_F(cache_settings, a_connection_is_stuck_after_a_second) {
  settings.cache.redis_timeout = 100ms;
  expect_a_stuck_connection_after(1s);
}

TEST_F(cache_settings, a_connection_is_stuck_after_four_timeouts_if_these_take_longer) {
  settings.cache.redis_timeout = 400ms;
  expect_a_stuck_connection_after(1600ms);
}

TEST_F(cache_settings, the_breaker_of_the_store_opens_after_ten_failures_for_half_a_second) {
  use_store();
  start();
  for (std::uint64_t call = 1; call <= 10; ++call) {
    EXPECT_EQ(store_breaker().view.state, breaker_state::closed);
    read_store();
    store->reply({.call = call, .type = store_reply::kind::lost});
  }
  EXPECT_EQ(store_breaker().view.state, breaker_state::open);
  EXPECT_EQ(store_breaker().view.retry_at, now() + 500ms);
}

TEST_F(cache_settings, a_call_to_the_store_within_redis_timeout_is_not_slow) {
  settings.cache.redis_timeout = 2s;
  use_store();
  start();
  read_store();
  advance(2s - 1ns);
  store->reply({.call = 1, .type = store_reply::kind::value});
  EXPECT_EQ(store_breaker().calls, 1U);
  EXPECT_EQ(store_breaker().slow_rate, 0);
}

TEST_F(cache_settings, a_restarted_shard_and_a_restarted_link_find_each_other) {
  use_store();
  start();
  kill(store_link);
  insert(1);
  kill(shard);
  insert(2);
  EXPECT_EQ(store->commands.size(), 2U);
}

TEST_F(cache_settings, the_warmer_fills_each_shard_with_fresh_entries_of_this_model) {
  settings.cache.shards = 2;
  settings.cache.time_to_live = 7s;
  use_warm_source();
  auto& second_shard = intercept("cache/shard-2");
  start();
  auto foreign = entry(2, 10);
  ++foreign.model_version;
  deliver({entry(0, 10), entry(1, 10, 7s - 1ns), foreign, entry(3, 10, 7s), entry(4, 10)}, 0, true);
  EXPECT_EQ(take_log(), text_lines{"info cache_warmed from=peer kept=3 refused=2 problem="});
  EXPECT_EQ(second_shard.all<cache_warm>().at(0).entries.size(), 1U);
}

TEST_F(cache_settings, the_warmer_reads_no_more_bytes_than_the_cache_holds) {
  settings.cache.bytes = 1000;
  use_warm_source();
  start();
  deliver({entry(1, 10)}, 999, false);
  EXPECT_EQ(warm_reads.size(), 2U);
  deliver({}, 1, false);
  EXPECT_EQ(warm_reads.size(), 2U);
}

TEST_F(cache_settings, the_warmer_gives_up_after_warm_time) {
  settings.cache.warm_time = 3s;
  use_warm_source();
  start();
  advance(3s - 1ns);
  EXPECT_EQ(take_log(), text_lines{});
  advance(1ns);
  EXPECT_EQ(take_log(), text_lines{"warn cache_warmed from=peer kept=0 refused=0 "
                                   "problem=nothing came within cache.warm_time"});
}

TEST_F(cache_settings, the_warmer_fills_a_shard_that_was_restarted_meanwhile) {
  use_warm_source();
  start();
  kill(shard);
  deliver({entry(1, 10)}, 0, true);
  EXPECT_TRUE(look_up(1).known());
  kill("cache/warmer");
  EXPECT_EQ(warm_reads.size(), 1U) << "a restarted warmer does not begin again";
}

}  // namespace
}  // namespace troupe::detail
