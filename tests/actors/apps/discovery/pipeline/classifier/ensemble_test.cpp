#include "actors/apps/discovery/pipeline/classifier/ensemble.hpp"

#include <gtest/gtest.h>

#include <cmath>
#include <cstdint>
#include <numeric>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/labelled_flow.hpp"
#include "actors/apps/discovery/pipeline/classifier/training.hpp"
#include "tests/actors/apps/discovery/pipeline/classifier/toy_flows.hpp"

namespace troupe::classifier {
namespace {

constexpr std::uint64_t seed = 7;

flow_features only_anchored(std::vector<feature_key> keys) {
  flow_features features;
  features[0] = std::move(keys);
  return features;
}

TEST(vocabulary, features_of_the_same_flows_share_a_pattern) {
  const std::vector<flow_features> flows{only_anchored({10, 20, 30}), only_anchored({20, 30, 40})};
  const auto learnt = learn_vocabulary(flows);
  EXPECT_EQ(learnt.patterns.size(), 3U);
  EXPECT_EQ(learnt.vocab.find(20), learnt.vocab.find(30));
  EXPECT_NE(learnt.vocab.find(10), learnt.vocab.find(40));
  EXPECT_EQ(learnt.vocab.find(11), no_pattern);
  const auto& shared = learnt.patterns[learnt.vocab.find(20)];
  EXPECT_EQ(shared.feature_count, 2U);
  EXPECT_EQ(shared.flows, (std::vector<std::uint32_t>{0, 1}));
}

TEST(vocabulary, an_empty_vocabulary_finds_no_pattern) {
  EXPECT_EQ(vocabulary().find(1), no_pattern);
  EXPECT_EQ(vocabulary(std::vector<vocabulary::entry>{}).find(1), no_pattern);
}

TEST(votes, captures_are_counted_not_flows) {
  const std::vector<flow_features> features(5, only_anchored({1}));
  const std::vector<flow_origin> origins{{0, 0}, {0, 0}, {0, 0}, {0, 1}, {1, 2}};
  const auto learnt = learn_vocabulary(features);
  const auto votes = learn_votes(learnt.patterns, origins, 2);
  EXPECT_EQ(votes.captures(0, 0), 2U);
  EXPECT_EQ(votes.captures(0, 1), 1U);
  EXPECT_EQ(votes.captures_of_label()[0], 2U);
}

TEST(votes, the_vote_of_a_feature_follows_the_documented_formula) {
  const std::vector<flow_features> features{only_anchored({1}), only_anchored({1, 2})};
  const std::vector<flow_origin> origins{{0, 0}, {0, 1}};
  const auto learnt = learn_vocabulary(features);
  const auto votes = learn_votes(learnt.patterns, origins, 1);
  const double rate = 2 / 2.5;
  EXPECT_NEAR(votes.vote(learnt.vocab.find(1), 0).exclusive, std::pow(rate / (rate + 0.09), 2),
              1e-6);
}

// The reference: sums the weights feature by feature and in double precision.
std::vector<double> plain_ridge_sums(const learnt_vocabulary& learnt, const ridge_model& ridge,
                                     std::span<const feature_key> keys) {
  std::vector<double> sums(ridge.label_count());
  for (const feature_key key : keys) {
    const pattern_id pattern = learnt.vocab.find(key);
    if (pattern == no_pattern) continue;
    for (std::size_t i = 0; i < sums.size(); ++i) {
      sums[i] +=
          double{ridge.scales()[pattern]} * ridge.weights()[std::size_t{pattern} * sums.size() + i];
    }
  }
  for (double& sum : sums) sum /= std::sqrt(static_cast<double>(keys.size()));
  return sums;
}

TEST(ridge, training_flows_get_their_own_label) {
  const std::vector<flow_features> features{only_anchored({1, 2, 3}), only_anchored({1, 2, 4}),
                                            only_anchored({7, 8, 3}), only_anchored({7, 8, 4})};
  const std::vector<flow_origin> origins{{0, 0}, {0, 1}, {1, 2}, {1, 3}};
  const auto learnt = learn_vocabulary(features);
  const auto ridge = learn_ridge(learnt.patterns, features, origins, 2);
  for (std::size_t flow = 0; flow < features.size(); ++flow) {
    const auto sums = plain_ridge_sums(learnt, ridge, features[flow][0]);
    const std::size_t own = origins[flow].label;
    EXPECT_GT(sums[own], 0.5);
    EXPECT_LT(sums[1 - own], 0.2);
  }
}

// With one flow and one label the solution is (1 + lambda) a = 1, so the value is 1 / 1.5.
TEST(ridge, one_flow_has_the_value_of_the_closed_form) {
  const std::vector<flow_features> features{only_anchored({1, 2, 3, 4})};
  const std::vector<flow_origin> origins{{0, 0}};
  const auto learnt = learn_vocabulary(features);
  const auto ridge = learn_ridge(learnt.patterns, features, origins, 1);
  EXPECT_NEAR(plain_ridge_sums(learnt, ridge, features[0][0])[0], 1 / 1.5, 0.01);
}

class scoring : public testing::Test {
 protected:
  scoring() : flows(toy::six_protocols(seed)), features(features_of(flows)) {
    std::vector<std::uint32_t> all(flows.size());
    std::iota(all.begin(), all.end(), 0U);
    ensemble = train_ensemble(flows, features, all);
  }

  ensemble_scores score(const labelled_flow& flow, bool at_once) const {
    flow_scorer scorer(ensemble);
    feature_set set;
    set.restart();
    for (const segment& segment : used_segments(flow.opening)) {
      set.add_message(flow.view().payload(segment), segment.wire_size);
      if (!at_once) scorer.add(set);
    }
    scorer.add(set);
    return scorer.scores();
  }

  std::vector<labelled_flow> flows;
  std::vector<flow_features> features;
  ensemble_model ensemble;
};

TEST_F(scoring, adding_messages_one_by_one_or_all_at_once_gives_the_same_scores) {
  for (const labelled_flow& flow : flows) {
    const auto stepwise = score(flow, false);
    const auto at_once = score(flow, true);
    for (std::size_t i = 0; i < ensemble.labels.size(); ++i) {
      EXPECT_NEAR(stepwise.ridge[i], at_once.ridge[i], 1e-5);
    }
  }
}

TEST_F(scoring, restart_removes_the_features_of_the_previous_flow) {
  flow_scorer scorer(ensemble);
  feature_set set;
  const auto score_of = [&](const labelled_flow& flow) {
    set.restart();
    scorer.restart();
    for (const segment& segment : used_segments(flow.opening)) {
      set.add_message(flow.view().payload(segment), segment.wire_size);
    }
    scorer.add(set);
    return scorer.scores();
  };
  const auto before = score_of(flows.front());
  EXPECT_NE(score_of(flows.back()).ridge, before.ridge);
  EXPECT_EQ(score_of(flows.front()).ridge, before.ridge);
}

}  // namespace
}  // namespace troupe::classifier
