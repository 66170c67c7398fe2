#pragma once

#include <map>
#include <string>
#include <vector>

#include "chaos/engine/runner/heap.hpp"
#include "chaos/engine/runner/run.hpp"
#include "chaos/engine/runner/schedule.hpp"
#include "chaos/engine/runner/watcher.hpp"
#include "chaos/engine/runner/workload_run.hpp"

namespace troupe::chaos {

/// Plays a scenario in an existing world, from the start of its nodes to their stop.
class scenario_runner {
 public:
  scenario_runner(world& world, const scenario& scenario, const run_options& options,
                  workload_run& load);

  void run();
  /// Like `run`, but the nodes are not stopped.
  void play();

  /// Evaluates the run. `settings` are those of the nodes. May be called once.
  [[nodiscard]] run_result result(const options& settings, duration lateness_tolerance = {});

 private:
  void run_undisturbed();
  void run_disturbed();
  void run_healed();
  void run_until_silent();
  [[nodiscard]] std::uint64_t heap_of_product();
  void announce_phase(const char* phase, duration length) const;

  world& world_;
  const scenario& scenario_;
  const run_options& options_;
  workload_run& load_;
  schedule schedule_;
  watcher watcher_;
  run_phases phases_;
  run_measurements measurements_;
  heap_change heap_;
  std::map<std::string, double> counters_;
  std::vector<std::string> doubts_;  // why a run that seems to pass proves nothing
};

[[nodiscard]] inline double seconds_of(duration value) {
  return std::chrono::duration<double>(value).count();
}

}  // namespace troupe::chaos
