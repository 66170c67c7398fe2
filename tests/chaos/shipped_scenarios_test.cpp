#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>

#include "chaos/cli/workloads.hpp"
#include "chaos/engine/runner/simulate.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/known_failures/known_failures.hpp"
#include "tests/support/paths.hpp"
#include "tests/support/sample_size.hpp"

namespace troupe::chaos {
namespace {

std::vector<std::string> shipped() {
  std::vector<std::string> out;
  const std::filesystem::path folder(source_path("chaos/scenarios"));
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    if (entry.path().extension() == ".yaml") out.push_back(entry.path().stem().string());
  }
  std::ranges::sort(out);
  return out;
}

class a_shipped_scenario : public ::testing::TestWithParam<std::string> {};

TEST_P(a_shipped_scenario, passes) {
  const auto file = source_path("chaos/scenarios/") + GetParam() + ".yaml";
  const auto read = load_scenario(file, shipped_workloads());
  ASSERT_TRUE(read) << read.error().text;
  const auto& shipped_scenario = *read;
  EXPECT_FALSE(shipped_scenario.about.empty());
  for (std::uint64_t seed = 1; seed <= sample_size(1, 3); ++seed) {
    const auto result = simulate(shipped_scenario, {.seed = seed});
    EXPECT_EQ(join(surprises(known_failures(), GetParam(), result.report), "\n"), "")
        << "seed " << seed;
    EXPECT_EQ(result.report.verdict_without_violations, run_verdict::pass) << "seed " << seed;
  }
}

TEST(known_failures, each_names_a_shipped_scenario) {
  for (const known_failure& failure : known_failures())
    EXPECT_EQ(std::ranges::count(shipped(), failure.scenario_name), 1) << failure.scenario_name;
}

INSTANTIATE_TEST_SUITE_P(all, a_shipped_scenario, ::testing::ValuesIn(shipped()),
                         [](const auto& one) { return one.param; });

}  // namespace
}  // namespace troupe::chaos
