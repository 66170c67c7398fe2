#include "actors/apps/discovery/pipeline/classifier/calibration.hpp"

#include <gtest/gtest.h>

#include <cmath>
#include <random>
#include <string>
#include <vector>

namespace troupe::classifier {
namespace {

double uniform(std::mt19937_64& random) { return static_cast<double>(random() >> 11U) * 0x1p-53; }

// An example is right with the probability 1 / (1 + exp(-2 x)), where x is its first input. The
// other inputs are noise.
std::vector<calibration_example> random_examples(std::size_t count, std::uint64_t seed) {
  std::mt19937_64 random(seed);
  std::vector<calibration_example> examples(count, {{0, 0, 0}});
  for (auto& example : examples) {
    for (double& input : example.inputs) input = uniform(random) * 6 - 3;
    example.right = uniform(random) < 1 / (1 + std::exp(-2 * example.inputs[0]));
  }
  return examples;
}

TEST(calibration, learns_the_probability_that_generated_the_examples) {
  constexpr std::uint64_t seed = 11;
  SCOPED_TRACE("seed " + std::to_string(seed));
  const auto learnt = learn_calibration(random_examples(20'000, seed));
  for (const double x : {-2.0, -1.0, 0.0, 1.0, 2.0}) {
    std::array<double, 3> inputs{};
    inputs[0] = x;
    EXPECT_NEAR(learnt.confidence(inputs), 1 / (1 + std::exp(-2 * x)), 0.04);
  }
}

TEST(calibration, stays_within_zero_and_one_for_extreme_inputs) {
  const auto learnt = learn_calibration(random_examples(500, 12));
  for (const double x : {-1e6, -1.0, 0.0, 1.0, 1e6}) {
    std::array<double, 3> inputs{};
    inputs.fill(x);
    const double confidence = learnt.confidence(inputs);
    EXPECT_GE(confidence, 0);
    EXPECT_LE(confidence, 1);
  }
}

TEST(calibration, constant_inputs_and_examples_of_one_class_give_a_finite_confidence) {
  std::vector<calibration_example> examples(40, {{0, 0, 0}});
  for (auto& example : examples) example.right = true;
  EXPECT_GT(learn_calibration(examples).confidence(examples[0].inputs), 0.9);
}

TEST(calibration, the_same_examples_give_the_same_parameters) {
  const auto examples = random_examples(1000, 13);
  EXPECT_EQ(learn_calibration(examples), learn_calibration(examples));
}

}  // namespace
}  // namespace troupe::classifier
