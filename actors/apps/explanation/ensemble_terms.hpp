#pragma once

#include "actors/apps/explanation/flow_case.hpp"
#include "actors/apps/explanation/forest_shap.hpp"

namespace troupe::explanation {

/// Fills in the output, features, saliency and path of a decision that has its messages, and the parts of the
/// members in its confidence. Returns what speaks most against the runner-up.
[[nodiscard]] std::string explain_ensemble(const flow_case& flow, forest_shap& forest,
                                           decision& out);

}  // namespace troupe::explanation
