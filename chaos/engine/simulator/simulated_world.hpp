#pragma once

#include <map>
#include <memory>

#include "chaos/engine/simulator/simulated_node.hpp"

namespace troupe::chaos {

/// Simulates a whole cluster: logical nodes with links between them, and the faults that are
/// switched on. The nodes, their actors and all messages are real. Time, threads, processor, disk, network
/// and the shared cache store are modelled, and by default also what the stages find.
class simulated_world final : public world {
 public:
  explicit simulated_world(world_options options);
  ~simulated_world() override;

  [[nodiscard]] simulated_stages& stages() noexcept { return stages_; }
  [[nodiscard]] known_inputs& inputs() noexcept { return inputs_; }
  [[nodiscard]] event_log& log() noexcept { return sim_.log(); }

  [[nodiscard]] simulation& clock() noexcept override { return sim_; }
  [[nodiscard]] std::vector<fault_target> existing_targets() const override;
  [[nodiscard]] simulated_node& node(std::uint32_t number) override { return nodes_.at(number); }
  [[nodiscard]] actor_controls& actors() override { return actors_; }
  [[nodiscard]] modelled_store& store() override { return *store_; }

  void start() override;
  void stop() override;
  void submit(std::uint32_t node, std::uint32_t served_by, discovery_request request,
              outcome_callback done) override;

  [[nodiscard]] std::size_t actors_running() override { return sim_.system().registry().running(); }
  [[nodiscard]] open_jobs count_jobs() override;
  [[nodiscard]] std::vector<std::string> held_resources() override {
    return actors_.held_resources();
  }
  [[nodiscard]] double extra_attempts() override;
  [[nodiscard]] double probes_lost() override;
  [[nodiscard]] std::map<std::string, double> answer_counts() override;
  [[nodiscard]] std::map<std::string, double> counters() override;

 private:
  [[nodiscard]] warm_source warm_from_peer(std::uint32_t number);
  void check_age(const discovery_request& request, const discovery_outcome& outcome,
                 time_point sent);

  const world_options options_;
  simulation sim_;
  known_inputs inputs_;
  simulated_stages stages_;
  network links_;
  std::shared_ptr<modelled_store> store_;
  decorated_actors actors_;
  simulated_environment environment_;
  std::map<std::uint32_t, simulated_node> nodes_;
};

}  // namespace troupe::chaos
