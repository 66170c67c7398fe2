#include "actors/apps/discovery/pipeline/classifier/training.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/evaluation.hpp"
#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"
#include "tests/actors/apps/discovery/pipeline/classifier/toy_flows.hpp"

namespace troupe::classifier {
namespace {

std::set<std::string> captures_in(const std::vector<labelled_flow>& flows,
                                  const std::vector<std::uint32_t>& chosen) {
  std::set<std::string> captures;
  for (const std::uint32_t i : chosen) captures.insert(flows[i].capture);
  return captures;
}

TEST(folds, no_capture_is_in_both_training_and_test_and_every_flow_is_tested_once) {
  const auto flows = toy::six_protocols(1);
  const auto folds = cross_validation_folds(flows, 5, 3);
  std::vector<int> tested(flows.size(), 0);
  for (const fold& fold : folds) {
    const auto training = captures_in(flows, fold.training);
    for (const auto& capture : captures_in(flows, fold.test)) {
      EXPECT_FALSE(training.contains(capture)) << capture;
    }
    for (const std::uint32_t i : fold.test) ++tested[i];
  }
  EXPECT_TRUE(std::ranges::all_of(tested, [](int n) { return n == 1; }));
}

TEST(folds, a_label_with_two_captures_is_always_in_training) {
  std::vector<labelled_flow> flows;
  for (const std::string label : {"a", "b", "c", "d"}) {
    for (const std::string capture : {"1", "2"}) {
      labelled_flow& flow = flows.emplace_back();
      flow.label = label;
      flow.capture = label + capture;
    }
  }
  for (const fold& fold : cross_validation_folds(flows, 3, 1)) {
    std::set<std::string> labels;
    for (const std::uint32_t i : fold.training) labels.insert(flows[i].label);
    EXPECT_EQ(labels.size(), 4U);
  }
}

TEST(folds, no_source_is_in_both_training_and_test_even_if_sources_share_a_fold) {
  auto flows = toy::six_protocols(1);
  for (auto& flow : flows) flow.source = flow.capture.back();
  std::size_t tested = 0;
  for (const auto& fold : source_folds(flows, 4, 1)) {
    tested += fold.test.size();
    for (const auto test : fold.test)
      EXPECT_TRUE(std::ranges::none_of(
          fold.training, [&](auto index) { return flows[index].source == flows[test].source; }));
  }
  EXPECT_EQ(tested, flows.size());
}

TEST(folds, left_out_labels_are_not_in_training) {
  const auto flows = toy::six_protocols(1);
  for (const fold& fold : left_out_label_folds(flows, 3, 1)) {
    std::set<std::string> labels;
    for (const std::uint32_t i : fold.training) labels.insert(flows[i].label);
    for (const std::uint32_t i : fold.test) EXPECT_FALSE(labels.contains(flows[i].label));
  }
}

TEST(training, the_same_seed_gives_the_same_model_bit_for_bit) {
  const auto flows = toy::six_protocols(1);
  training_options options;
  options.seed = 42;
  const auto once = toy::train(flows, options);
  const auto again = toy::train(flows, options);
  EXPECT_EQ(encode_model(*once), encode_model(*again));
}

TEST(training, rejects_flows_with_fewer_than_two_labels_or_captures) {
  EXPECT_FALSE(toy::train({}, {}));
  auto flows = toy::six_protocols(1);
  for (auto& flow : flows) flow.label = "one";
  const auto single_label_result = toy::train(flows, {});
  ASSERT_FALSE(single_label_result);
  EXPECT_NE(single_label_result.error().text.find("these have 1"), std::string::npos);
  flows = toy::six_protocols(1);
  for (auto& flow : flows) flow.capture = "one";
  EXPECT_FALSE(toy::train(flows, {}));
}

TEST(training, accepts_flows_without_payload) {
  auto flows = toy::six_protocols(1);
  flows.front().opening.clear();
  EXPECT_TRUE(toy::train(flows, {}));
}

class an_evaluation : public testing::Test {
 protected:
  std::vector<labelled_flow> flows = toy::six_protocols(1);
  trial_set trials = *run_trials(flows, {});
  evaluation evaluated{trials};
};

TEST_F(an_evaluation, reports_no_errors_for_clearly_distinct_protocols) {
  const auto card = evaluated.score({});
  EXPECT_EQ(card.flows, flows.size());
  EXPECT_DOUBLE_EQ(card.right, 1);
  EXPECT_NEAR(card.right_by_capture, 1, 1e-9);
}

TEST_F(an_evaluation, counts_an_abstention_as_neither_right_nor_wrong) {
  const auto card = evaluated.score({}, {.threshold = 1.1});
  EXPECT_EQ(card.right + card.wrong, 0);
}

TEST_F(an_evaluation, counts_every_answer_for_a_left_out_label_as_wrong) {
  const auto card = evaluated.score({.foreign = true, .labels_left_out = true}, {.threshold = 0});
  EXPECT_EQ(card.flows, flows.size());
  EXPECT_DOUBLE_EQ(card.wrong, 1);
}

}  // namespace
}  // namespace troupe::classifier
