#pragma once

#include <troupe/discovery/classifier.hpp>

#include "runtime/apps/detection/input/traffic_input.hpp"

namespace troupe::detection {

/// Returns a namer for one input, or an empty one if `model` is null. The classifier costs as much as
/// fifty packets, so it sees the first three flows of a server's port and then every 64th. The others
/// get the latest name. A copy has its own state.
[[nodiscard]] protocol_namer classifier_namer(const classifier_ptr& model);

}  // namespace troupe::detection
