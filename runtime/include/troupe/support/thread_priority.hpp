#pragma once

#include <string>

namespace troupe {

/// Sets how the calling thread is scheduled. "normal" changes nothing, "nice" sets nice level 19,
/// and "idle" sets SCHED_IDLE, which disturbs the latency of requests least. Neither needs a
/// privilege. If the kernel rejects the change, the thread keeps its priority, which only costs
/// latency.
void set_thread_priority(const std::string& priority) noexcept;

}  // namespace troupe
