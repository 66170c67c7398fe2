#include "actors/apps/discovery/pipeline/classifier/opening.hpp"

#include <algorithm>
#include <array>

namespace troupe::classifier {

std::span<const std::uint8_t> flow_opening::payload(const segment& segment) const {
  if (segment.offset >= bytes.size()) return {};
  const std::size_t used_bytes = std::min<std::size_t>(
      {segment.size, bytes.size() - segment.offset, used_limit::segment_bytes});
  return bytes.subspan(segment.offset, used_bytes);
}

flow_opening opening_of(const traffic_group& group, const flow& flow) {
  return {flow.l4, flow.opening, group.opening_bytes, {flow.client_port, flow.server_port}};
}

std::vector<segment> used_segments(std::span<const segment> opening) {
  std::vector<segment> used;
  used.reserve(2 * used_limit::segments_per_direction);
  std::array<std::uint32_t, 2> counts{};
  for (const segment& segment : opening) {
    std::uint32_t& count = counts[segment.dir == direction::client_to_server ? 0 : 1];
    if (count == used_limit::segments_per_direction) continue;
    ++count;
    used.push_back(segment);
  }
  return used;
}

bool is_decision_point(std::size_t segments_seen, std::size_t segment_count) noexcept {
  return segments_seen == segment_count ||
         std::ranges::find(early_decision_points, segments_seen) != std::end(early_decision_points);
}

}  // namespace troupe::classifier
