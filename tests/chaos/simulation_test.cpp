#include <gtest/gtest.h>

#include "chaos/discovery/simulator/cost_table.hpp"
#include "chaos/engine/runner/simulate.hpp"
#include "tests/chaos/read_scenario.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

const char* const rough =
    "about: rough\nnodes: 3\nload: {rate: 200/s, fresh: 30%}\n"
    "time: {before: 1s, during: 3s, after: 3s}\nexpect: {good: 90%, recovery: 2s}\n"
    "config:\n  supervision.max_restarts: 1000\n  supervision.root_max_restarts: 1000\n"
    "faults:\n"
    "  - {fault: crash, how: kill, every: 50ms}\n"
    "  - {fault: latency, share: 10%}\n"
    "  - {fault: loss, share: 1%}\n"
    "  - {fault: clock_skew, target: \"n2/\"}\n"
    "  - {fault: node_crash, every: 2s}\n";

void expect_no_violations(const scenario& played, std::uint64_t last_seed) {
  for (std::uint64_t seed = 1; seed <= last_seed; ++seed) {
    const auto result = simulate(played, {.seed = seed});
    EXPECT_TRUE(result.report.violations.empty())
        << "seed " << seed << ": " << result.report.violations.front().text;
  }
}

TEST(a_simulation, with_the_same_seed_has_the_same_events) {
  const auto scenario = scenario_of(rough);
  const auto first = simulate(scenario, {.seed = 5});
  for (int round = 0; round < 10; ++round) {
    const auto again = simulate(scenario, {.seed = 5});
    ASSERT_EQ(again.log_hash, first.log_hash);
    ASSERT_EQ(again.events, first.events);
  }
  EXPECT_NE(simulate(scenario, {.seed = 6}).log_hash, first.log_hash);
}

TEST(a_simulation, answers_every_request_exactly_once_despite_faults) {
  const auto scenario = scenario_of(rough);
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    const auto result = simulate(scenario, {.seed = seed});
    EXPECT_EQ(result.report.answered_once, result.report.accepted);
    EXPECT_TRUE(result.report.violations.empty()) << result.report.violations.front().text;
    EXPECT_GT(result.report.restarts, 0u);
  }
}

TEST(a_simulation, without_faults_has_only_good_answers) {
  auto scenario = scenario_of(rough);
  scenario.sometimes.clear();
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const auto result = simulate(scenario, {.seed = seed, .with_faults = false});
    EXPECT_EQ(result.report.verdict, run_verdict::pass) << "seed " << seed;
    EXPECT_EQ(result.report.good, result.report.accepted) << "seed " << seed;
  }
}

TEST(a_simulation, delays_answers_by_the_cost_of_the_stages) {
  const auto slow = cost_table::read(
      [] {
        std::string rows;
        for (const auto stage : all_stages) {
          for (const auto* mode : {"fast", "balanced", "accurate"}) {
            rows += std::string(to_string(stage)) + " " + mode +
                    " 10 2000000 2000000 2000000 2000000 2000000 2000000\n";
          }
        }
        return rows;
      }(),
      "costs");
  const auto scenario = scenario_of(
      "about: one caller\nload: {rate: 5/s, contents: 1, fresh: 100%}\n"
      "time: {before: 2s, during: 2s, after: 2s}\n",
      {.costs = std::make_shared<const cost_table>(*slow)});
  const auto result = simulate(scenario, {.seed = 1});
  for (const auto& request : result.history.requests) {
    // Four stages run one after the other. The classifier runs in parallel.
    EXPECT_GE(request.latency(), 6ms);
    EXPECT_LE(request.latency(), 40ms);
  }
}

// Errors of the runtime that simulations have found. Each test plays the scenario that found one.

TEST(found_by_simulation, a_worker_gets_jobs_again_after_its_messages_were_lost) {
  const auto scenario = scenario_of(
      "about: loss\nload: {rate: 100/s, fresh: 50%}\ntime: {before: 2s, during: 5s, after: 5s}\n"
      "expect: {recovery: 3s}\nfaults:\n  - {fault: loss, share: 20%}\n");
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    const auto result = simulate(scenario, {.seed = seed});
    EXPECT_EQ(result.report.verdict, run_verdict::pass)
        << "seed " << seed << ": " << result.report.reasons.front();
  }
}

TEST(found_by_simulation, a_delayed_answer_does_not_claim_to_be_in_time) {
  const auto scenario = scenario_of(
      "about: pause\nnodes: 2\nload: {rate: 200/s}\n"
      "time: {before: 2s, during: 5s, after: 4s}\nfaults:\n"
      "  - {fault: pause, every: 1s, lasts: 300ms}\n");
  expect_no_violations(scenario, 5);
}

TEST(found_by_simulation, an_answer_of_another_request_never_reaches_a_caller) {
  for (const auto* replacement : {"foreign", "empty"}) {
    const auto scenario =
        scenario_of(std::string("about: lies\nload: {rate: 200/s, fresh: 50%}\n"
                                "time: {before: 2s, during: 5s, after: 4s}\nfaults:\n"
                                "  - {fault: byzantine, share: 20%, how: ") +
                    replacement + "}\n");
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
      const auto result = simulate(scenario, {.seed = seed});
      EXPECT_TRUE(result.report.violations.empty())
          << replacement << ", seed " << seed << ": " << result.report.violations.front().text;
    }
  }
}

TEST(found_by_simulation, a_clock_that_changes_its_rate_leaves_no_job_behind) {
  const auto scenario = scenario_of(
      "about: skew and holds\nnodes: 2\nload: {rate: 200/s, fresh: 60%}\n"
      "time: {before: 1s, during: 6s, after: 4s}\nexpect: {good: 90%}\nfaults:\n"
      "  - {fault: clock_skew, drift: 0.5, every: 700ms, lasts: 350ms}\n"
      "  - {fault: loss, share: 5%}\n");
  expect_no_violations(scenario, 10);
}

TEST(found_by_simulation, entries_from_a_paused_node_may_be_older_by_the_time_of_the_request) {
  const auto scenario = scenario_of(
      "about: slow warming\nnodes: 2\nload: {rate: 500/s, fresh: 80%, contents: 12}\n"
      "time: {before: 1s, during: 3s, after: 3s}\nconfig: {cache.warm_from: \"http://peer\"}\n"
      "faults:\n"
      "  - {fault: node_crash, target: \"n1/*\", from: 200ms, until: 210ms, down: 500ms}\n"
      "  - {fault: pause, target: \"n2/*\", from: 500ms, until: 1s, lasts: 500ms}\n");
  expect_no_violations(scenario, 3);
}

TEST(found_by_simulation, state_for_the_next_incarnation_survives_the_death_of_the_supervisor) {
  const auto scenario = scenario_of(
      "about: supervisors die\nload: {rate: 100/s, fresh: 50%}\n"
      "time: {before: 1s, during: 4s, after: 4s}\nconfig:\n"
      "  supervision.max_restarts: 1000\n  supervision.root_max_restarts: 1000\nfaults:\n"
      "  - {fault: crash, how: kill, every: 100ms, target: \"n1/compute/*\"}\n"
      "  - {fault: crash, name: more, how: kill, every: 150ms, target: \"n1/gateway*\"}\n");
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    const auto result = simulate(scenario, {.seed = seed});
    EXPECT_EQ(result.report.verdict, run_verdict::pass)
        << "seed " << seed << ": " << result.report.reasons.front();
  }
}

}  // namespace
}  // namespace troupe::chaos
