#pragma once

#include "chaos/programs/interpreter.hpp"

namespace troupe::chaos::programs {

/// Adds the services, topics and pipelines of a program to a node that starts. `handlers` must outlive their workers.
void install_program(run_state& run, interpreter& handlers, group& node, cluster_handle& cluster);

/// The services that subscribe to the stored topic, or to the other one.
[[nodiscard]] std::set<std::size_t> subscribers_of(const program& played, bool is_stored);

}  // namespace troupe::chaos::programs
