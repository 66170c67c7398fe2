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

}  // namespace
}  // namespace troupe::detection
