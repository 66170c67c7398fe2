#pragma once

#include <troupe/result.hpp>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "chaos/engine/faults/fault.hpp"
#include "chaos/engine/history/moments.hpp"
#include "chaos/engine/scenario/workload.hpp"
#include "chaos/engine/system/selector.hpp"

namespace troupe::chaos {

/// The load that clients generate. It is an open loop, so a slow system does not slow the clients
/// down.
struct load_plan {
  double rate = 100;  // requests a second, over all nodes
  duration deadline = std::chrono::milliseconds(100);
  fault_settings settings;  // the `load_parameters` of the workload
};

/// One fault and its schedule. Times count from the end of the undisturbed phase.
struct fault_plan {
  std::string name;  // unique in the scenario; the default is the family's name
  const fault_family* family = nullptr;
  selector targets;
  fault_settings settings;
  duration from{0};
  duration until{0};  // 0 means the end of the disturbed phase
  duration every{0};  // 0 means once
  duration lasts{0};  // each time; 0 means until the next time or the end
  duration ramp{0};   // time in which the fraction of affected messages grows to 100 %
  // Name of the fault that causes this one, which starts `from` after the first effect of its
  // cause. Empty means that there is no cause.
  std::string after;
  // If it is set, the fault begins at the first such moment between `from` and `until`, and again at the
  // next one after `every`. See `injected_fault::begin` for its aim. Only for simulations.
  const moment* at = nullptr;
};

/// What is expected of a healthy system in every second.
struct steady_state {
  double good = 0.99;  // fraction of requests with a correct answer in time
  duration p99 = std::chrono::milliseconds(100);  // of the latencies
};

inline constexpr std::array<std::string_view, 8> caller_invariant_names = {
    "goodput",       "innocents_succeed", "one_effect",   "ready_can_serve",
    "full_recovery", "linearizable",      "no_late_work", "poison_contained"};

/// What callers must get. docs/guides/general-rules.md has the rules.
struct caller_expectations {
  std::vector<std::string> invariants;  // of `caller_invariant_names`
  double capacity = 0;  // requests a second that all nodes serve without faults; 0 means unknown
  double capacity_left = 1;  // the fraction of it that the faults leave
  double goodput = 0.8;      // the fraction of the possible successes that must be reached
  double tolerance = 0;      // the fraction of innocent requests that may fail
  duration grace{0};         // to adapt, whenever a fault or a node begins or ends
};

/// Makes a scenario file a replay of one particular run.
struct replay_info {
  // Version of the meaning of seeds. With another version, the same seed gives another run.
  static constexpr std::size_t version = 4;

  std::uint64_t seed = 1;
  std::uint64_t last_request = 0;       // clients stop after this request; 0 means never
  std::uint64_t interleaving = 0;       // see `run_options`
  std::size_t saved_version = version;  // of the file; an older one is played with a warning
  std::vector<std::string> left_out = {};  // what the file names of `workload::retired`
};

/// One experiment, as data.
struct scenario {
  std::string name;
  std::string about;
  workload_ptr workload;  // null if only the times and the faults were read
  std::uint32_t nodes = 1;
  load_plan load;
  duration before = std::chrono::seconds(5);   // undisturbed phase
  duration during = std::chrono::seconds(20);  // disturbed phase
  // In this phase all faults are over, and the system must become steady again.
  duration after = std::chrono::seconds(10);
  steady_state steady;
  caller_expectations callers;
  // Limits the blast radius: the minimum fraction of good answers in the disturbed phase.
  double good_during = 0;
  // Whether each answer must be exactly as the workload predicts. Only for load that the nodes can
  // serve, and without faults.
  bool predictable = false;
  // Live, in this process: how much the heap may grow, as a fraction of the process's memory. 0
  // means no limit.
  double heap_growth = 0;
  // The run is aborted if the fraction of good answers in one second falls below this value.
  double abort_below = 0;
  // Maximum time from the last fault to the steady state.
  duration recovery = std::chrono::seconds(2);
  std::vector<std::pair<std::string, std::string>> overrides;  // configuration keys of the nodes
  std::vector<fault_plan> faults;
  // Simulated only: what an operator tries on a node at the end, when all has come to rest.
  std::vector<std::string> drills;
  std::optional<replay_info> replay;
  std::vector<std::string> never;      // cases that must not occur
  std::vector<std::string> sometimes;  // cases that must occur; see sometimes.hpp

  /// Whether a fault of one of these families is planned.
  [[nodiscard]] bool has_fault(std::initializer_list<std::string_view> families) const {
    return std::ranges::any_of(faults, [&](const fault_plan& plan) {
      return std::ranges::find(families, plan.family->name) != families.end();
    });
  }
};

/// A scenario of this workload that has the default of everything.
[[nodiscard]] inline scenario default_scenario(workload_ptr played) {
  scenario out;
  for (const auto& field : played->load_parameters) out.load.settings.set_default(field);
  out.workload = std::move(played);
  return out;
}

}  // namespace troupe::chaos
