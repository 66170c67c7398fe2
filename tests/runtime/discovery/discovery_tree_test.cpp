// Which actors the discovery module starts, and which of them a failure restarts.

#include <set>

#include "tests/runtime/discovery/virtual_module.hpp"

namespace troupe::detail {
namespace {

const std::string shard = "cache/shard-1";
const std::string coordinator = "gateway/coordinators/coordinator-1";
const std::string statistics_router = "compute/statistics/router";

class discovery_tree : public virtual_module {
 protected:
  [[nodiscard]] std::set<std::string> started_below(const std::string& parent) const {
    std::set<std::string> out;
    for (const auto& path : started) {
      if (path.starts_with(parent + "/")) out.insert(path.substr(parent.size() + 1));
    }
    return out;
  }
  using names = std::set<std::string>;
};

TEST_F(discovery_tree, has_as_many_shards_workers_and_coordinators_as_configured) {
  settings.cache.shards = 2;
  settings.compute.workers_per_stage = 3;
  settings.discovery.coordinators = 2;
  use_store();
  use_warm_source();
  start();
  EXPECT_EQ(started_below("cache"), (names{"store", "shard-1", "shard-2", "warmer"}));
  EXPECT_EQ(started_below("compute/parser/workers"),
            (names{"pool-1", "detached-1", "detached-2", "detached-3"}));
  EXPECT_EQ(started_below("gateway/coordinators"), (names{"coordinator-1", "coordinator-2"}));
}

TEST_F(discovery_tree, answers_without_a_cache_and_without_breakers) {
  settings.cache.enabled = false;
  settings.breaker.enabled = false;
  start();
  EXPECT_EQ(started_below("cache"), names{});
  EXPECT_EQ(started_below("resilience"), names{});
  EXPECT_EQ(summary(discover(1)), "whole");
  EXPECT_EQ(summary(discover(1)), "whole");
  EXPECT_TRUE(module->breakers().empty());
  EXPECT_FALSE(module->order_breaker("grammar", breaker_order::reset));
  EXPECT_EQ(module->cache().page(0).error().text, "a part of the cache is not there: try again");
  EXPECT_EQ(metric("troupe_front_answers_total"), 0);
}

TEST_F(discovery_tree, a_router_learns_which_workers_have_a_thread_of_their_own) {
  auto& stage_router = intercept(statistics_router);
  auto& gateway_router = intercept("gateway/router");
  start();
  std::map<std::string, placement> placements;
  for (const auto* router : {&stage_router, &gateway_router}) {
    for (const auto& worker : router->all<child_up>()) placements[worker.path] = worker.runs_on;
  }
  EXPECT_EQ(placements, (std::map<std::string, placement>{
                            {"compute/statistics/workers/pool-1", placement::pool},
                            {"compute/statistics/workers/detached-1", placement::detached},
                            {"compute/statistics/workers/detached-2", placement::detached},
                            {coordinator, placement::pool}}));
}

struct restart_case {
  std::string victim;
  std::size_t restarted_actors;  // the victim, and the actors that depend on it
  int allowed_restarts;          // before its supervisor gives up
};

class discovery_restarts : public virtual_module,
                           public testing::WithParamInterface<restart_case> {};

TEST_P(discovery_restarts, affect_only_dependent_actors_until_the_supervisor_gives_up) {
  const auto& [victim, restarted_actors, allowed_restarts] = GetParam();
  settings.supervision.max_restarts = 4;
  settings.supervision.root_max_restarts = 2;
  settings.cache.shards = 2;
  settings.discovery.coordinators = 2;
  start();
  for (int count = 0; count < allowed_restarts; ++count) {
    EXPECT_EQ(kill(victim).size(), restarted_actors) << testing::PrintToString(started);
    EXPECT_EQ(summary(discover(static_cast<std::uint64_t>(count))), "whole");
  }
  const auto supervisor = victim.substr(0, victim.rfind('/'));
  EXPECT_EQ(std::ranges::count(kill(victim), supervisor), 1);
  EXPECT_EQ(summary(discover(99)), "whole");
}

INSTANTIATE_TEST_SUITE_P(
    each_branch, discovery_restarts,
    testing::Values(restart_case{shard, 1, 4}, restart_case{"resilience/statistics", 1, 4},
                    restart_case{"compute/statistics/workers/pool-1", 1, 4},
                    restart_case{statistics_router, 5, 2}, restart_case{"compute/statistics", 6, 2},
                    restart_case{coordinator, 1, 4}, restart_case{"gateway/router", 5, 2},
                    restart_case{"gateway/entrance", 1, 2}),
    [](const testing::TestParamInfo<restart_case>& test) {
      auto name = test.param.victim;
      std::ranges::replace_if(
          name, [](char letter) { return letter == '/' || letter == '-'; }, '_');
      return name;
    });

[[maybe_unused]] void PrintTo(const restart_case& test, std::ostream* out) { *out << test.victim; }

}  // namespace
}  // namespace troupe::detail
