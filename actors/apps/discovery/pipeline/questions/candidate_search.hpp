#pragma once

#include "actors/apps/discovery/pipeline/questions/compared_group.hpp"

namespace troupe::questions {

struct found_candidates {
  std::vector<candidate_difference>
      candidates;                  // several may read the same bytes in different ways
  std::size_t restless_bytes = 0;  // those that move within a class and a recording
};

/// Weighs the presence of a group, the sizes of its messages, each inferred field, and each byte: in all messages,
/// in each type, in ever finer classes, and among twins. `message_counts` has the messages of each recording, in all groups.
[[nodiscard]] found_candidates search_candidates(const compared_group& group,
                                                 std::span<const std::size_t> message_counts,
                                                 const cancellation& is_cancelled = {});

}  // namespace troupe::questions
