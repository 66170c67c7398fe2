// The settings of the cache hold whatever the other settings are, and so do the operations on the
// whole cache.

#include <filesystem>
#include <random>
#include <set>

#include "runtime/apps/discovery/cache/saved_answers.hpp"
#include "tests/runtime/discovery/cache/file_content.hpp"
#include "tests/runtime/discovery/observed_module.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

class whole_cache : public observed_module {
 protected:
  whole_cache() { settings.cache.jitter = 0; }

  [[nodiscard]] std::string shard_with(std::uint64_t key) const {
    return "cache/shard-" + std::to_string(key % settings.cache.shards + 1);
  }
  void insert(std::uint64_t key, error reason = {}, std::uint64_t version = model_version) {
    send(shard_with(key),
         cache_insert{.key = {key, 0},
                      .result = reason ? nullptr : std::make_shared<discovery_result>(),
                      .error = reason,
                      .model_version = version,
                      .begun = now()});
  }
  cache_response look_up(std::uint64_t key, duration max_staleness = 0s) {
    return ask<cache_response>(shard_with(key), cache_lookup{{key, 0}, max_staleness})
        ->value.value();
  }
  [[nodiscard]] static cached_entry entry(std::uint64_t key, std::uint64_t bytes,
                                          duration age = 0s) {
    return {{key, 0}, std::make_shared<discovery_result>(), model_version, age, bytes};
  }
  void deliver(std::vector<cached_entry> entries, std::uint64_t bytes, bool last,
               error problem = {}) {
    warm_reads.back()({.entries = std::move(entries),
                       .rejected = {},
                       .bytes = bytes,
                       .first_error = std::move(problem),
                       .last = last});
    settle();
  }
  [[nodiscard]] std::vector<std::uint64_t> saved_keys() const {
    std::vector<std::uint64_t> keys;
    const auto source = cache::warm_from_file(file, false);
    for (bool is_last = false; !is_last;) {
      source([&](const warm_batch& batch) {
        EXPECT_EQ(batch.first_error, error{});
        for (const auto& saved : batch.entries) keys.push_back(saved.key.high);
        is_last = batch.last;
      });
    }
    return keys;
  }

  test::temporary_folder folder;
  std::string file = folder / "answers";
};

/// The parameter is the seed of the settings.
class any_cache_settings : public whole_cache, public ::testing::WithParamInterface<unsigned> {
 protected:
  any_cache_settings() {
    const auto random_time = [&] { return 1ms * static_cast<int>(2 + rng_() % 200); };
    const auto time_or_zero = [&] { return rng_() % 4 == 0 ? 0ms : random_time(); };
    rules.tier = std::array{"memory", "hybrid", "redis"}[GetParam() % 3];
    rules.shards = 1 + GetParam() % 4;
    rules.bytes = rules.shards * (10'000 + rng_() % 1000) + rng_() % rules.shards;
    rules.near_bytes = std::array{0U, 1000U, 1'000'000U}[rng_() % 3];
    rules.time_to_live = random_time();
    rules.stale_while_revalidate = time_or_zero();
    rules.stale_if_error = time_or_zero();
    rules.negative_time = time_or_zero();
    rules.late_time = time_or_zero();
    rules.warm_time = random_time();
    rules.redis_timeout = random_time();
    rules.redis_pipeline = 1 + static_cast<std::uint32_t>(rng_() % 12);
    if (rng_() % 2 == 0) rules.save_to = file;
    if (rules.tier != "memory") use_store();
    use_warm_source();
  }

  void restart_sometimes(const std::string& path) {
    if (rng_() % 2 == 0) kill(path);
  }

  std::mt19937_64 rng_{GetParam()};
  cache_section& rules = settings.cache;
  const std::uint64_t last_shard_key = GetParam() % 4;
};

TEST_P(any_cache_settings, results_and_errors_live_exactly_as_long_as_configured) {
  start();
  const auto key = last_shard_key;
  const auto stale_for = std::max(rules.stale_while_revalidate, rules.stale_if_error);
  insert(key);
  restart_sometimes(shard_with(key));
  advance(rules.time_to_live - 1ns);
  EXPECT_TRUE(look_up(key).known());
  advance(stale_for);
  EXPECT_EQ(look_up(key, 1h).age, rules.time_to_live + stale_for - 1ns);
  advance(1ns);
  EXPECT_FALSE(look_up(key, 1h).known());
  insert(key, {errc::bad_input, "no"});
  if (rules.negative_time > 0s) {
    advance(rules.negative_time - 1ns);
    EXPECT_TRUE(look_up(key).known());
    advance(1ns);
  }
  EXPECT_FALSE(look_up(key, 1h).known());
}

TEST_P(any_cache_settings, the_warmer_fills_each_shard_to_its_part_of_the_bytes_within_warm_time) {
  start();
  advance(rules.warm_time - 1ns);
  EXPECT_EQ(readiness(), "unavailable: the cache is being warmed");
  std::vector<cached_entry> entries;
  for (std::uint64_t shard = 0; shard < rules.shards; ++shard) {
    entries.push_back(entry(shard + rules.shards, 1, rules.time_to_live));
    entries.push_back(entry(shard, rules.bytes / rules.shards, rules.time_to_live - 1ns));
    entries.push_back(entry(shard + rules.shards, 1));
  }
  deliver(std::move(entries), rules.bytes - 1, false);
  EXPECT_EQ(warm_reads.size(), 2U);
  if (rng_() % 2 == 0) {
    deliver({}, 1, false);
  } else {
    advance(1ns);
  }
  EXPECT_EQ(warm_reads.size(), 2U);
  EXPECT_EQ(readiness(), "ready");
  EXPECT_EQ(problems(), text_lines{});
  for (const std::string outcome : {"kept", "expired", "no_room"}) {
    EXPECT_EQ(metric("troupe_cache_warmed_total{outcome=\"" + outcome + "\"}"), rules.shards)
        << outcome;
  }
  EXPECT_TRUE(store->commands.empty()) << "the store would give warmed entries a new life";
}

TEST_P(any_cache_settings, a_lookup_waits_for_a_stalled_link_for_two_timeouts_if_its_tier_asks_it) {
  auto& link = intercept("cache/store");
  start();
  const auto key = last_shard_key;
  insert(key);
  restart_sometimes(shard_with(key));
  link.holds = true;
  const auto look_up_and_wait = [&](std::uint64_t lower_half) {
    return ask<cache_response>(shard_with(key),
                               cache_lookup{{key, lower_half}, 0s, now() + 1min, now() + 1min});
  };
  const auto known = look_up_and_wait(0);
  const auto unknown = look_up_and_wait(1);
  advance(2 * rules.redis_timeout - 1ns);
  EXPECT_EQ(known->open(), rules.tier == "redis");
  EXPECT_EQ(unknown->open(), rules.tier != "memory");
  advance(1ns);
  EXPECT_FALSE(known->open() || unknown->open());
}

TEST_P(any_cache_settings, all_shards_together_have_redis_pipeline_calls_for_redis_timeout) {
  start();
  if (rules.tier == "memory") return;
  restart_sometimes("cache/store");
  for (std::uint64_t key = 0; key <= rules.redis_pipeline; ++key) insert(key);
  ASSERT_EQ(store->commands.size(), rules.redis_pipeline);
  EXPECT_EQ(std::get<store_put>(store->commands.back()).ttl, rules.time_to_live);
  advance(rules.redis_timeout - 1ns);
  EXPECT_EQ(metric("troupe_store_calls_total{outcome=\"timeout\"}"), 0);
  advance(1ns);
  EXPECT_EQ(metric("troupe_store_calls_total{outcome=\"timeout\"}"), rules.redis_pipeline);
}

TEST_P(any_cache_settings, an_actor_of_the_cache_restarts_alone) {
  start();
  const auto path = rules.tier != "memory" && rng_() % 2 == 0 ? "cache/store" : shard_with(0);
  EXPECT_EQ(kill(path), text_lines{path});
}

TEST_P(any_cache_settings, saving_writes_the_fresh_results_whatever_the_warming_has_brought) {
  rules.save_to = file;
  if (rng_() % 2 == 0) rules.warm_from = file;
  test::write_content(file, "earlier");
  start();
  deliver({}, 0, true, rng_() % 2 == 0 ? error{} : error{errc::bad_input, "damaged"});
  insert(1);
  insert(2, {errc::bad_input, "no"});
  module->save(true);
  EXPECT_EQ(saved_keys(), std::vector<std::uint64_t>{1});
  advance(rules.time_to_live);
  module->save(true);
  EXPECT_EQ(saved_keys(), std::vector<std::uint64_t>{});
}

TEST_P(any_cache_settings, an_invalidation_during_the_warming_reaches_each_shard_and_the_store) {
  rules.redis_pipeline = 9;
  start();
  for (std::uint64_t key = 0; key < 8; ++key) insert(key, {}, key / 4);
  module->cache().invalidate(0);
  for (std::uint64_t key = 0; key < 8; ++key) EXPECT_EQ(look_up(key).known(), key >= 4) << key;
  EXPECT_EQ(std::ranges::count(take_log(), "info cache_invalidated model=0"), 1);
  if (rules.tier == "memory") return;
  EXPECT_EQ(std::get<store_forget>(store->commands.back()).model_version, 0U);
}

TEST_P(any_cache_settings,
       a_failed_warming_degrades_health_for_time_to_live_even_with_some_entries) {
  rules.jitter = 0.5;
  start();
  deliver({entry(1, 1)}, 0, true, {errc::bad_input, "damaged"});
  EXPECT_EQ(take_log().back(), "warn cache_warmed from=peer kept=1 refused=0 problem=damaged");
  advance(rules.time_to_live - 1ns);
  EXPECT_EQ(problems(), text_lines{"warming: degraded, damaged"});
  advance(1ns);
  EXPECT_EQ(problems(), text_lines{});
}

INSTANTIATE_TEST_SUITE_P(seeds, any_cache_settings, ::testing::Range(0U, 12U));

TEST_F(whole_cache, each_shard_has_a_jitter_of_its_own) {
  settings.cache.jitter = 0.5;
  settings.cache.shards = 3;
  settings.cache.tier = "redis";
  use_store();
  start();
  for (std::uint64_t key = 0; key < 3; ++key) insert(key);
  std::set<duration> times;
  for (const auto& command : store->commands) times.insert(std::get<store_put>(command).ttl);
  EXPECT_EQ(times.size(), 3U);
}

TEST_F(whole_cache, trial_calls_that_take_almost_a_long_timeout_close_the_breaker_of_the_store) {
  settings.cache.redis_timeout = 3s;
  use_store();
  start();
  const auto call_store = [&](duration time, store_reply::kind type) {
    ask<store_value>("cache/store", store_get{});
    advance(time);
    store->reply({.call = store->commands.size(), .type = type});
    settle();
  };
  for (int call = 0; call < 10; ++call) call_store(0s, store_reply::kind::lost);
  advance(500ms);
  for (int call = 0; call < 5; ++call) call_store(3s - 1ms, store_reply::kind::value);
  EXPECT_EQ(module->breakers().back().status.view.state, breaker_state::closed);
}

TEST_F(whole_cache, saving_goes_on_behind_a_page_without_any_result) {
  settings.cache.save_to = file;
  start();
  insert(1000);
  for (std::uint64_t key = 0; key < 520; ++key) insert(key, {errc::bad_input, "no"});
  module->save(true);
  EXPECT_EQ(saved_keys(), std::vector<std::uint64_t>{1000});
}

TEST_F(whole_cache, the_five_seconds_of_saving_are_for_all_pages_together) {
  settings.cache.save_to = file;
  test::write_content(file, "earlier");
  start();
  for (std::uint64_t key = 0; key < 257; ++key) insert(key);
  clock->step = 2500ms;
  module->save(true);
  EXPECT_EQ(test::content_of(file), "earlier");
}

TEST_F(whole_cache, one_stalled_shard_of_several_fails_the_page_and_keeps_the_earlier_file) {
  settings.cache.save_to = file;
  settings.cache.shards = 3;
  test::write_content(file, "earlier");
  const std::array shards{&intercept(shard_with(0)), &intercept(shard_with(1)),
                          &intercept(shard_with(2))};
  start();
  for (std::uint64_t key = 0; key < 3; ++key) insert(key);
  for (auto* stalled : shards) {
    stalled->holds = true;
    EXPECT_FALSE(module->cache().page(0));
    module->save(true);
    EXPECT_EQ(test::content_of(file), "earlier");
    stalled->holds = false;
  }
}

TEST_F(whole_cache, a_warming_that_is_overdue_still_keeps_the_earlier_file) {
  settings.cache.save_to = file;
  test::write_content(file, "earlier");
  use_warm_source();
  intercept("cache/warmer").holds = true;
  start();
  advance(settings.cache.warm_time);
  module->save(true);
  EXPECT_EQ(test::content_of(file), "earlier");
}

TEST_F(whole_cache, the_log_counts_every_entry_that_was_not_kept_as_refused) {
  use_warm_source();
  start();
  warm_reads.back()({.entries = {}, .rejected = {{0, 1, 2, 4, 8, 16, 32, 64}}});
  settle();
  EXPECT_EQ(take_log(), text_lines{"info cache_warmed from=peer kept=0 refused=127 problem="});
}

TEST_F(whole_cache, a_missing_file_for_warming_is_reported_if_the_node_saves_to_another_one) {
  settings.cache.warm_from = file;
  for (const auto& other : {file + ".new", folder / "other/answers", folder / "answer"}) {
    settings.cache.save_to = other;
    error problem;
    connect_warm_source(settings.cache)(
        [&](const warm_batch& batch) { problem = batch.first_error; });
    EXPECT_EQ(problem.code, errc::bad_input) << other;
  }
}

}  // namespace
}  // namespace troupe::detail
