// Tests training and classification with real captures. The validations are those of the model card
// (config/models/classifier.md).

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/evaluation.hpp"
#include "actors/apps/discovery/pipeline/classifier/generic_text.hpp"
#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"
#include "tests/actors/apps/discovery/pipeline/classifier/real_flows.hpp"
#include "tests/support/paths.hpp"

namespace troupe::classifier {
namespace {

class labelled_traffic : public testing::Test {
 protected:
  static void SetUpTestSuite() {
    if (!has_labelled_captures()) return;
    auto loaded = read_labelled_captures();
    if (loaded) data_ = std::make_unique<labelled_folder>(*std::move(loaded));
  }
  static void TearDownTestSuite() { data_.reset(); }

  void SetUp() override {
    if (!has_labelled_captures()) GTEST_SKIP() << "no captures in " << labelled_captures();
    ASSERT_NE(data_, nullptr) << "the captures in " << labelled_captures() << " cannot be read";
  }

  static std::unique_ptr<labelled_folder> data_;  // read once for all tests
};

std::unique_ptr<labelled_folder> labelled_traffic::data_;

TEST_F(labelled_traffic, all_labelled_flows_are_found) {
  EXPECT_EQ(data_->problems, std::vector<std::string>());
  EXPECT_EQ(data_->flows.size() + data_->declared_flows, 2654U);  // the rows of tier A
  EXPECT_EQ(data_->declared_flows, 27U);                          // tunnels and ESP
}

TEST_F(labelled_traffic, flows_of_unseen_sources_are_named_correctly_or_not_at_all) {
  auto flows = data_->flows;
  std::ranges::move(make_up_generic_text(1), std::back_inserter(flows));
  const auto trials = *run_trials(flows, {});
  const evaluation evaluated(trials);
  EXPECT_GE(evaluated.score({}).right, 0.93);
  EXPECT_LE(evaluated.score({}).wrong, 0.015);
  EXPECT_GE(evaluated.score({.ports = port_view::hidden}).right, 0.86);
  EXPECT_LE(evaluated.score({.foreign = true}).wrong, 0.04);
  EXPECT_GE(evaluated.score({.foreign = std::nullopt}).right_if_sure, 0.97);
}

TEST_F(labelled_traffic, the_shipped_model_names_most_of_its_training_flows_correctly) {
  const auto loaded = load_model(source_path("config/models/classifier.model"));
  ASSERT_TRUE(loaded) << loaded.error().text;
  flow_classifier classifier(*loaded);
  std::size_t right = 0;
  std::size_t wrong = 0;
  for (const labelled_flow& flow : data_->flows) {
    const verdict answer = classifier.classify(flow.view());
    right += answer.label == flow.label ? 1U : 0U;
    wrong += answer.label && answer.label != flow.label ? 1U : 0U;
  }
  const auto all = static_cast<double>(data_->flows.size());
  EXPECT_GE(static_cast<double>(right) / all, 0.95);
  EXPECT_LE(static_cast<double>(wrong) / all, 0.01);
}

}  // namespace
}  // namespace troupe::classifier
