#pragma once

#include "actors/trees/ensemble.hpp"

namespace troupe::trees {

/// Returns the Shapley value of each feature and then the expected raw score; together they are the
/// raw score of the row for this output. The values are those of TreeSHAP (Lundberg, Erion and Lee,
/// 2018): without a feature, a row follows both branches as the training rows did.
[[nodiscard]] std::vector<double> contributions(const ensemble& model, std::span<const double> row,
                                                std::size_t output = 0);

/// The same for the sum of any trees over the row's features, of which none is deeper than `depth`.
[[nodiscard]] std::vector<double> contributions(std::span<const tree> trees, std::size_t depth,
                                                std::span<const double> row);

}  // namespace troupe::trees
