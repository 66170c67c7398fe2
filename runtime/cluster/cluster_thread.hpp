#pragma once

#include <caf/actor_system.hpp>
#include <caf/io/middleman.hpp>
#include <caf/io/network/default_multiplexer.hpp>

#include <thread>

namespace troupe::cluster {

/// The event loop of the cluster's actor. That of CAF's middleman may serve BASP and the brokers of the program, which would
/// delay heartbeats. It is a module of CAF, so that it ends with the actor system.
class cluster_thread final : public caf::actor_system::module {
 public:
  explicit cluster_thread(caf::actor_system& system) : system_(system), loop_(&system) {}

  static module* make(caf::actor_system& system, caf::detail::type_list<> /*options*/) {
    return new cluster_thread(system);
  }
  [[nodiscard]] static bool is_in(const caf::actor_system& system) noexcept {
    return system.has_network_manager();
  }
  /// That of the middleman if the system has no such thread.
  [[nodiscard]] static caf::io::network::multiplexer& loop_of(caf::actor_system& system) {
    if (!is_in(system)) return system.middleman().backend();
    return static_cast<cluster_thread*>(static_cast<void*>(&system.network_manager()))->loop_;
  }

  void init(caf::actor_system_config& /*config*/) override {}
  void start() override;
  void stop() override;
  // CAF 0.17 has no place for modules of programs, and ships none for this one.
  [[nodiscard]] id_t id() const override { return network_manager; }
  void* subtype_ptr() override { return this; }

 private:
  caf::actor_system& system_;
  caf::io::network::default_multiplexer loop_;
  caf::io::network::multiplexer::supervisor_ptr supervisor_;  // The loop ends after it.
  std::thread thread_;
};

}  // namespace troupe::cluster
