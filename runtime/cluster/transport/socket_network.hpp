#pragma once

#include "runtime/cluster/transport/link_set.hpp"
#include "runtime/cluster/transport/socket_link.hpp"

namespace troupe::cluster {

/// Makes the links of a real node, and spreads them over threads: one for every four of the pool, and at most eight.
class socket_network final : public link_set {
 public:
  /// It takes over `listener`, which is -1 for a cluster of one.
  socket_network(caf::actor_system& system, caf::actor_addr actor,
                 std::shared_ptr<const cluster_hub> hub, int listener);

  /// Ends the links whose certificates have expired. The nodes connect again with their present ones.
  void tick();

  [[nodiscard]] connection_id connect(const std::string& address) override;

 private:
  class acceptor;

  void start_threads();
  [[nodiscard]] link_thread& thread_for(connection_id id);
  void accept();
  [[nodiscard]] error connect_to(connection_id id, const endpoint& target);
  [[nodiscard]] error attach_socket(connection_id id, int descriptor, bool is_client);

  caf::actor_system& system_;
  const cluster_hub& hub_ = *home()->hub;
  const int listener_;
  bool awaits_descriptors_ = false;  // It does not accept until the next tick.
  connection_id last_id_ = 0;
  std::time_t last_expiry_check_ = 0;
  std::vector<std::unique_ptr<link_thread>> threads_;  // A cluster of one has none.
};

}  // namespace troupe::cluster
