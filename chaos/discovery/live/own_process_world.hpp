#pragma once

#include <map>

#include "chaos/discovery/live/live_actors.hpp"
#include "chaos/discovery/live/own_process_node.hpp"
#include "chaos/discovery/world/discovery_messages.hpp"
#include "chaos/discovery/world/discovery_nodes.hpp"
#include "chaos/live/live_world.hpp"

namespace troupe::chaos {

/// Runs whole nodes in this process, with real threads, real time and the real stages.
class own_process_world final : public live_world, public discovery_nodes {
 public:
  own_process_world(std::uint64_t seed, std::uint32_t nodes, options settings);
  ~own_process_world() override;

  [[nodiscard]] std::vector<fault_target> existing_targets() const override;
  [[nodiscard]] node_controls& node(std::uint32_t number) override { return nodes_.at(number); }
  [[nodiscard]] actor_controls& actors() override { return actors_; }
  [[nodiscard]] machine_controls& machine() override { return processor_; }
  [[nodiscard]] const message_controls& messages() const override { return discovery_messages(); }

  void start() override;
  void stop() override;
  void submit(std::uint32_t node, discovery_request request,
              outcome_callback done) override;

  [[nodiscard]] std::size_t actors_running() override;
  [[nodiscard]] open_jobs count_jobs() override;

  /// The time from a kill to the next incarnation, for every kind of actor.
  [[nodiscard]] const serving_times& serving() const noexcept { return actors_.serving(); }

 private:
  /// Only the processor is put under load. Memory pressure comes from leaking stages here.
  class processor_only final : public live_machine {
   public:
    using live_machine::live_machine;
    [[nodiscard]] std::unique_ptr<machine_load> occupy_memory(std::uint64_t) override {
      return nullptr;
    }
  };

  void restart_dead_nodes();

  processor_only processor_{fault_watchdog()};
  live_actors actors_{*this};
  std::map<std::uint32_t, own_process_node> nodes_;
};

}  // namespace troupe::chaos
