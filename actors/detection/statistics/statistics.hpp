#pragma once

#include "actors/detection/base/engine.hpp"

namespace troupe::detection {

/// The engine for floods, scans, password guessing, beacons and DNS tunnels. It has no state, because
/// each host's past is in the features. So a restart of its service loses nothing.
[[nodiscard]] findings evaluate_statistics(const flow_batch& batch);

}  // namespace troupe::detection
