#pragma once

#include "actors/apps/detection/base/threat_set.hpp"

namespace troupe::detection {

/// The engine for floods, scans, password guessing, beacons and DNS tunnels. It has no state, because
/// each host's past is in the features. So a restart of its service loses nothing.
[[nodiscard]] findings evaluate_statistics(const flow_batch& batch);

/// The kinds of threat for which `evaluate_statistics` has evidence in this flow. It allocates nothing.
[[nodiscard]] threat_set suspected_threats(const measured_flow& flow);

}  // namespace troupe::detection
