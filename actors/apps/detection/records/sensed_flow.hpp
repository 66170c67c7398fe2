#pragma once

#include <cmath>

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

/// A record as one sensor wrote it, before copies are dropped and directions are joined.
struct sensed_flow {
  flow_record flow = {};
  std::uint64_t exporter = 0;  // a hash of its name; 0 for a log that has whole flows
  traffic_time export_time{0};
  std::uint64_t sample = 0;  // tells the samples of single packets apart; 0 for any other record
  bool awaits_rate = false;  // The exporter may still announce that it samples.
};

using sensed_sink = std::function<void(sensed_flow&&)>;

[[nodiscard]] inline std::uint64_t exporter_id(std::string_view name) {
  return std::hash<std::string_view>()(name) | 1U;
}

[[nodiscard]] inline bool has_one_direction(const flow_record& flow) {
  return std::isnan(flow.received.packets) && std::isnan(flow.received.bytes) &&
         std::isnan(flow.received.payload_bytes);
}

}  // namespace troupe::detection
