#pragma once

#include <functional>
#include <string>

#include "chaos/discovery/simulator/breaker_watch.hpp"
#include "chaos/discovery/simulator/modelled_store.hpp"
#include "chaos/discovery/simulator/simulated_stages.hpp"
#include "chaos/discovery/world/discovery_core.hpp"
#include "chaos/engine/simulator/simulated_node.hpp"

namespace troupe::chaos {

/// What the simulated nodes of discovery share, besides their environment.
struct discovery_models {
  const world_options& options;
  simulated_stages& stages;
  modelled_store& store;
  // Returns the source from which a node that is starting gets the cache entries of another one.
  std::function<warm_source(std::uint32_t node)> warm_from_peer;
};

/// A simulated node with the module of discovery. Its stages and its shared cache are modelled.
class simulated_discovery_node final : public simulated_node {
 public:
  /// From the start of a node until it is ready.
  static constexpr duration start_time = std::chrono::milliseconds(50);

  simulated_discovery_node(std::uint32_t number, const simulated_environment& environment,
                           const discovery_models& models);

  [[nodiscard]] detail::discovery_core& core() const noexcept override {
    return dynamic_cast<detail::discovery_core&>(simulated_node::core());
  }

  bool invalidate_cache() override;
  /// Does not wait for the responses.
  bool order_breakers(breaker_order order) override;

 private:
  [[nodiscard]] std::unique_ptr<detail::node_core> make_core(detail::tree_hooks hooks) override;
  void on_started() override {}
  void on_ended(std::unique_ptr<detail::node_core> /*ended*/) override {}
  [[nodiscard]] actor_role role_of(const std::string& path, const caf::actor& spawned) override;
  void on_log_line(log_level level, std::string_view event,
                   std::span<const log_field> fields) override;

  [[nodiscard]] detail::node_parts node_parts();
  void check_stage_start(const std::string& stage, time_point deadline);

  const discovery_models& models_;
  breaker_watch breakers_;
};

}  // namespace troupe::chaos
