#include "chaos/engine/runner/scenario_runner.hpp"

#include <algorithm>
#include <map>
#include <mutex>
#include <sstream>
#include <utility>

#include "chaos/discovery/world/lasting_damage.hpp"

namespace troupe::chaos {

namespace {

/// Counts end with their node, and those on their way end with the ingress or the deadline monitor.
bool may_lose_counts(const event_record& event) {
  using kind = event_record::event_kind;
  const bool counts = event.path == "gateway/entrance" || event.path == "sla/deadlines";
  return event.kind == kind::node_down ||
         (counts && (event.kind == kind::ended || event.kind == kind::fault));
}

/// Compares what the metrics of the nodes count with what the clients saw.
std::vector<std::string> find_wrong_counts(const run_history& history,
                                           const std::map<std::string, double>& counted) {
  std::map<std::string, double> seen;
  for (const auto& request : history.requests) {
    // A node counts the requests of its own clients.
    if (request.answer_count == 0 || request.served_by != request.node) continue;
    ++seen[request.code != errc::none ? "failed"
           : request.cached           ? "cached"
           : request.partial          ? "partial"
                                      : "whole"];
    if (request.code != errc::rate_limited) ++seen[request.claims_in_time ? "in time" : "missed"];
  }
  std::vector<std::string> out;
  double outcome_excess = 0;
  double timeliness_excess = 0;
  for (const auto& [name, count] : counted) {
    // Each request of a visitor adds to one outcome at most, and to the answers in time.
    const auto excess = count - seen[name];
    auto& explained = name == "in time" || name == "missed" ? timeliness_excess : outcome_excess;
    explained += excess;
    if (excess == 0 || (excess > 0 && explained <= static_cast<double>(history.other_requests)))
      continue;
    std::ostringstream text;
    text << "the metrics count " << count << " answers as " << name << ", and clients got "
         << seen[name];
    out.push_back(std::move(text).str());
  }
  return out;
}

}  // namespace

scenario_runner::scenario_runner(world& world, const scenario& scenario, const run_options& options,
                                 const std::vector<traffic_group_ptr>& contents,
                                 operations* operator_work)
    : world_(world),
      scenario_(scenario),
      options_(options),
      operations_(operator_work),
      clients_(world, scenario, options, contents),
      schedule_(world.clock(), world.faults(), scenario),
      watcher_(world, scenario) {
  measurements_.messages_falsified = scenario.has_fault({"byzantine", "corruption"});
  measurements_.messages_duplicated = scenario.has_fault({"duplication"});
  measurements_.messages_late =
      scenario.has_fault({"hang", "latency", "loss", "partition", "pause", "reordering"});
  measurements_.clocks_agree = !scenario.has_fault({"clock_jump", "clock_skew"});
  measurements_.predictable = scenario.predictable;
}

void scenario_runner::run() {
  measurements_.actors_before = world_.actors_running();
  world_.recorder().trace(options_.trace);
  world_.start();
  run_undisturbed();
  run_disturbed();
  run_healed();
  run_until_silent();
  world_.stop();
  measurements_.actors_left = world_.actors_running();
}

void scenario_runner::run_undisturbed() {
  announce_phase("undisturbed", scenario_.before);
  phases_.begin = world_.clock().now();
  phases_.disturbed = phases_.begin + scenario_.before;
  clients_.start();
  if (operations_ != nullptr) operations_->start_visitors();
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
  clients_.stop();
  if (operations_ != nullptr) operations_->stop_visitors();
  announce_phase("silent", length);
  world_.clock().run_until(world_.clock().now() + length);
  heap_.after = heap_of_product();
  if (scenario_.heap_growth > 0 && heap_in_use() == 0) {
    doubts_.emplace_back("this program's allocator does not tell how much is allocated");
  }
  const auto jobs = world_.count_jobs();
  if (!jobs.known) doubts_.emplace_back("a node did not tell what its routers hold in the end");
  measurements_.open_jobs_left = jobs.waiting + jobs.in_flight;
  measurements_.held_resources = world_.held_resources();
  measurements_.extra_attempts = world_.extra_attempts();
  world_.history().probes_lost = world_.probes_lost();
  if (std::ranges::none_of(world_.history().events, may_lose_counts)) {
    measurements_.wrong_counts = find_wrong_counts(world_.history(), world_.answer_counts());
  }
  if (!world_.clock().is_virtual()) return;
  measurements_.lasting_damage = find_lasting_damage(world_, options_.seed);
  measurements_.rested = true;
  counters_ = world_.counters();
  if (operations_ != nullptr) operations_->inspect_and_drill();
}

run_result scenario_runner::result(const options& settings, duration lateness_tolerance) {
  measurements_.settings = settings;
  measurements_.lateness_tolerance = lateness_tolerance;
  measurements_.max_stage_queue = watcher_.max_stage_queue();
  measurements_.max_coordinator_queue = watcher_.max_coordinator_queue();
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
