#pragma once

#include <troupe/discovery/request.hpp>

#include "actors/apps/discovery/pipeline/classifier/classifier.hpp"
#include "actors/apps/explanation/network_questions.hpp"

namespace troupe::explanation {

struct explanation_context {
  // The models that made the result. Without one, its part is labelled as missing.
  std::shared_ptr<const classifier::classifier_model> classifier = {};
  std::shared_ptr<const grammar::grammar_model> grammar = {};
  std::uint64_t seed = 0;  // of the request
  std::size_t max_format_decisions = 12;
  time_check has_time = [](duration) { return true; };
};

/// Explains the best flow of each candidate for the group's protocol, then the keywords and the borders.
/// It asks `has_time` before each piece of work, and labels what it leaves out.
[[nodiscard]] group_explanation explain_group(const traffic_group& group,
                                              const discovery_result& answer,
                                              const explanation_context& context);

}  // namespace troupe::explanation
