#include <gtest/gtest.h>

#include "chaos/cluster/fault_rounds.hpp"

namespace troupe::chaos {
namespace {

TEST(cluster_rounds, each_scenario_keeps_the_rules) {
  std::uint64_t seed = 0;
  for (const auto* scenario : cluster_scenarios) {
    const auto report = play_rounds(++seed, 2, {scenario});
    EXPECT_EQ(report.violations, std::vector<std::string>()) << scenario << ", seed " << seed;
    EXPECT_GT(report.accepted_writes, 0U);
  }
}

TEST(cluster_rounds, the_same_seed_gives_the_same_run) {
  const auto first = play_rounds(1, 2, {"storm"});
  const auto second = play_rounds(1, 2, {"storm"});
  EXPECT_EQ(first.log, second.log);
  EXPECT_EQ(first.events, second.events);
  EXPECT_NE(first.events, play_rounds(2, 2, {"storm"}).events);
}

}  // namespace
}  // namespace troupe::chaos
