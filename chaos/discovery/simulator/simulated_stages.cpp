#include "chaos/discovery/simulator/simulated_stages.hpp"

#include <stdexcept>

#include "chaos/discovery/world/discovery_messages.hpp"

namespace troupe::chaos {

simulated_stages::simulated_stages(const world_options& options, simulation& simulation,
                                   known_inputs& inputs, fault_injector& faults)
    : options_(options),
      costs_(options.stages.costs ? *options.stages.costs : cost_table::built_in()),
      simulation_(simulation),
      inputs_(inputs),
      faults_(faults),
      cost_rng_(options.seed, "costs") {}

worker::stage_table simulated_stages::table_of(std::uint32_t node) {
  worker::stage_table out;
  for (const auto stage : all_stages) {
    const auto target = workers_target(node, stage);
    out[static_cast<std::size_t>(stage)] =
        [this, stage, target, &record = record_of(node, stage), faults = faults_.faults_at(target)](
            const worker::stage_input& input, findings& found, bool& cut_short) {
          auto cost =
              costs_.sample(stage, input.context.effort, input.traffic.messages.size(), cost_rng_);
          if (faults_.any_on()) cost = faults_.stretched(target, faults, cost);
          simulation_.compute(record.fixed_cost.value_or(cost));
          ++record.executions;
          if (record.fixed_error) return record.fixed_error;
          auto& facts = inputs_.at(input.traffic);
          facts.last_computed = simulation_.now();
          return run(stage, input, facts, found, cut_short);
        };
  }
  return out;
}

error simulated_stages::run(stage_id stage, const worker::stage_input& input,
                            const known_inputs::input_facts& facts, findings& found,
                            bool& cut_short) {
  if (simulation_.take_scheduled_crash()) throw std::runtime_error("injected crash");
  if (options_.stages.real_stages) {
    return (*options_.stages.real_stages)[static_cast<std::size_t>(stage)](input, found, cut_short);
  }
  const auto& modelled = facts.modelled_findings;
  switch (stage) {
    case stage_id::statistics: found.stats = modelled.stats; break;
    case stage_id::grammar: found.grammar = modelled.grammar; break;
    case stage_id::parser: found.parse = modelled.parse; break;
    case stage_id::classifier: found.protocol = modelled.protocol; break;
    case stage_id::validator: found.validity = modelled.validity; break;
  }
  return {};
}

}  // namespace troupe::chaos
