#pragma once

#include <map>
#include <memory>

#include "chaos/simulator/links.hpp"
#include "chaos/simulator/peers.hpp"
#include "chaos/simulator/simulation.hpp"
#include "runtime/discovery/discovery_parts.hpp"
#include "runtime/node/tree_parts.hpp"

namespace troupe::chaos {

/// The actors of one start of a simulated node: its supervision tree, and the two actors beside it
/// that exchange requests with other nodes.
class node_actors {
 public:
  /// Starts the actors. `parts` needs no directory and no metrics.
  node_actors(std::uint32_t node, const world_options& options, simulation& simulation,
              network& links, detail::discovery_parts parts,
              supervision::tree_environment environment);
  /// Ends the actors at once, if they are still running.
  ~node_actors();
  node_actors(const node_actors&) = delete;
  node_actors& operator=(const node_actors&) = delete;

  void on_end(std::function<void(const caf::error& reason)> notify) {
    root_->attach_functor(std::move(notify));
  }
  /// Ends the tree in an orderly way.
  void stop();
  /// Ends the tree at once.
  void kill() { caf::anon_send_exit(root_, caf::exit_reason::kill); }

  /// Sends a request to this node.
  void submit(coordinator_job job, std::shared_ptr<detail::completion> caller);
  /// Lets this node forward a request to `server`.
  void forward(const node_actors& server, coordinator_job job,
               std::shared_ptr<detail::completion> caller);

  void invalidate_cache() { directory_->invalidate({}); }
  void order_breakers(breaker_order order);

  [[nodiscard]] const telemetry::metrics& metrics() const noexcept { return *metrics_; }
  [[nodiscard]] std::vector<cache_shard_actor> shards() const { return directory_->shards(); }

 private:
  const std::uint32_t node_;
  std::shared_ptr<telemetry::metrics> metrics_;
  std::shared_ptr<detail::node_directory> directory_;
  std::shared_ptr<detail::objective_registry> objectives_;
  supervision::supervisor root_;
  peer_ingress_actor peer_ingress_;
  std::map<std::uint32_t, peer_ingress_actor> peer_links_;  // `peer_ingress_` as other nodes see it
  peer_client_actor client_;
};

}  // namespace troupe::chaos
