#pragma once

#include <map>
#include <memory>

#include "chaos/discovery/simulator/links.hpp"
#include "chaos/discovery/simulator/peers.hpp"
#include "chaos/discovery/world/discovery_core.hpp"
#include "chaos/engine/simulator/simulation.hpp"

namespace troupe::chaos {

/// One start of a simulated node: the node of the product, and the two actors beside it that exchange
/// requests with other nodes.
class node_actors {
 public:
  node_actors(std::uint32_t node, const world_options& options, simulation& simulation,
              network& links, std::unique_ptr<detail::discovery_core> core,
              const actor_clock& time);
  /// Stops the node, if it is still running.
  ~node_actors();
  node_actors(const node_actors&) = delete;
  node_actors& operator=(const node_actors&) = delete;

  /// Its functions that block are for the thread of the node.
  [[nodiscard]] detail::discovery_core& core() const noexcept { return *core_; }
  [[nodiscard]] const telemetry::metrics& metrics() const noexcept { return core_->node_metrics(); }

  /// Ends the tree at once.
  void kill();
  /// Lets this node forward a request to `server`.
  void forward(const node_actors& server, coordinator_job job,
               std::shared_ptr<detail::completion> caller);
  /// Does not wait for the responses.
  void order_breakers(breaker_order order);

 private:
  const std::uint32_t node_;
  std::unique_ptr<detail::discovery_core> core_;
  peer_ingress_actor peer_ingress_;
  std::map<std::uint32_t, peer_ingress_actor> peer_links_;  // `peer_ingress_` as other nodes see it
  peer_client_actor client_;
};

}  // namespace troupe::chaos
