#pragma once

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// `call` is complete, but for its key, its payload and its ids. Its `remaining_ns` is the time of each send.
[[nodiscard]] std::shared_ptr<const send_kind> make_send_kind(
    const std::shared_ptr<const cluster_hub>& hub, wire::Call call,
    const detail::shared_attributes& attributes);

/// The same rule holds for a send and a call, wherever their receiver is.
[[nodiscard]] error check_message_size(const cluster_hub& hub, std::size_t payload_bytes);

/// Gives a send to the cluster, which counts its failure from then on. Without ids, it stems from outside of the node's services.
[[nodiscard]] error start_send(const cluster_hub& hub, std::shared_ptr<const send_kind> kind,
                               const std::string& key, std::string payload, log_context ids,
                               detail::send_mode mode);

}  // namespace troupe::cluster
