#pragma once

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

struct send_address {
  const std::string& service;
  const std::string& key;
  const std::string& member;
  const detail::service_codecs& codecs;
};

/// Gives a send to the cluster, and counts its failure from then on. It calls `fill_call` unless the send can join
/// those before it. That call is complete but for its payload, and for what makes it a send.
[[nodiscard]] error start_send(const std::shared_ptr<const cluster_hub>& hub,
                               const send_address& address, std::string payload,
                               const detail::outgoing_request& request, detail::send_mode mode,
                               const std::function<void(wire::Call&)>& fill_call);

}  // namespace troupe::cluster
