#pragma once

#include "actors/apps/detection/models/flow_model.hpp"

namespace troupe::detection {

/// Makes up flows like those that a model was trained on, which a node does not have. Each takes a path
/// through all trees, and each branch as often as the training data did. With the model's own answers, they keep
/// further training from undoing what it knows.
[[nodiscard]] std::vector<feature_row> rehearsal_rows(const flow_model& model, std::size_t count,
                                                      std::uint64_t seed);

}  // namespace troupe::detection
