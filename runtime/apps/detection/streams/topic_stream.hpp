#pragma once

#include <troupe/detection.hpp>
#include <troupe/module/kafka_partitions.hpp>

#include "runtime/apps/detection/streams/stream_parts.hpp"

namespace troupe::detection {

/// Throws std::invalid_argument if alerts would have no topic.
[[nodiscard]] kafka_feed_options feed_options_of(const detection_settings& settings);
/// Each partition has a pipeline of its own, so its alerts do not depend on which node has it.
[[nodiscard]] kafka::handler_factory topic_streams(const detection_settings& settings,
                                                   const stream_parts& parts);

}  // namespace troupe::detection
