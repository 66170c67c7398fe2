#include "actors/apps/discovery/pipeline/classifier_members/members.hpp"

#include <gtest/gtest.h>

#include "tests/actors/apps/discovery/pipeline/classifier/toy_flows.hpp"

namespace troupe::classifier {
namespace {

TEST(members, each_learns_distinct_protocols_and_adds_its_inputs) {
  auto flows = toy::six_protocols(1);
  flows.resize(flows.size() / 2);
  const training_options options{.left_out_groups = 1};
  for (const auto train : {train_convolutional, train_recurrent}) {
    auto set = *run_trials(flows, options);
    EXPECT_GE(add_member(set, train, options), 0.9);
    EXPECT_EQ(calibrate(set).weights.size(), label_candidate::input_count + 2);
  }
}

}  // namespace
}  // namespace troupe::classifier
