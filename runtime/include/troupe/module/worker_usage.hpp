#pragma once

#include <cstdint>
#include <vector>

namespace troupe {

/// The resident memory of one worker process, without that of its children.
struct process_memory {
  std::uint64_t id = 0;  // No other process of its version on this node has had it.
  std::uint64_t resident_bytes = 0;
  std::uint64_t ready_bytes = 0;  // when it had started and warmed up
};

/// A sample of the worker processes of one version on one node.
struct worker_usage {
  std::vector<process_memory> processes = {};  // those that serve, so no spares
  // Since the version was loaded. A request counts once, however many processes it ends. After it
  // has ended two, further requests with its routing key do not count.
  std::uint64_t independent_crashes = 0;
  std::uint64_t max_process_bytes = 0;  // `service_isolation::max_memory_bytes`; 0 is no limit
  std::uint64_t free_bytes = 0;         // of the machine, or of the node's cgroup if that has less
};

}  // namespace troupe
