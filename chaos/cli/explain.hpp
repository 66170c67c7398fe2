#pragma once

#include <filesystem>
#include <iosfwd>
#include <string>
#include <vector>

#include "chaos/engine/scenario/workload.hpp"

namespace troupe::chaos {

/// Prints the name and description of each scenario.
void list_scenarios(const std::vector<std::filesystem::path>& files, const workload_list& workloads,
                    std::ostream& out);

/// Explains a fault family with its parameters, a scenario, `faults`, `workloads` or `sometimes`.
/// Returns false if the topic is none of these.
[[nodiscard]] bool explain(const std::string& topic,
                           const std::vector<std::filesystem::path>& scenarios,
                           const workload_list& workloads, std::ostream& out);

}  // namespace troupe::chaos
