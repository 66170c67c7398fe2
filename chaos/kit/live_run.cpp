#include "chaos/kit/live_run.hpp"

#include <troupe/load_options.hpp>

#include "chaos/engine/base/temporary_folder.hpp"
#include "chaos/engine/runner/node_options.hpp"
#include "chaos/engine/runner/scenario_runner.hpp"
#include "chaos/kit/process_world.hpp"

namespace troupe::chaos {
namespace {

class live_clients final : public workload_run {
 public:
  live_clients(const workload_definition& definition, process_world& processes,
               const scenario& played, const run_options& run, const live_observer& observer)
      : definition_(definition),
        world_(processes),
        played_(played),
        run_(run),
        observer_(observer) {}

  void install() override {
    clients_.await_members(definition_, plan_);
    definition_.clients(clients_, plan_);
  }
  void start_load() override {
    if (observer_.before_load) observer_.before_load(world_);
    clients_.start(plan_.time, run_.last_request);
    clients_.watch_readiness(played_);
  }
  void stop_load() override { clients_.stop(); }
  void measure(run_measurements& /*measurements*/) override {
    if (!world_.wait_until_ready()) clients_.violate("all nodes are ready again");
    clients_.check_rules();
    for (const std::string& name : played_.drills)
      clients_.drill(name, definition_.client_drills.at(name), drilled_node(plan_, run_.seed));
  }

 private:
  const workload_definition& definition_;
  process_world& world_;
  const scenario& played_;
  const run_options& run_;
  const live_observer& observer_;
  const workload_plan plan_ = plan_of(played_, world_);
  http_clients clients_{world_, run_.seed, std::bind_front(&process_world::request, &world_)};
};

}  // namespace

std::string_view effect_on_processes(std::string_view family) {
  static const std::map<std::string_view, std::string_view> effects{
      {"cpu_spike", "by other processes"},
      {"crash", "only with `how: kill`"},
      {"hang", "only to isolated workers"},
      {"impatient_caller",
       "if its deadline is below that of the load, by the parameter deadline_ms"},
      {"latency", "only on the links of a cluster"},
      {"leak", "only to isolated workers with isolation.max_memory_bytes"},
      {"loss", "only on the links of a cluster"},
      {"memory_leak", "by another process"},
      {"node_crash", "by SIGKILL or SIGTERM"},
      {"overload", "by the clients"},
      {"partition", "only on the links of a cluster"},
      {"pause", "by SIGSTOP"},
      {"poison_request", "if a request with its trace, or a timer, reaches one of these workers"},
      {"segfault", "only to isolated workers"},
      {"server_stall", "if the node calls one of the `servers` of the workload"},
      {"sick_worker", "if the worker gets a request"},
      {"store_stall", "if the node calls its database, SQLite or PostgreSQL"}};
  return effects.contains(family) ? effects.at(family) : "";
}

void explain_idle_faults(const scenario& played, run_report& report) {
  std::vector<std::string_view> possible;
  for (const fault_family& family : fault_families()) {
    if (!effect_on_processes(family.name).empty()) possible.push_back(family.name);
  }
  for (const fault_plan& plan : played.faults) {
    if (!report.faults.contains(plan.name)) continue;
    // The faults of clocks count an effect even where no clock can be changed.
    const std::string_view effect = effect_on_processes(plan.family->name);
    if (report.faults.at(plan.name) > 0 && !effect.empty()) continue;
    if (report.verdict == run_verdict::pass) report.verdict = run_verdict::inconclusive;
    report.reasons.push_back(
        effect.empty()
            ? concat({plan.family->name, " needs a simulation; live, only these have an effect: ",
                      join(possible, ", ")})
            : concat({"live, ", plan.family->name, " happens ", effect}));
  }
}

run_result run_on_processes(const workload_definition& definition, scenario played,
                            const run_options& run, const std::string& folder,
                            const live_observer& observer) {
  for (const std::string& name : played.drills) {
    if (!definition.client_drills.contains(name))
      throw std::runtime_error(
          concat({"the drill '", name, "' is none of `client_drills`, so it needs a simulation"}));
  }
  if (std::filesystem::exists(folder) && !std::filesystem::is_empty(folder))
    throw std::runtime_error(concat({folder, " is not empty; a run begins without data"}));
  workload from_outside = *played.workload;
  from_outside.invariants = {};  // Those of supervision need each event of each actor.
  played.workload = std::make_shared<const workload>(std::move(from_outside));

  const temporary_folder temporary;
  process_world processes(played, run.seed,
                          std::filesystem::absolute(folder.empty() ? temporary.path : folder),
                          {.servers = definition.servers});
  processes.remove_on_exit(temporary.path);
  live_clients clients(definition, processes, played, run, observer);
  scenario_runner runner(processes, played, run, clients);
  const time_point begin = processes.clock().now();
  if (observer.before_start) observer.before_start(processes);
  observer.after_verdict ? runner.play() : runner.run();
  run_result outcome = runner.result(live_node_options(played));
  outcome.played = "child";
  outcome.events = outcome.history.events.size();
  outcome.simulated_seconds = outcome.real_seconds = seconds_of(processes.clock().now() - begin);
  explain_idle_faults(played, outcome.report);
  if (observer.after_verdict) {
    observer.after_verdict(processes, outcome.report);
    processes.stop();
  }
  return outcome;
}

void add_overrides(scenario& played, const std::vector<std::string>& arguments) {
  for (const std::string& argument : arguments) {
    const auto setting = parse_override(argument);
    if (!setting) throw std::runtime_error(setting.error().text);
    played.overrides.push_back(*setting);
  }
}

}  // namespace troupe::chaos
