#include "actors/apps/discovery/coordinator/cost_model.hpp"

#include <gtest/gtest.h>

#include <cmath>
#include <random>
#include <vector>

namespace troupe::discovery {
namespace {

using namespace std::chrono_literals;

TEST(cost_model, learns_the_cost_of_its_own_size_class_and_leaves_others_alone) {
  cost_model costs;
  const work_size small{10, 1'000, 1};
  const work_size large{10'000, 1'000'000, 1};
  const auto before = costs.predict(stage_id::parser, quality_mode::fast, small);
  const auto untouched = costs.predict(stage_id::parser, quality_mode::fast, large);
  for (int i = 0; i < 100; ++i) {
    costs.observe(stage_id::parser, quality_mode::fast, small, before * 4);
  }
  const auto after = costs.predict(stage_id::parser, quality_mode::fast, small);
  EXPECT_NEAR(static_cast<double>(after.count()), static_cast<double>(before.count()) * 4,
              static_cast<double>(before.count()) * 0.01);
  EXPECT_EQ(costs.predict(stage_id::parser, quality_mode::fast, large), untouched);
}

TEST(cost_model, is_not_thrown_off_by_a_clock_that_stands_still_or_an_absurd_run) {
  cost_model costs;
  const work_size size{10, 1'000, 1};
  const auto before = costs.predict(stage_id::grammar, quality_mode::fast, size);
  costs.observe(stage_id::grammar, quality_mode::fast, size, 0ns);
  EXPECT_EQ(costs.predict(stage_id::grammar, quality_mode::fast, size), before);
  for (int i = 0; i < 1000; ++i) {
    costs.observe(stage_id::grammar, quality_mode::fast, size, std::chrono::hours(1000));
  }
  EXPECT_LE(costs.predict(stage_id::grammar, quality_mode::fast, size), before * 64);
}

TEST(cost_model, the_95th_percentile_covers_95_of_100_log_normal_durations) {
  std::mt19937_64 random(7);
  std::lognormal_distribution<double> factor(0, 0.5);
  cost_model costs;
  const work_size size{10, 1'000, 1};
  const auto typical = costs.predict(stage_id::grammar, quality_mode::fast, size);
  EXPECT_EQ(costs.predict_p95(stage_id::grammar, quality_mode::fast, size), typical);
  int covered = 0;
  constexpr int runs = 5000;
  for (int i = 0; i < runs; ++i) {
    const auto elapsed = std::chrono::duration_cast<duration>(typical * factor(random));
    if (i >= 100 && elapsed <= costs.predict_p95(stage_id::grammar, quality_mode::fast, size))
      ++covered;
    costs.observe(stage_id::grammar, quality_mode::fast, size, elapsed);
  }
  // The model estimates the percentile from about fifteen recent durations, so a few more runs
  // exceed it than the true percentile.
  EXPECT_NEAR(static_cast<double>(covered) / (runs - 100), 0.92, 0.02);
}

TEST(cost_model, begins_with_the_measured_constants_and_only_grammar_is_cheaper_in_faster_modes) {
  const auto costs_in = [](quality_mode mode) {
    std::vector<duration> costs;
    for (const auto stage : all_stages)
      costs.push_back(cost_model().predict(stage, mode, {10, 1'000, 3}));
    return costs;
  };
  using costs = std::vector<duration>;
  EXPECT_EQ(costs_in(quality_mode::accurate), (costs{16us, 600us, 20us, 125us, 30us}));
  EXPECT_EQ(costs_in(quality_mode::balanced), (costs{16us, 300us, 20us, 125us, 30us}));
  EXPECT_EQ(costs_in(quality_mode::fast), (costs{16us, 150us, 20us, 125us, 30us}));
}

// The classifier's cost does not depend on the bytes, so they only select the size class.
constexpr auto classifier = stage_id::classifier;
constexpr auto fast = quality_mode::fast;
constexpr duration constant_cost = 5us;

double log2_of_correction(duration predicted) {
  return std::log2(in_milliseconds(predicted) / in_milliseconds(constant_cost));
}

TEST(cost_model, a_run_has_the_weight_of_an_eighth_in_the_mean_and_variance_of_the_logarithm) {
  cost_model costs;
  costs.observe(classifier, fast, {}, 4 * constant_cost);
  EXPECT_NEAR(log2_of_correction(costs.predict(classifier, fast, {})), 0.25, 1e-3);
  EXPECT_NEAR(log2_of_correction(costs.predict_p95(classifier, fast, {})),
              0.25 + 1.645 * std::sqrt(7.0 / 8 * 2 * 2 / 8), 1e-3);
}

TEST(cost_model, the_deviation_and_the_correction_are_bounded) {
  cost_model costs;
  costs.observe(classifier, fast, {}, 256 * constant_cost);
  EXPECT_NEAR(log2_of_correction(costs.predict_p95(classifier, fast, {})), 1 + 1.645 * 1.5, 1e-3);
  for (int i = 0; i < 50; ++i) costs.observe(classifier, fast, {}, 1h);
  EXPECT_EQ(costs.predict(classifier, fast, {}), constant_cost * 64);
  for (int i = 0; i < 50; ++i) costs.observe(classifier, fast, {}, 1ns);
  EXPECT_EQ(costs.predict(classifier, fast, {}), constant_cost / 64);
}

TEST(cost_model, a_size_class_spans_a_factor_of_four_and_the_last_one_has_no_end) {
  const auto same_class = [](std::uint64_t observed_bytes, std::uint64_t other_bytes) {
    cost_model costs;
    costs.observe(classifier, fast, {.bytes = observed_bytes}, 1s);
    return costs.predict(classifier, fast, {.bytes = other_bytes}) != constant_cost;
  };
  EXPECT_FALSE(same_class(512, 511));
  EXPECT_TRUE(same_class(512, 2'047));
  EXPECT_FALSE(same_class(512, 2'048));
  EXPECT_FALSE(same_class(1ULL << 29, (1ULL << 29) - 1));
  EXPECT_TRUE(same_class(1ULL << 29, 1ULL << 60));
}

TEST(cost_model, each_stage_and_mode_and_size_class_learns_alone) {
  const cost_model untrained;
  cost_model costs;
  for (const auto stage : all_stages) {
    for (const auto mode : {fast, quality_mode::balanced, quality_mode::accurate}) {
      for (std::uint64_t bytes = 1; bytes <= 1ULL << 30; bytes *= 4) {
        const work_size size{.bytes = bytes};
        ASSERT_EQ(costs.predict(stage, mode, size), untrained.predict(stage, mode, size));
        costs.observe(stage, mode, size, 1h);
      }
    }
  }
}

}  // namespace
}  // namespace troupe::discovery
