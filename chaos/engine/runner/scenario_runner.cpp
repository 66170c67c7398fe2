#include "chaos/engine/runner/scenario_runner.hpp"

#include <algorithm>
#include <map>
#include <mutex>
#include <utility>

namespace troupe::chaos {

scenario_runner::scenario_runner(world& world, const scenario& scenario, const run_options& options,
                                 workload_run& load)
    : world_(world),
      scenario_(scenario),
      options_(options),
      load_(load),
      schedule_(world.clock(), world.faults(), scenario),
      watcher_(world, scenario) {
  measurements_.messages_falsified = scenario.has_fault({"byzantine", "corruption", "sick_worker"});
  measurements_.messages_duplicated = scenario.has_fault({"duplication"});
  measurements_.messages_late =
      scenario.has_fault({"hang", "latency", "loss", "partition", "pause", "reordering"});
  measurements_.clocks_agree = !scenario.has_fault({"clock_jump", "clock_skew"});
  measurements_.predictable = scenario.predictable;
}

void scenario_runner::run() {
  play();
  world_.stop();
  measurements_.actors_left = world_.actors_running();
}

void scenario_runner::play() {
  measurements_.actors_before = world_.actors_running();
  world_.recorder().trace(options_.trace);
  world_.start();
  load_.install();
  run_undisturbed();
  run_disturbed();
  run_healed();
  run_until_silent();
}

void scenario_runner::run_undisturbed() {
  announce_phase("undisturbed", scenario_.before);
  phases_.begin = world_.clock().now();
  phases_.disturbed = phases_.begin + scenario_.before;
  load_.start_load();
  phases_.aborted = !watcher_.watch_until(phases_.disturbed);
  heap_.before = heap_of_product();
  // In a simulation this would be the memory of the simulator.
  if (!world_.clock().is_virtual()) heap_.resident = resident_memory();
}

void scenario_runner::run_disturbed() {
  announce_phase("disturbed", scenario_.during);
  if (options_.with_faults) schedule_.start();
  phases_.aborted = phases_.aborted || !watcher_.watch_until(phases_.disturbed + scenario_.during);
  schedule_.end_all();
}

void scenario_runner::run_healed() {
  phases_.healed = world_.clock().now();
  announce_phase("healed", scenario_.after);
  if (!phases_.aborted) static_cast<void>(watcher_.watch_until(phases_.healed + scenario_.after));
  phases_.end = world_.clock().now();
}

// The clients send no more requests. All open requests must now end by themselves.
void scenario_runner::run_until_silent() {
  const auto length = scenario_.load.deadline + std::chrono::seconds(2);
  load_.stop_load();
  announce_phase("silent", length);
  world_.clock().run_until(world_.clock().now() + length);
  heap_.after = heap_of_product();
  if (scenario_.heap_growth > 0 && !world_.clock().is_virtual() && heap_in_use() == 0) {
    doubts_.emplace_back("this program's allocator does not tell how much is allocated");
  }
  const auto jobs = world_.count_jobs();
  if (!jobs.known) doubts_.emplace_back("a node did not tell what its routers hold in the end");
  measurements_.open_jobs_left = jobs.waiting + jobs.in_flight;
  measurements_.held_resources = world_.held_resources();
  world_.history().probes_lost = world_.probes_lost();
  load_.measure(measurements_);
  if (!world_.clock().is_virtual()) return;
  counters_ = world_.counters();
  load_.drill();
}

run_result scenario_runner::result(const options& settings, duration lateness_tolerance) {
  measurements_.settings = settings;
  measurements_.lateness_tolerance = lateness_tolerance;
  measurements_.max_queues = watcher_.max_queues();
  measurements_.heap_growth = heap_.growth();
  measurements_.heap_growth_limit = scenario_.heap_growth;
  run_result out;
  out.report =
      evaluate(scenario_, world_.history(), measurements_, phases_,
               options_.with_faults ? schedule_.fired() : std::map<std::string, std::uint64_t>{});
  if (!options_.with_faults) out.report.sometimes.clear();
  for (const auto& doubt : doubts_) {
    if (out.report.verdict == run_verdict::pass) out.report.verdict = run_verdict::inconclusive;
    out.report.reasons.push_back(doubt);
  }
  out.counters = std::move(counters_);
  out.heap_before = heap_.before;
  out.heap_after = heap_.after;
  out.history = std::move(world_.history());
  return out;
}

// Without the history, which grows in the same process.
std::uint64_t scenario_runner::heap_of_product() {
  const std::lock_guard hold(world_.lock());
  const auto all = heap_in_use();
  return all - std::min(all, world_.history().bytes());
}

void scenario_runner::announce_phase(const char* phase, duration length) const {
  if (!options_.on_phase) return;
  options_.on_phase(std::string(phase).append(" for ").append(
      std::to_string(std::chrono::duration_cast<std::chrono::seconds>(length).count()) + " s"));
}

}  // namespace troupe::chaos
