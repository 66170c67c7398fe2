#pragma once

#include <span>

#include "actors/apps/discovery/ingest/frames/framing.hpp"

namespace troupe::frames {

/// Returns the checksum that holds for most of some frames, if one holds for half of them.
[[nodiscard]] std::optional<checksum_field> find_checksum(std::span<const std::string_view> frames,
                                                          const framing& rule);

/// Proposes rules for frames without a mark. It tries the common checksums over every short range of the first
/// bytes, and looks at what the ranges with a right one have in common: a length, a size, or their distance.
[[nodiscard]] std::vector<framing> checked_candidates(std::string_view bytes);

}  // namespace troupe::frames
