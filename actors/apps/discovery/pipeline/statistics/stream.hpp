#pragma once

#include <cstdint>

#include <troupe/discovery/traffic.hpp>

namespace troupe::statistics {

/// Identifies one direction of a flow. Counters and clocks advance from one message of a stream to
/// the next.
[[nodiscard]] constexpr std::uint64_t stream_of(std::uint32_t flow, direction dir) noexcept {
  return std::uint64_t{flow} * 2 + static_cast<std::uint64_t>(dir);
}

}  // namespace troupe::statistics
