#pragma once

#include <troupe/simulation.hpp>

#include "chaos/engine/runner/run.hpp"

namespace troupe::chaos {

/// See `workload::run_live`. Throws std::runtime_error if the nodes do not start, or the folder is not empty.
[[nodiscard]] run_result run_on_processes(const workload_definition& definition, scenario played,
                                          const run_options& run, const std::string& folder);

/// Adds arguments such as "store.timeout=1s" to the `config` of a scenario. Throws std::runtime_error for another form.
void add_overrides(scenario& played, const std::vector<std::string>& arguments);

}  // namespace troupe::chaos
