#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "actors/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// Where a checksum stands in every message, and how it is written.
struct checksum_position {
  bool in_trailer = true;
  std::uint32_t distance = 0;  // of its first byte from the start or, in a trailer, from the end
  std::uint32_t width = 1;     // bytes on the wire
  checksum_relation::encoding written = checksum_relation::encoding::binary;

  /// Returns its offset in a message of `size` bytes, or `nullopt` if the message is too short.
  [[nodiscard]] std::optional<std::uint32_t> offset_in(std::size_t size) const {
    if (size < distance + (in_trailer ? 1 : width)) return std::nullopt;
    return in_trailer ? static_cast<std::uint32_t>(size) - distance : distance;
  }
  [[nodiscard]] std::uint32_t bits() const {
    return (written == checksum_relation::encoding::hex ? 4 : 8) * width;
  }
};

/// Returns the number of bytes, at most 4, with which nine of ten messages end alike.
[[nodiscard]] std::uint32_t end_mark_size(std::span<const bytes_view> messages);

/// Returns the positions whose bytes vary enough for a checksum, the likeliest first. `messages` are
/// different from each other and in the order of the capture.
[[nodiscard]] std::vector<checksum_position> checksum_positions(
    std::span<const bytes_view> messages);

}  // namespace troupe::grammar
