#pragma once

#include <map>
#include <memory>
#include <vector>

#include "chaos/engine/simulator/simulated_node.hpp"
#include "chaos/engine/world/world.hpp"

namespace troupe::chaos {

/// Simulated nodes, and the faults that are switched on. The nodes, their actors and all messages are real. Time,
/// threads, processor, disk and sockets are modelled. Derived classes add the nodes.
class simulated_world : public world {
 public:
  explicit simulated_world(std::uint64_t seed);

  [[nodiscard]] event_log& log() noexcept { return sim_.log(); }

  [[nodiscard]] simulation& clock() noexcept override { return sim_; }
  [[nodiscard]] std::vector<fault_target> existing_targets() const override;
  [[nodiscard]] simulated_node& node(std::uint32_t number) override {
    return *nodes_.at(number - 1);
  }
  [[nodiscard]] actor_controls& actors() override { return actors_; }
  [[nodiscard]] std::uint32_t nodes() const noexcept override {
    return static_cast<std::uint32_t>(nodes_.size());
  }

  void stop() override;

  [[nodiscard]] std::size_t actors_running() override { return sim_.system().registry().running(); }
  [[nodiscard]] open_jobs count_jobs() override;
  [[nodiscard]] std::vector<std::string> held_resources() override {
    return actors_.held_resources();
  }
  [[nodiscard]] double probes_lost() override;
  [[nodiscard]] std::map<std::string, double> counters() override;

 protected:
  /// Adds a node with the next number. It is not started.
  template <class Node, class... Arguments>
  Node& add_node(Arguments&&... arguments) {
    auto added =
        std::make_unique<Node>(nodes() + 1, simulated_environment{seed_, sim_, *this, actors_},
                               std::forward<Arguments>(arguments)...);
    return static_cast<Node&>(*nodes_.emplace_back(std::move(added)));
  }
  /// The destructor of each derived class calls this, because the nodes use its members.
  void destroy_nodes();
  /// Calls `visit` with the metrics of each node that is up.
  void visit_metrics(const std::function<void(const telemetry::metrics&)>& visit) const;
  /// Whether faults find a link from each node to each other one.
  [[nodiscard]] virtual bool has_links() const noexcept { return false; }

 private:
  const std::uint64_t seed_;
  simulation sim_;
  decorated_actors actors_;
  std::vector<std::unique_ptr<simulated_node>> nodes_;
};

}  // namespace troupe::chaos
