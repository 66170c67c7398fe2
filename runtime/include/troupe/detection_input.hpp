#pragma once

// Threat detection as the sink of a pipeline, so that any source can be its input. In a simulation, where the
// socket, the topic and the logs are off, such a source stands in for them. docs/guides/detection_node.md is the guide.
//
//   troupe::add_pipeline(services, "flows", source, troupe::pipeline_stages<troupe::traffic_piece>(),
//                        node.find<troupe::detection_handle>().input("netflow"));

#include <troupe/detection.hpp>
#include <troupe/pipeline_ends.hpp>

#include <optional>

namespace troupe {

/// What a record of `detection.topic` may hold: a datagram of NetFlow, lines of a log, or a piece of a capture.
struct traffic_piece {
  std::string bytes;
  std::string sender = {};  // Templates of NetFlow hold for it. The first 100 bytes count.
  std::optional<std::chrono::system_clock::time_point> arrival = {};  // dates sFlow
};

/// `node.find<detection_handle>()`.
class detection_handle : public interface {
 public:
  /// Starts the engines unless they run, and returns the sink for one pipeline of this start of the node. It has
  /// windows of its own, and its incidents name it. A piece that cannot be read is a dead letter, and its readable
  /// lines are used. Blocks. Throws std::runtime_error if the engines do not start, and std::invalid_argument if the
  /// name is empty or that of another input.
  [[nodiscard]] virtual sink_of<traffic_piece> input(const std::string& name) = 0;
};

}  // namespace troupe
