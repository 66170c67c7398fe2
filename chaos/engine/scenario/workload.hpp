#pragma once

#include <troupe/module_definition.hpp>
#include <troupe/support/text.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "chaos/engine/faults/fault.hpp"

namespace troupe::chaos {

struct scenario;
struct run_options;
struct run_result;
struct run_history;
struct run_measurements;
class violation_list;

/// What a scenario plays: all that the engine knows of an application. The kit makes one from a
/// `troupe::workload_definition`. Only an application that needs a world of its own fills this in.
struct workload {
  std::string name;
  std::string about;
  std::vector<module_definition> modules = {};  // whose keys `config` may set as well
  std::vector<parameter> load_parameters = {};  // the fields of `load` besides rate and deadline
  std::vector<std::string> drills = {};
  // What stored replays may name although the workload lacks it: "load.FIELD", "fault KIND", "drill NAME" or
  // "case NAME". They are played without it. Any other scenario is rejected with the step that is given here.
  std::map<std::string, std::string> retired = {};
  // Makes the nodes and the load, and calls `simulate_in`.
  std::function<run_result(const scenario&, const run_options&)> simulate;
  // Plays it on processes of this program, and keeps their files in the folder, unless that is empty. May be empty.
  std::function<run_result(const scenario&, const run_options&, const std::string& folder)>
      run_live = {};
  // Checks more than the invariants that hold for every workload. May be empty.
  std::function<void(const run_history&, const run_measurements&, violation_list&)> invariants = {};
  // For the swarm: fills in a random scenario, and the paths at which random faults aim.
  std::function<void(scenario&, std::uint64_t seed)> draw_scenario;
  std::vector<std::string_view> fault_targets;
};

using workload_ptr = std::shared_ptr<const workload>;
/// The workloads of a program. The first is the default.
using workload_list = std::vector<workload_ptr>;

/// An empty name stands for the default. Throws std::invalid_argument if there is no such workload.
[[nodiscard]] inline workload_ptr find_workload(const workload_list& workloads,
                                                std::string_view name) {
  for (const auto& known : workloads) {
    if (name.empty() || known->name == name) return known;
  }
  throw std::invalid_argument(
      concat({"there is no workload '", name, "'; there are ",
              join(workloads, ", ", [](const auto& known) { return known->name; })}));
}

}  // namespace troupe::chaos
