#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// Where a checksum stands in every message, and how it is written.
struct checksum_position {
  bool in_trailer = true;
  std::uint32_t distance = 0;  // of its first byte from the start or, in a trailer, from the end
  std::uint32_t width = 1;     // bytes on the wire
  checksum_relation::encoding written = checksum_relation::encoding::binary;
  std::uint32_t partial_bits = 0;  // for `low_bits` and `high_bits`
  bool is_inner = false;           // data follows that the checksum does not cover

  /// Whether it stands at a fixed offset and covers only bytes before it.
  [[nodiscard]] bool ends_range() const { return is_inner && !in_trailer; }

  /// Returns its offset in a message of `size` bytes, or `nullopt` if the message is too short.
  [[nodiscard]] std::optional<std::uint32_t> offset_in(std::size_t size) const {
    if (size < distance + (in_trailer ? 1 : width)) return std::nullopt;
    return in_trailer ? static_cast<std::uint32_t>(size) - distance : distance;
  }
  /// Returns the value of its bytes, or `nullopt` if they are not digits of its encoding.
  [[nodiscard]] std::optional<std::uint64_t> value_of(bytes_view bytes, byte_order order) const;
  [[nodiscard]] std::uint32_t bits() const {
    if (partial_bits > 0) return partial_bits;
    return (written == checksum_relation::encoding::hex ? 4 : 8) * width;
  }
};

/// The last offset at which a checksum in the middle of a message is looked for.
inline constexpr std::uint32_t max_inner_offset = 64;

enum class position_set : std::uint8_t {
  trailer,       // at the end, or before an end mark
  header,        // in the first bytes, over the whole message or what follows
  inner,         // behind its range, and before other data
  trailer_bits,  // a part of one byte
  header_bits,
};

/// Returns the number of bytes, at most 4, with which nine of ten messages end alike.
[[nodiscard]] std::uint32_t end_mark_size(std::span<const bytes_view> messages);

/// Returns the positions whose bytes vary enough for a checksum, the likeliest first. `messages` are
/// different from each other and in the order of the capture.
[[nodiscard]] std::vector<checksum_position> checksum_positions(
    std::span<const bytes_view> messages, position_set wanted);

}  // namespace troupe::grammar
