#pragma once

#include <memory>

#include "chaos/discovery/simulator/peers.hpp"
#include "chaos/discovery/simulator/world_options.hpp"
#include "chaos/engine/world/interposer.hpp"
#include "chaos/engine/world/world.hpp"

namespace troupe::chaos {

/// The network between simulated nodes. Each message takes a random time, and faults affect the
/// links.
class network {
 public:
  network(world& world, const world_options& options)
      : world_(world),
        min_delay_(options.link_delay),
        jitter_(options.link_jitter),
        rng_(options.seed, "network") {}

  /// The ingress of node `to`, as actors of node `from` reach it.
  [[nodiscard]] peer_ingress_actor link(const peer_ingress_actor& ingress, std::uint32_t from,
                                        std::uint32_t to);

  /// The time that one message takes.
  [[nodiscard]] duration random_delay() { return min_delay_ + rng_.between(duration{0}, jitter_); }

 private:
  world& world_;
  const duration min_delay_;
  const duration jitter_;
  seeded_rng rng_;
};

}  // namespace troupe::chaos
