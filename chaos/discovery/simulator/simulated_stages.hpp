#pragma once

#include <array>
#include <map>
#include <optional>

#include "chaos/discovery/simulator/cost_table.hpp"
#include "chaos/discovery/simulator/known_inputs.hpp"
#include "chaos/discovery/simulator/world_options.hpp"
#include "chaos/engine/simulator/simulation.hpp"
#include "chaos/engine/world/fault_injector.hpp"

namespace troupe::chaos {

/// What the stages of simulated nodes find, and the virtual time that they take.
class simulated_stages {
 public:
  simulated_stages(const world_options& options, simulation& simulation, known_inputs& inputs,
                   fault_injector& faults);

  /// The functions that the workers of this node call.
  [[nodiscard]] worker::stage_table table_of(std::uint32_t node);

  /// What the workers of one stage of one node do.
  struct stage_record {
    std::uint64_t executions = 0;  // that have begun since `begin_counting`
    // Drills and tests set these.
    std::optional<duration> fixed_cost = {};
    error fixed_error = {};
  };
  [[nodiscard]] stage_record& record_of(std::uint32_t node, stage_id stage) {
    return records_[node][static_cast<std::size_t>(stage)];
  }
  void begin_counting(std::uint32_t node) { records_[node] = {}; }

 private:
  error run(stage_id stage, const worker::stage_input& input,
            const known_inputs::input_facts& facts, findings& found, bool& cut_short);

  const world_options& options_;
  const cost_table& costs_;
  simulation& simulation_;
  known_inputs& inputs_;
  fault_injector& faults_;
  seeded_rng cost_rng_;
  std::map<std::uint32_t, std::array<stage_record, all_stages.size()>> records_;  // by node
};

}  // namespace troupe::chaos
