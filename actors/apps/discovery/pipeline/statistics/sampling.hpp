#pragma once

#include <cstdint>
#include <vector>

#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>

namespace troupe::statistics {

/// Returns the indices of the sampled messages, in capture order. All messages are taken if they
/// are within the limits. Otherwise, the sample consists of runs of consecutive messages, so that
/// steps from message to message can be measured, at random positions that depend on `seed`.
[[nodiscard]] std::vector<std::uint32_t> sample_messages(const traffic_group& group,
                                                         std::uint32_t max_messages,
                                                         std::uint64_t max_bytes,
                                                         std::uint64_t seed);

}  // namespace troupe::statistics
