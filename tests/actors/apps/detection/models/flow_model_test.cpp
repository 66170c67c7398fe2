#include "actors/apps/detection/models/flow_model.hpp"

#include <gtest/gtest.h>
#include <troupe/rng.hpp>

#include <bit>

#include "actors/apps/detection/models/forest_learner.hpp"
#include "tests/actors/trees/small_model.hpp"
#include "tests/support/paths.hpp"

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
  EXPECT_TRUE(flow_model::load("ddos", source_path("config/models/ddos.model")));
  EXPECT_TRUE(flow_model::load("malware", source_path("config/models/malware.model")));
  EXPECT_FALSE(flow_model::load("malware", source_path("config/models/ddos.model")));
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
  const findings found = *forest_engine({}, true).evaluate(batch);
  ASSERT_FALSE(found.suspicions.empty());
  const model_explanation explained = found.suspicions.back().explain();
  EXPECT_NEAR(std::exp2(explained.value), found.suspicions.back().measurements[0].value, 1e-6);
  EXPECT_EQ(explained.features.size(), 11U);
}

flow_batch varied_flows(std::size_t count) {
  rng random(count);
  flow_batch batch(count);
  for (measured_flow& flow : batch)
    for (float& value : flow.features.values) value = static_cast<float>(random.between(9, 500));
  return batch;
}

forest_ptr first_forest() {
  return forest_learner().learn(varied_flows(forest_sample_flows)).at(forest_sample_flows);
}

TEST(a_stored_forest, gives_the_same_scores_and_learning_goes_on_from_it) {
  const forest_ptr fitted = first_forest();
  const forest_ptr restored = *flow_forest::read(fitted->bytes());
  EXPECT_EQ(restored->threshold(), fitted->threshold());
  const flow_batch later = varied_flows(3'000);
  for (const measured_flow& flow : later)
    ASSERT_EQ(restored->score(*forest_point_of(flow)), fitted->score(*forest_point_of(flow)));
  const forest_schedule forests = forest_learner(restored).learn(later);
  EXPECT_EQ(evaluate_forests(forests, later, false).abstentions, 0U);
  EXPECT_EQ(forests.at(forest_sample_flows)->sample().flows, 2 * forest_sample_flows);
}

TEST(a_stored_forest, is_rejected_if_it_is_foreign_cut_changed_newer_or_impossible) {
  const std::string whole = first_forest()->bytes();
  const auto with_valid_checksum = [&](std::size_t offset, std::string_view part) {
    std::string bytes = whole.substr(0, whole.size() - 8).replace(offset, part.size(), part);
    const auto sum = std::bit_cast<std::array<char, 8>>(anomalies::checksum_of(bytes));
    return bytes.append(sum.begin(), sum.end());
  };
  const std::vector<std::pair<std::string, std::string>> cases{
      {"", "no forest"},
      {test::small_model(), "no forest"},
      {whole.substr(0, 6), "cut or damaged"},
      {whole.substr(0, whole.size() - 1), "cut or damaged"},
      {std::string(whole).replace(5'000, 3, "abc"), "cut or damaged"},
      {with_valid_checksum(8, "\2"), "the format 2"},
      {with_valid_checksum(22, "\xff\xff"), "impossible"},  // the threshold
      {with_valid_checksum(1'097, "\x0c"), "impossible"},   // the feature of the first root
      {with_valid_checksum(whole.size() - 10, "\xff\xff"), "impossible"}};  // the sample
  for (const auto& [bytes, reason] : cases) {
    const result<forest_ptr> forest = flow_forest::read(bytes);
    ASSERT_FALSE(forest) << reason;
    EXPECT_NE(forest.error().text.find(reason), std::string::npos) << forest.error().text;
  }
}

TEST(a_forest_learner, does_not_depend_on_where_batches_end) {
  const flow_batch flows = varied_flows(4'100);
  forest_learner learner;
  forest_ptr last;
  for (const measured_flow& flow : flows) last = learner.learn({flow}).at(0);
  EXPECT_TRUE(last->bytes() == forest_learner().learn(flows).at(4'096)->bytes());
}

}  // namespace
}  // namespace troupe::detection
