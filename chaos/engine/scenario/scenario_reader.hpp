#pragma once

#include <filesystem>
#include <string>

#include <troupe/result.hpp>
#include "chaos/engine/scenario/scenario.hpp"

namespace troupe::chaos {

/// Reads a scenario. The error lists all problems with file and line. Without `workloads`, what only
/// a workload knows is passed over: its name, its fields of `load`, its keys and its drills.
[[nodiscard]] result<scenario> read_scenario(const std::string& text, const std::string& file,
                                             const workload_list& workloads);
[[nodiscard]] result<scenario> load_scenario(const std::filesystem::path& file,
                                             const workload_list& workloads);

}  // namespace troupe::chaos
