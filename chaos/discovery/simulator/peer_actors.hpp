#pragma once

#include <map>
#include <memory>

#include "chaos/discovery/simulator/links.hpp"
#include "chaos/discovery/simulator/peers.hpp"
#include "chaos/discovery/world/discovery_core.hpp"
#include "chaos/engine/simulator/simulation.hpp"

namespace troupe::chaos {

/// The two actors beside one start of a simulated node that exchange requests with other nodes.
class peer_actors {
 public:
  peer_actors(std::uint32_t node, std::uint32_t nodes, simulation& simulation, network& links,
              detail::discovery_core& core, const actor_clock& time);
  ~peer_actors();
  peer_actors(const peer_actors&) = delete;
  peer_actors& operator=(const peer_actors&) = delete;

  /// Lets this node forward a request to `server`.
  void forward(const peer_actors& server, coordinator_job job,
               std::shared_ptr<detail::completion> caller);

 private:
  const std::uint32_t node_;
  peer_ingress_actor peer_ingress_;
  std::map<std::uint32_t, peer_ingress_actor> peer_links_;  // `peer_ingress_` as other nodes see it
  peer_client_actor client_;
};

}  // namespace troupe::chaos
