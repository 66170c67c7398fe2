#pragma once

#include "actors/apps/discovery/pipeline/questions/compared_group.hpp"

namespace troupe::questions {

/// Keeps the best reading of each change, for at most 256 changes. Each gets its type, its condition, an example
/// with its nearest neighbour, and its final evidence.
[[nodiscard]] std::vector<candidate_difference> choose_candidates(
    const compared_group& group, std::vector<candidate_difference> candidates);

}  // namespace troupe::questions
