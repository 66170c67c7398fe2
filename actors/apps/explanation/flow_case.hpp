#pragma once

#include "actors/apps/discovery/pipeline/classifier/classifier.hpp"
#include "actors/apps/explanation/decision.hpp"

namespace troupe::explanation {

/// A verdict that is to be explained.
struct flow_case {
  const classifier::classifier_model& model;
  classifier::flow_opening opening;  // with only the segments that were read
  std::size_t label = 0;
  std::optional<std::size_t> runner_up = {};
};

}  // namespace troupe::explanation
