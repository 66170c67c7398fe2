#pragma once

// A stream as the sink of a pipeline. It has an item once the engines have seen all its flows, so the items whose flows
// wait for their other direction use up credit. If they would hold more than three quarters of `max_items`, or more
// than `max_waiting_bytes`, the flows of the oldest wait no longer.

#include <troupe/detection_input.hpp>
#include <troupe/pipeline.hpp>

#include "runtime/apps/detection/streams/stream_parts.hpp"

namespace troupe::detection {

inline constexpr std::size_t max_waiting_bytes = std::size_t{64} << 20U;

/// What the followed logs had at one time: whole flows by their start, and what could not be used.
struct log_round {
  std::vector<flow_record> flows = {};
  stream_counts losses = {};
  position_writer end = {};  // empty if no position has changed, or none is stored
};

/// For all that a record of a topic may hold. It has a piece only when the store has its findings and alerts.
[[nodiscard]] sink_of<traffic_piece> stream_sink(const stream_parts& parts,
                                                 const std::string& input);
/// For datagrams of NetFlow, IPFIX and sFlow alone.
[[nodiscard]] sink_of<traffic_piece> netflow_sink(const stream_parts& parts);
/// Its stream begins with the first round.
[[nodiscard]] sink_of<log_round> logs_sink(const stream_parts& parts);

/// Drains these pipelines, and waits for that until the deadline.
void drain_inputs(std::span<const troupe::pipeline> inputs, time_point deadline);

}  // namespace troupe::detection
