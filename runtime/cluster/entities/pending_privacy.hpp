#pragma once

#include <troupe/personal_data.hpp>

#include "runtime/cluster/cluster_hub.hpp"

// Lets `troupe privacy` export the timers, sends and dead letters of keys. It erases only the dead letters: the rest was
// confirmed with a state, and may be one half of a payment.

namespace troupe::cluster {

using hub_finder = std::shared_ptr<cluster_hub> (*)(const module_context&);

[[nodiscard]] std::vector<data_declaration> pending_work_data(hub_finder hub_of);

}  // namespace troupe::cluster
