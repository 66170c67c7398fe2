#include <gtest/gtest.h>

#include "actors/apps/discovery/coordinator/discovery_run.hpp"

namespace troupe::discovery {
namespace {

/// A result whose stages are all done. Each test adds the findings that it needs.
class confidence_test : public testing::Test {
 protected:
  confidence_test() {
    for (const auto stage : all_stages) {
      result.stages.push_back({.stage = stage, .state = stage_report::outcome::done, .reason = {}});
    }
    grammar->confidence = 0.8;
    parse->messages = 4;
    parse->parsed = 3;
    protocol->overall.label = "dns";
    protocol->overall.confidence = 0.9;
    validity->messages = 10;
    validity->valid = 3;
  }

  discovery_result result;
  std::shared_ptr<format> grammar = std::make_shared<format>();
  std::shared_ptr<parse_report> parse = std::make_shared<parse_report>();
  std::shared_ptr<classification> protocol = std::make_shared<classification>();
  std::shared_ptr<validation> validity = std::make_shared<validation>();
};

TEST_F(confidence_test, is_the_mean_of_the_parts_that_are_there) {
  EXPECT_EQ(confidence_of(result), 0);
  result.found.grammar = grammar;
  EXPECT_DOUBLE_EQ(confidence_of(result), 0.8);
  result.found.parse = parse;
  EXPECT_DOUBLE_EQ(confidence_of(result), 0.6);
  result.found.protocol = protocol;
  EXPECT_DOUBLE_EQ(confidence_of(result), (0.6 + 0.9) / 2);
  result.found.validity = validity;
  EXPECT_DOUBLE_EQ(confidence_of(result), (0.8 * 0.3 + 0.9) / 2);
  validity->valid = 10;  // That is no evidence.
  EXPECT_DOUBLE_EQ(confidence_of(result), (0.6 + 0.9) / 2);
}

TEST_F(confidence_test, an_abstention_and_reports_without_messages_are_no_parts) {
  result.found = {nullptr, grammar, parse, protocol, validity};
  protocol->overall.label.reset();
  parse->messages = parse->parsed = validity->messages = validity->valid = 0;
  EXPECT_DOUBLE_EQ(confidence_of(result), 0.8);
  parse->messages = validity->messages = 1;
  validity->valid = 1;
  EXPECT_DOUBLE_EQ(confidence_of(result), 0);
}

TEST_F(confidence_test, is_multiplied_by_the_fraction_of_wanted_stages_that_are_done) {
  result.found.grammar = grammar;
  result.stages[3].state = stage_report::outcome::cut_short;
  result.stages[4].state = stage_report::outcome::skipped;
  result.stages[4].wanted = false;
  EXPECT_DOUBLE_EQ(confidence_of(result), 0.8 * 3 / 4);
}

TEST_F(confidence_test, a_run_concludes_with_the_confidence_of_its_findings) {
  discovery_request request;
  request.only_stages = {stage_id::classifier};
  const time_point start{};
  discovery_run run(request, {}, start, start + request.budget, {}, {});
  result.found.protocol = protocol;
  run.answered(run.next(start).at(0), result.found, {{stage_id::classifier, {}, false, {}}});
  EXPECT_DOUBLE_EQ(run.conclude(start).confidence, 0.9);
}

}  // namespace
}  // namespace troupe::discovery
