#pragma once

#include <span>

#include "actors/apps/discovery/ingest/frames/frame_check.hpp"

namespace troupe::frames {

/// Returns the one of `algorithms` that holds for most of some frames, if one holds for half of them.
[[nodiscard]] std::optional<checksum_field> find_checksum(
    std::span<const std::string_view> frames, const framing& rule,
    std::span<const running_checksum> algorithms);

/// Proposes rules for frames without a mark. It tries the common `algorithms` over every short range of the first
/// bytes, and looks at what the ranges with a right one have in common: a length, a size, or their distance.
[[nodiscard]] std::vector<framing> checked_candidates(std::string_view bytes,
                                                      std::span<const running_checksum> algorithms);

/// Asks the search of `troupe checksum` for the checksum of the frames that a rule without one has cut. It takes
/// milliseconds, and up to a second if it is thorough.
[[nodiscard]] std::optional<checksum_field> solve_checksum(std::span<const std::string_view> frames,
                                                           const framing& rule, bool is_thorough);

}  // namespace troupe::frames
