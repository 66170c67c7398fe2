#pragma once

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// Loads CAF's I/O module and the thread of the actor. It publishes nothing.
void load_io_module(caf::actor_system_config& config);

/// A socket that listens. It is closed with this object unless an actor has taken it.
class listening_socket {
 public:
  /// Throws std::runtime_error if the address cannot be bound.
  explicit listening_socket(endpoint address);
  ~listening_socket();
  listening_socket(const listening_socket&) = delete;
  listening_socket& operator=(const listening_socket&) = delete;

  /// With the port that was bound.
  [[nodiscard]] const endpoint& address() const noexcept { return address_; }
  /// Binds the same port again if an earlier actor has taken the socket. Throws like the constructor.
  [[nodiscard]] int take();

 private:
  endpoint address_;
  int descriptor_ = -1;
};

/// Spawns the actor that drives a `cluster_state`. It is a broker on the `cluster_thread`, so no load on the
/// pool delays a heartbeat. Its links end with it. To other nodes, its restart looks
/// like that of the whole node. `socket` is null for a cluster of one.
[[nodiscard]] caf::actor spawn_cluster_actor(caf::actor_system& system,
                                             std::shared_ptr<cluster_hub> hub,
                                             std::shared_ptr<telemetry::metrics> metrics,
                                             listening_socket* socket);

}  // namespace troupe::cluster
