#pragma once

#include "actors/apps/explanation/decision.hpp"
#include "runtime/cli/style.hpp"

namespace troupe::cli {

/// Returns the reasons, the bytes in the colours of their saliency, the features and the path.
[[nodiscard]] std::string decision_report(const explanation::decision& explained,
                                          const style& style);
/// Without --full, the decisions of the format have only their reasons and bytes.
[[nodiscard]] std::string explanation_report(const explanation::group_explanation& explained,
                                             const style& style);

}  // namespace troupe::cli
