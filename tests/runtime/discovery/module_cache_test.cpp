// The caches of the discovery module: invalidation, pages, saving and health.

#include <filesystem>

#include "actors/apps/discovery/cache/saved_page.hpp"
#include "tests/runtime/discovery/observed_module.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

const std::string shard = "cache/shard-1";

class module_cache : public observed_module {
 protected:
  module_cache() { settings.cache.save_to = file; }

  void finish_warming(error problem) {
    warm_batch batch;
    batch.first_error = std::move(problem);
    warm_reads.at(0)(batch);
    settle();
  }
  void expect_no_file(const std::string& reason) {
    EXPECT_EQ(take_log(), text_lines{"warn cache_not_saved file=" + file + " reason=" + reason});
    EXPECT_FALSE(std::filesystem::exists(file));
  }

  test::temporary_folder folder;
  std::string file = folder / "answers";
};

TEST_F(module_cache, an_invalidation_reaches_every_cache_and_the_store_and_is_logged) {
  settings.cache.shards = 3;
  use_store();
  start();
  const auto discover_all = [&](const std::string& expected) {
    std::vector<outcomes> calls;
    for (std::uint64_t seed = 0; seed < 8; ++seed) calls.push_back(discover(seed));
    advance(20ms);  // The store never replies.
    for (const auto& call : calls) EXPECT_EQ(summary(call), expected);
  };
  const auto invalidate = [&](std::optional<std::uint64_t> version) {
    std::ignore = module->order_breaker("store", breaker_order::reset);
    module->cache().invalidate(version);
    advance(1ms);
    EXPECT_EQ(std::get<store_forget>(store->commands.back()).model_version, version);
    store->reply({.call = store->last_call, .type = store_reply::kind::done});
    return take_log().back();
  };
  discover_all("whole");
  EXPECT_EQ(invalidate(model_version + 1), "info cache_invalidated model=78");
  discover_all("cached");
  EXPECT_EQ(invalidate(model_version), "info cache_invalidated model=77");
  discover_all("whole");
  EXPECT_EQ(invalidate(std::nullopt), "info cache_invalidated model=all");
  discover_all("whole");
}

TEST_F(module_cache, an_answer_that_was_computed_during_an_invalidation_is_not_kept) {
  start_with_stalled_router();
  discover(1);
  module->cache().invalidate(std::nullopt);
  advance(1ms);
  respond(matching_result());
  EXPECT_EQ(summary(discover(1)), "open");
}

TEST_F(module_cache, a_page_has_the_entries_of_all_shards_from_the_given_number_on) {
  settings.cache.shards = 2;
  start();
  for (std::uint64_t key = 0; key < 6; ++key) {
    send("cache/shard-" + std::to_string(key % 2 + 1),
         cache_insert{.key = {key, 0}, .result = std::make_shared<discovery_result>()});
  }
  const auto entries_from = [&](std::uint64_t from) {
    const auto page = module->local_backend().cache_page(from);
    return std::get<cache::page_header>(cache::read_page_header(*page)).entries;
  };
  EXPECT_EQ(entries_from(0), 6U);
  EXPECT_EQ(entries_from(5), 1U);
}

TEST_F(module_cache, there_is_no_page_while_the_node_starts) {
  start_tree();
  EXPECT_EQ(module->cache().page(0).error(),
            (error{errc::unavailable, "the node is starting or stopping"}));
}

TEST_F(module_cache, there_is_no_page_while_a_shard_is_missing) {
  start();
  const auto directory = std::make_shared<node_directory>(1, 2);
  directory->set(cache_route{1, actor_at<cache_shard_actor>(shard)});
  settings.cache.shards = 2;
  EXPECT_EQ(node_cache(settings.cache, false, node, directory, {}).page(0).error(),
            (error{errc::unavailable, "a part of the cache is not there: try again"}));
}

TEST_F(module_cache, saving_logs_the_entries_and_the_size_of_the_file) {
  start();
  discover(1);
  discover(2);
  module->save(true);
  EXPECT_EQ(take_log(), text_lines{"info cache_saved file=" + file + " entries=2 bytes=" +
                                   std::to_string(std::filesystem::file_size(file))});
}

TEST_F(module_cache, is_not_saved_if_the_node_never_was_ready) {
  start_tree();
  module->save(false);
  expect_no_file("the node stops before its cache was warmed");
}

TEST_F(module_cache, is_not_saved_while_it_is_warmed) {
  use_warm_source();
  start();
  module->save(true);
  expect_no_file("the node stops before its cache was warmed");
}

TEST_F(module_cache, is_not_saved_if_a_shard_does_not_respond) {
  auto& stalled = intercept(shard);
  start();
  stalled.holds = true;
  module->save(true);
  expect_no_file("the actor does not respond");
}

TEST_F(module_cache, saving_reads_no_page_after_five_seconds) {
  start();
  clock->step = 5s;
  module->save(true);
  expect_no_file("the disk is too slow to save the cache");
  clock->step = 5s - 1ns;
  module->save(true);
  EXPECT_TRUE(std::filesystem::exists(file));
}

TEST_F(module_cache, saving_does_nothing_without_a_file_a_cache_or_a_tree) {
  start();
  const auto save_with = [&](const cache_section& section) {
    node_cache(section, false, node, std::make_shared<node_directory>(1, 1), logger(log))
        .save(true);
  };
  save_with({});
  auto disabled = settings.cache;
  disabled.enabled = false;
  save_with(disabled);
  ASSERT_TRUE(node.phase.give_up());
  module->save(true);
  EXPECT_EQ(take_log(), text_lines{});
}

TEST_F(module_cache, a_warming_that_hangs_delays_readiness_for_warm_time_and_then_degrades_health) {
  settings.cache.warm_time = 3s;
  use_warm_source();
  intercept("cache/warmer").holds = true;
  start();
  advance(3s - 1ns);
  EXPECT_EQ(readiness(), "unavailable: the cache is being warmed");
  EXPECT_EQ(problems(), text_lines{});
  advance(1ns);
  EXPECT_EQ(readiness(), "ready");
  EXPECT_EQ(problems(), text_lines{"warming: degraded, the warming has not ended"});
}

TEST_F(module_cache, a_failed_warming_degrades_health_until_its_entries_would_have_expired) {
  settings.cache.time_to_live = 4s;
  use_warm_source();
  start();
  advance(1s);
  finish_warming({errc::bad_input, "damaged"});
  EXPECT_EQ(readiness(), "ready");
  advance(4s - 1ns);
  EXPECT_EQ(problems(), text_lines{"warming: degraded, damaged"});
  advance(1ns);
  EXPECT_EQ(problems(), text_lines{});
}

TEST_F(module_cache, a_disabled_cache_is_not_waited_for_and_is_no_part_of_health) {
  settings.cache.enabled = false;
  use_warm_source();
  parts.model_note = "no classifier";
  start();
  EXPECT_EQ(readiness(), "ready");
  EXPECT_EQ(module->health_report().size(), 3U);
  EXPECT_EQ(problems(), text_lines{"models: degraded, no classifier"});
}

}  // namespace
}  // namespace troupe::detail
