#pragma once

#include <troupe/rng.hpp>

#include "actors/apps/detection/base/feature.hpp"

namespace troupe::detection {

/// Captures and logs of flows both have these.
inline constexpr std::array forest_features{
    feature::duration,     feature::sent_packets,        feature::received_packets,
    feature::sent_bytes,   feature::received_bytes,      feature::byte_ratio,
    feature::source_flows, feature::source_failed_ratio, feature::source_new_peers,
    feature::source_ports, feature::target_flows,        feature::target_sources};

/// A forest is fitted to a sample of this size.
inline constexpr std::size_t forest_sample_flows = 2'048;

/// The logarithms of `forest_features`; -1 is missing.
using forest_point = std::array<float, forest_features.size()>;

/// Returns `nullopt` if most of the features are missing.
[[nodiscard]] std::optional<forest_point> forest_point_of(const measured_flow& flow);

/// A random sample of the flows of a network. It has no address, port or time.
struct flow_sample {
  /// Beyond `remembered_flows`, older flows fade from the sample.
  void add(const forest_point& flow, rng& random, std::uint64_t remembered_flows = UINT64_MAX);
  [[nodiscard]] bool is_full() const { return points.size() == forest_sample_flows; }

  std::vector<forest_point> points = {};
  std::uint64_t flows = 0;  // that were added
};

}  // namespace troupe::detection
