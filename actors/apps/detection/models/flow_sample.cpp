#include "actors/apps/detection/models/flow_sample.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::detection {

std::optional<forest_point> forest_point_of(const measured_flow& flow) {
  forest_point out;
  std::ranges::transform(forest_features, out.begin(), [&](feature id) {
    return flow.features[id] >= 0 ? std::log(1 + std::min(flow.features[id], 1e30F)) : -1;
  });
  const bool lacks_inputs = 2 * std::ranges::count(out, -1.0F) > std::ssize(out);
  if (lacks_inputs || flow.record.kind == record_kind::dns_message) return std::nullopt;
  return out;
}

void flow_sample::add(const forest_point& flow, rng& random, std::uint64_t remembered_flows) {
  const std::size_t slot = random.below(std::min(++flows, remembered_flows));
  if (!is_full()) {
    points.push_back(flow);
  } else if (slot < points.size()) {
    points[slot] = flow;
  }
}

}  // namespace troupe::detection
