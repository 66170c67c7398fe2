#pragma once

#include "runtime/cluster/cluster_hub.hpp"
#include "runtime/node/background_work.hpp"

namespace troupe::cluster {

/// The sends and due timers of all stored keys, and the due timers in the memory of this simulated node. It reads
/// the whole store.
[[nodiscard]] result<detail::background_work> inspect_keys(const cluster_hub& hub);

}  // namespace troupe::cluster
