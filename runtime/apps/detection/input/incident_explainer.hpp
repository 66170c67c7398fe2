#pragma once

#include "actors/apps/detection/base/incident.hpp"
#include "actors/apps/explanation/decision.hpp"

namespace troupe::explanation {

/// How the vote came to an incident.
struct vote_explanation {
  std::vector<std::string> reasons = {};
  std::vector<path_step> path = {};
};

[[nodiscard]] vote_explanation explain_vote(const detection::incident& alert);

/// Explains a model's reason for `alert`, which must have `explain`. The members of the model are the groups
/// of its features.
[[nodiscard]] decision explain_suspicion(const detection::incident& alert,
                                         const detection::evidence& reason);

}  // namespace troupe::explanation
