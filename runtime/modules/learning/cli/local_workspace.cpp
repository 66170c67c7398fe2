#include "runtime/modules/learning/cli/local_workspace.hpp"

#include <iostream>

#include "runtime/modules/learning/intake.hpp"
#include "runtime/modules/learning/schema.hpp"
#include "runtime/modules/rollouts/rollout_tables.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe::learning {

result<workspace> local_workspace(const options& settings,
                                  const std::vector<module_definition>& modules) try {
  const result<address_pseudonyms> pseudonyms = address_pseudonyms::load(
      settings, [](const std::string& warning) { std::cerr << "warning: " << warning << '\n'; });
  if (!pseudonyms) return pseudonyms.error();
  store_section patient =
      settings.store;  // A person would rather wait for another writer than fail.
  patient.timeout = std::max<duration>(patient.timeout, std::chrono::seconds(30));
  workspace team{durable_store(patient), settings.of<learning_settings>(), *pseudonyms};
  team.wall_time = [] { return std::chrono::system_clock::now(); };
  team.database.implementation()->modules = {{"learning", migrations()}};
  // Without the tables of that module, an audit record could never be erased.
  for (const store::module_tables& module : store::tables_of(declarations_of(modules))) {
    if (module.name == "privacy") team.database.implementation()->modules.push_back(module);
  }
  if (!team.database.exists()) return team;
  std::map<std::string, rollouts::gate_rule> gates;
  error problem = team.database.read([&](sql_connection& connection) {
    const char* steps = "SELECT count(*) FROM troupe_module_migrations WHERE module = 'rollouts'";
    if (select_number(connection, steps) > 0) gates = rollouts::read_gates(connection);
  });
  if (problem) return problem;
  team.is_gate_open = [gates](std::string_view gate, std::string_view project) {
    const auto rule = gates.find(std::string(gate));
    return rule == gates.end() ||
           rule->second.decide(rollouts::salt_of_gate(gate), project, {}).is_open;
  };
  return team;
} catch (const std::runtime_error& failure) {
  return error{errc::bad_config, failure.what()};
}

}  // namespace troupe::learning

troupe::error troupe::keep_findings(const options& settings, const std::vector<finding>& findings) {
  const result<learning::workspace> team = learning::local_workspace(settings);
  if (!team) return team.error();
  std::vector<learning::finding_batch> batches;
  for (const finding& found : findings) {
    result<learning::incoming_finding> next = prepare_finding(*team, found);
    if (!next) return next.error();
    if (error closed = team->check_open(learning_part::findings, next->project)) return closed;
    if (batches.empty() || batches.back().project != next->project ||
        batches.back().findings.size() == learning::max_batch_findings) {
      batches.push_back({next->project});
    }
    batches.back().findings.push_back(std::move(*next));
  }
  learning::intake_counts counts;
  for (const learning::finding_batch& batch : batches) {
    if (error problem = store_batch(*team, batch, counts)) return problem;
  }
  return counts.dropped == 0 ? error{} : learning::project_is_full();
}
