#pragma once

#include <span>

#include "chaos/engine/scenario/workload.hpp"

namespace troupe::chaos {

/// A live run starts its own program as `PROGRAM live-node WORKLOAD LOG_FILE KEY=VALUE...`.
inline constexpr const char* live_node_command = "live-node";

[[nodiscard]] inline bool is_live_node(std::span<const char* const> arguments) {
  return arguments.size() >= 4 && std::string_view(arguments[1]) == live_node_command;
}
/// Runs a node with the modules of the workload until SIGTERM, and returns the exit code. Throws if it does not start.
[[nodiscard]] int serve_live_node(std::span<const char* const> arguments,
                                  const workload_list& workloads);

}  // namespace troupe::chaos
