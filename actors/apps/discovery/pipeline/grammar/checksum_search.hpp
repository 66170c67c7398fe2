#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "actors/apps/discovery/pipeline/grammar/checksum_position.hpp"

namespace troupe::grammar {

struct found_checksum {
  checksum_position position;
  byte_order order = byte_order::big;
  checksum_relation rule;

  /// False for a message in which it would cover no byte.
  [[nodiscard]] bool holds_in(bytes_view message) const;
};

/// The most bytes that stand before the range of a checksum in a trailer.
inline constexpr std::uint32_t max_skipped_bytes = 12;

enum class checksum_extent : std::uint8_t {
  all_types,
  one_type,  // a shorter search, since it may be repeated for other types
  trailer,   // only at the end, as in a line of text
};

/// Finds the checksum of messages of all types, before anything is known about their fields. It
/// tries the catalogue at every position and over every likely range, and then solves for unknown
/// polynomials and initial values. Rare sums, unsent bytes, the middle of the messages, single bytes
/// of CRCs and digests come last.
/// A rule must hold in more than half of the different messages, and
/// in so many that chance is ruled out (docs/guides/checksums.md). The effort of `work` limits the search.
[[nodiscard]] std::optional<found_checksum> find_checksum(
    std::span<const scope> messages, const work_context& work,
    checksum_extent extent = checksum_extent::all_types);

}  // namespace troupe::grammar
