#pragma once

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// Gives a send to the cluster's actor, and counts its failure from then on. `call` is complete but for what makes it a send.
[[nodiscard]] error start_send(const std::shared_ptr<const cluster_hub>& hub, wire::Call call,
                               const detail::outgoing_request& request, detail::send_mode mode);

}  // namespace troupe::cluster
