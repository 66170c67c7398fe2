#include "runtime/apps/detection/input/incident_explainer.hpp"

#include <gtest/gtest.h>

#include <cmath>

namespace troupe::explanation {
namespace {

detection::incident flood_with(const detection::model_explanation& terms) {
  using namespace detection;
  return {
      .kind = threat::flood,
      .reasons = {{.engine = engine_kind::statistics, .kind = threat::flood, .detector = "many"},
                  {.engine = engine_kind::models,
                   .kind = threat::flood,
                   .detector = "ddos",
                   .explain = [terms] { return terms; }}}};
}

decision explained_terms(const detection::model_explanation& terms) {
  const detection::incident alert = flood_with(terms);
  return explain_suspicion(alert, alert.reasons.back());
}

TEST(incident_explainer, the_parts_of_the_confidence_are_the_shapley_values_of_the_groups) {
  const decision explained =
      explained_terms({"log2 of isolation",
                       -3,
                       -1,
                       {{"duration", 7, 2}, {"target_flows", 2, -1}, {"sent_bytes", 9, 1}}});
  // The scores are 1/8 without a group, 1 with the volume, 1/16 with the target, and 1/2 with both.
  EXPECT_DOUBLE_EQ(explained.confidence, 0.5);
  ASSERT_EQ(explained.confidence_parts.size(), 3U);
  EXPECT_EQ(explained.confidence_parts[0].name, "volume");
  EXPECT_DOUBLE_EQ(explained.confidence_parts[0].value, 21.0 / 32);
  EXPECT_DOUBLE_EQ(explained.confidence_parts[1].value, -9.0 / 32);
  EXPECT_DOUBLE_EQ(explained.confidence_parts[2].value, 4.0 / 32);
  EXPECT_EQ(explained.reasons.at(2),
            "The runner-up is ordinary traffic with 50.0 %: target_flows = 2 speaks for it, and "
            "sent_bytes = 9 is a further sign against it.");
}

TEST(incident_explainer, a_model_of_one_leaf_has_only_its_expected_value) {
  const decision explained = explained_terms({"log-odds", std::log(19), std::log(19), {}});
  ASSERT_EQ(explained.confidence_parts.size(), 1U);
  EXPECT_NEAR(explained.confidence_parts[0].value, 0.95, 1e-12);
  EXPECT_EQ(explained.reasons.size(), 2U);
}

TEST(incident_explainer, says_whether_the_vote_needed_a_model) {
  detection::incident alert = flood_with({});
  EXPECT_EQ(
      explain_vote(alert).reasons,
      (std::vector<std::string>{"The vote passed because the engines models and statistics agree.",
                                "Without the models there would be no alert."}));
  alert.reasons[0].is_sure = true;
  EXPECT_EQ(explain_vote(alert).reasons[1], "The evidence would suffice without the models.");
  alert.reasons[1].kind = detection::threat::anomaly;
  EXPECT_EQ(explain_vote(alert).path[1].passed, "anomaly, without a vote");
}

}  // namespace
}  // namespace troupe::explanation
