#pragma once

#include "actors/detection/base/engine.hpp"

namespace troupe::detection {

/// The forest abstains on this many flows, to which it is fitted first.
inline constexpr std::size_t forest_sample_flows = 2'048;

/// Returns an isolation forest that fits itself to the flows that it evaluates, and suspects those that
/// are unlike them. Each stream needs one of its own; a copy of the engine has a copy of its state.
[[nodiscard]] engine forest_engine(std::uint64_t seed = 0, bool explains = false);

}  // namespace troupe::detection
