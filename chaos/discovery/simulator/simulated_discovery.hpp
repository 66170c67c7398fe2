#pragma once

#include <map>
#include <memory>

#include "chaos/discovery/simulator/simulated_discovery_node.hpp"
#include "chaos/discovery/world/discovery_messages.hpp"
#include "chaos/discovery/world/discovery_nodes.hpp"
#include "chaos/engine/simulator/simulated_world.hpp"

namespace troupe::chaos {

/// Simulated nodes that discover protocols. Their shared cache store is
/// modelled, and by default also what the stages find.
class simulated_discovery final : public simulated_world, public discovery_nodes {
 public:
  explicit simulated_discovery(world_options options);
  ~simulated_discovery() override { destroy_nodes(); }

  [[nodiscard]] simulated_stages& stages() noexcept { return stages_; }
  [[nodiscard]] known_inputs& inputs() noexcept { return inputs_; }

  [[nodiscard]] simulated_discovery_node& node(std::uint32_t number) override {
    return dynamic_cast<simulated_discovery_node&>(simulated_world::node(number));
  }
  [[nodiscard]] modelled_store& store() override { return *store_; }
  [[nodiscard]] const message_controls& messages() const override { return discovery_messages(); }

  void start() override;
  void submit(std::uint32_t number, discovery_request request, outcome_callback done) override;

  [[nodiscard]] double extra_attempts() override;
  [[nodiscard]] std::map<std::string, double> answer_counts() override;
  [[nodiscard]] duration page_request_time() const override { return page_request_time_; }

 private:
  [[nodiscard]] warm_source warm_from_peer(std::uint32_t number);
  void check_age(const discovery_request& request, const discovery_outcome& outcome,
                 time_point sent);

  const world_options options_;
  known_inputs inputs_;
  simulated_stages stages_;
  std::shared_ptr<modelled_store> store_;
  discovery_models models_;
  duration page_request_time_{0};
};

}  // namespace troupe::chaos
