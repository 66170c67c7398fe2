#pragma once

#include <troupe/detection_input.hpp>

#include "runtime/modules/detection/streams/stream_parts.hpp"

namespace troupe::detection {

/// A stream as the sink of a pipeline. It has a piece once the engines have seen those of its flows that do not wait
/// for their other direction.
[[nodiscard]] sink_of<traffic_piece> stream_sink(const stream_parts& parts,
                                                 const std::string& input);

}  // namespace troupe::detection
