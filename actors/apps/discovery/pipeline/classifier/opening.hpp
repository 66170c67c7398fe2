#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <troupe/discovery/traffic.hpp>

namespace troupe::classifier {

/// The beginning of one flow, which is all that the classifier reads. It does not own the data that
/// it refers to.
struct flow_opening {
  transport l4 = transport::none;
  std::span<const segment> segments;
  std::span<const std::uint8_t> bytes;      // segment::offset is an index into these
  std::array<std::uint16_t, 2> ports = {};  // 0 if they are not known

  /// The segment's payload, of which at most `used_limit::segment_bytes` are returned.
  [[nodiscard]] std::span<const std::uint8_t> payload(const segment& segment) const;
};

[[nodiscard]] flow_opening opening_of(const traffic_group& group, const flow& flow);

/// How much of an opening is used. A capture that keeps 160 bytes of a packet has about this much.
struct used_limit {
  static constexpr std::uint32_t segments_per_direction = 3;
  static constexpr std::uint32_t segment_bytes = 96;
};

/// The segments that are used, in order: the first three of each direction.
[[nodiscard]] std::vector<segment> used_segments(std::span<const segment> opening);

/// The classifier may decide after these numbers of used segments, and always after the last one.
inline constexpr std::uint32_t early_decision_points[] = {1, 2, 4};

[[nodiscard]] bool is_decision_point(std::size_t segments_seen, std::size_t segment_count) noexcept;

}  // namespace troupe::classifier
