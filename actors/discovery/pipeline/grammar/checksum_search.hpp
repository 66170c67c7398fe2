#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "actors/discovery/pipeline/grammar/checksum_position.hpp"

namespace troupe::grammar {

struct found_checksum {
  checksum_position position;
  byte_order order = byte_order::big;
  checksum_relation rule;

  [[nodiscard]] bool holds_in(bytes_view message) const;
};

/// Finds the checksum of messages of all types, before anything is known about their fields. It
/// tries the catalogue at every position and over every likely range, and then solves for unknown
/// polynomials and initial values. A rule must hold in more than half of the different messages, and
/// in so many that chance is ruled out (docs/checksums.md). The effort of `work` limits the search.
[[nodiscard]] std::optional<found_checksum> find_checksum(std::span<const scope> messages,
                                                          const work_context& work);

/// Returns the checksum as it holds in most of these messages of one type. Its range may begin
/// elsewhere, since some protocols have a start mark in one direction only.
[[nodiscard]] std::optional<found_checksum> adapt_checksum(found_checksum checksum,
                                                           std::span<const scope> messages);

/// Describes the checksum as a field of these messages.
[[nodiscard]] field describe_checksum(const found_checksum& checksum,
                                      std::span<const scope> messages);

}  // namespace troupe::grammar
