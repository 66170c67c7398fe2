#pragma once

#include <troupe/payload.hpp>

#include "actors/modules/rollouts/answer_tally.hpp"

// Looks into the responses of models. They need not have passed `payload::check`. It uses only the data members
// of `payload`, so that rollouts link without Protobuf.

namespace troupe::rollouts {

inline constexpr std::size_t max_profiled_json_bytes = 256U
                                                       << 10U;     // A longer text counts as bytes.
inline constexpr std::size_t max_profiled_elements = 16'384;       // of each tensor
inline constexpr std::size_t max_compared_json_bytes = 4U << 20U;  // Longer texts must be equal.

/// A tensor is read like nested lists. `seed` chooses the value that stands for a list. If the answer is one of
/// `chunks` of a stream, their number is the length of the field "(stream)".
[[nodiscard]] answer_profile profile_of(const payload& answer, std::uint64_t seed,
                                        std::uint64_t chunks = 0);

/// See `rollout_options`.
struct answer_tolerance {
  double tolerance = 1e-5;
  std::vector<std::string> ignored_fields = {};
};

/// Whole numbers must be equal, NaN equals NaN, and the order of members and tensors does not matter.
[[nodiscard]] bool are_answers_close(const payload& first, const payload& second,
                                     const answer_tolerance& rules);

}  // namespace troupe::rollouts
