#pragma once

#include <troupe/simulation.hpp>

#include "chaos/engine/runner/run.hpp"

namespace troupe::chaos {

class process_world;

/// For a program that shows a live run. Each function may be empty. An exception ends the run and its nodes.
struct live_observer {
  std::function<void(process_world&)> before_start = {};
  std::function<void(process_world&)> before_load = {};
  // If it is set, the run is evaluated while the nodes still run. They are stopped when it returns.
  std::function<void(process_world&, const run_report&)> after_verdict = {};
};

/// See `workload::run_live`. Throws std::runtime_error if the nodes do not start, or the folder is not empty.
[[nodiscard]] run_result run_on_processes(const workload_definition& definition, scenario played,
                                          const run_options& run, const std::string& folder,
                                          const live_observer& observer = {});

/// Completes "on processes, this kind of fault happens ...". Empty if it needs a simulation.
[[nodiscard]] std::string_view effect_on_processes(std::string_view family);
/// Adds a reason for each fault that has had no effect on processes. Such a run does not pass.
void explain_idle_faults(const scenario& played, run_report& report);

/// Adds arguments such as "store.timeout=1s" to the `config` of a scenario. Throws std::runtime_error for another form.
void add_overrides(scenario& played, const std::vector<std::string>& arguments);

}  // namespace troupe::chaos
