#include "actors/detection/models/flow_model.hpp"

#include <gtest/gtest.h>
#include <troupe/rng.hpp>

#include "actors/detection/models/flow_forest.hpp"
#include "tests/actors/trees/small_model.hpp"

namespace troupe::detection {
namespace {

TEST(flow_model, binds_features_by_name_and_abstains_without_them) {
  flow_batch batch(3);
  batch[0].features[feature::duration] = 10;
  batch[1].features[feature::duration] = 11;
  const findings found = flow_model::read("ddos", test::small_model())->evaluate(batch);
  ASSERT_EQ(found.suspicions.size(), 1U);
  EXPECT_EQ(found.suspicions[0].flow, 1U);
  EXPECT_EQ(found.suspicions[0].kind, threat::flood);
  EXPECT_NEAR(found.suspicions[0].measurements[0].value, 0.982, 0.001);
  EXPECT_EQ(found.abstentions, 1U);
}

TEST(flow_model, a_model_with_other_features_or_without_probabilities_is_rejected) {
  EXPECT_FALSE(flow_model::read("ddos", test::small_model("duration", "height")));
  EXPECT_FALSE(flow_model::read("ddos", test::small_model("duration", "dns_labels")));
  EXPECT_FALSE(flow_model::read("ddos", test::small_model("binary", "regression")));
}

TEST(flow_model, the_shipped_models_fit_the_features_and_cannot_be_swapped) {
  EXPECT_TRUE(flow_model::load("ddos", TROUPE_SOURCE_DIR "/config/models/ddos.model"));
  EXPECT_TRUE(flow_model::load("malware", TROUPE_SOURCE_DIR "/config/models/malware.model"));
  EXPECT_FALSE(flow_model::load("malware", TROUPE_SOURCE_DIR "/config/models/ddos.model"));
}

TEST(flow_forest, abstains_until_it_is_fitted_and_then_finds_an_outlier) {
  rng random(1);
  const auto batch = std::make_shared<flow_batch>(5'000);
  for (measured_flow& flow : *batch)
    std::ranges::generate(flow.features.values, [&] {
      return static_cast<float>(random.between(9, 50) + random.between(9, 50));
    });
  batch->back().features.values.fill(1);
  const findings found = *forest_engine().evaluate(batch);
  EXPECT_EQ(found.abstentions, forest_sample_flows);
  ASSERT_FALSE(found.suspicions.empty());
  EXPECT_EQ(found.suspicions.back().flow, 4'999U);
  EXPECT_LE(found.suspicions.size(), 10U);
}

TEST(flow_model, its_explanation_adds_up_to_the_log_odds) {
  const flow_model model = *flow_model::read("ddos", test::small_model());
  feature_row row;
  row[feature::duration] = 11;
  const model_explanation explained = model.explain(row);
  EXPECT_NEAR(1 / (1 + std::exp(-explained.value)), *model.probability(row), 1e-6);
  EXPECT_EQ(explained.features.at(0).name, "duration");
}

TEST(flow_forest, its_explanation_adds_up_and_leaves_out_a_feature_that_never_varies) {
  rng random(1);
  const auto batch = std::make_shared<flow_batch>(3'000);
  for (measured_flow& flow : *batch)
    for (float& value : flow.features.values)
      value = static_cast<float>(random.between(9, 50) + random.between(9, 50));
  batch->back().features.values.fill(1);
  for (measured_flow& flow : *batch) flow.features[feature::duration] = 1;
  const findings found = *forest_engine(0, true).evaluate(batch);
  ASSERT_FALSE(found.suspicions.empty());
  const model_explanation explained = found.suspicions.back().explain();
  EXPECT_NEAR(std::exp2(explained.value), found.suspicions.back().measurements[0].value, 1e-6);
  EXPECT_EQ(explained.features.size(), 11U);
}

}  // namespace
}  // namespace troupe::detection
