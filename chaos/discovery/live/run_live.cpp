#include "chaos/discovery/live/run_live.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <mutex>
#include <utility>

#include "chaos/discovery/live/attached_world.hpp"
#include "chaos/discovery/live/node_protocol.hpp"
#include "chaos/discovery/live/own_process_world.hpp"
#include "chaos/discovery/world/clients.hpp"
#include "chaos/engine/runner/node_options.hpp"
#include "chaos/engine/runner/scenario_runner.hpp"
#include "chaos/live/child_world.hpp"
#include "chaos/live/small_disk.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

// The time that a kernel may need to pass an answer from one thread to another.
constexpr duration thread_tolerance = 100ms;
// Over HTTP a deadline begins when the node has read the request. The time that the request spent
// in a socket is unknown, so lateness is not checked.
constexpr duration socket_tolerance = duration::max() / 4;

/// Processes of `troupe node`, whose actors cannot be observed.
class discovery_processes final : public child_world, public discovery_nodes {
 public:
  discovery_processes(const scenario& played, std::uint64_t seed)
      : child_world(seed, played.nodes, find_troupe()),
        disk_(played.has_fault({"disk_full"})
                  ? std::make_unique<small_disk>(fault_watchdog(), disk_bytes)
                  : nullptr) {
    environment_.disk = disk_.get();
    for (std::uint32_t number = 1; number <= played.nodes; ++number)
      nodes_.try_emplace(number, number, arguments_of(number, played), environment_);
  }
  ~discovery_processes() override { destroy_nodes(); }

  void start() override {
    for (auto& [number, child] : nodes_) child.start();
    const auto is_ready = [](const auto& entry) { return !entry.second.url().empty(); };
    if (!wait_until(20s, [&] { return std::ranges::all_of(nodes_, is_ready); }))
      throw std::runtime_error("a child node did not start; its message is above");
  }

  [[nodiscard]] std::vector<fault_target> existing_targets() const override {
    std::vector<fault_target> targets;
    for (const auto& [number, child] : nodes_) {
      if (child.is_running()) targets.push_back({number, "", actor_kind::supervisor});
    }
    return targets;
  }

  [[nodiscard]] open_jobs count_jobs() override {
    open_jobs jobs;
    for (const auto& [number, child] : nodes_) {
      if (!child.url().empty() && !child.is_paused()) count_jobs_at({child.url()}, 1s, jobs);
    }
    return jobs;
  }

  void submit(std::uint32_t number, discovery_request request,
              outcome_callback done) override {
    const std::string& url = nodes_.at(number).url();
    if (url.empty()) return done(error{errc::unavailable, "the node is not running"}, loop().now());
    post_discovery(client_, loop(), {url}, request, std::move(done));
  }

 private:
  static constexpr std::uint64_t disk_bytes = 4U << 20U;

  [[nodiscard]] std::vector<std::string> arguments_of(std::uint32_t number,
                                                      const scenario& played) const {
    const std::string name = concat({"n", std::to_string(number)});
    std::vector<std::string> arguments{"node"};
    const auto set = [&](std::string_view key, std::string_view value) {
      arguments.insert(arguments.end(), {"--set", concat({key, "=", value})});
    };
    set("http.port", "0");
    set("node.name", name);
    set("log.file", disk_ ? (disk_->folder() / name).string() : "/dev/null");
    set("log.level", disk_ ? "debug" : "warn");
    for (const auto& [key, value] : played.overrides) set(key, value);
    return arguments;
  }

  std::unique_ptr<small_disk> disk_;  // for the logs of all nodes; null if they write none
  http::transfer_loop client_;
};

live_mode live_mode_of(const fault_plan& plan) {
  // In this process a node cannot be stopped while its actors are killed.
  if (plan.family->name == "crash" && plan.settings.word("how") == "stopping") {
    return live_mode::unsupported;
  }
  return plan.at != nullptr ? live_mode::unsupported : plan.family->live;
}

bool is_of_discovery(const scenario& scenario) { return scenario.workload->name == "discovery"; }

// Live runs are not repeatable. This hash only distinguishes two runs.
std::uint64_t hash_of_events(const run_history& history) {
  std::uint64_t out = 0;
  for (const auto& event : history.events) {
    out = mix(out ^ event.incarnation,
              static_cast<std::uint64_t>(event.time.time_since_epoch().count()));
  }
  return out;
}

run_result finish(scenario_runner& runner, world& world, const options& settings, time_point begin,
                  duration lateness_tolerance) {
  const auto elapsed = seconds_of(world.clock().now() - begin);
  auto out = runner.result(settings, lateness_tolerance);
  out.log_hash = hash_of_events(out.history);
  out.events = out.history.events.size() + out.history.dropped_events;
  out.simulated_seconds = elapsed;
  out.real_seconds = elapsed;
  return out;
}

}  // namespace

live_support live_support_of(const scenario& scenario) {
  live_support out;
  if (!is_of_discovery(scenario)) {
    out.reason = "\n  workload " + scenario.workload->name + ": only in a simulation";
    return out;
  }
  bool own_process = true;
  bool child_process = true;
  for (const auto& plan : scenario.faults) {
    const auto mode = live_mode_of(plan);
    own_process = own_process && (mode == live_mode::own_process || mode == live_mode::both);
    child_process = child_process && (mode == live_mode::child_process || mode == live_mode::both);
    const auto* const limitation = mode == live_mode::unsupported     ? ": only in a simulation"
                                   : mode == live_mode::own_process   ? ": inside the own process"
                                   : mode == live_mode::child_process ? ": to child processes"
                                                                      : ": anywhere";
    out.reason.append("\n  ").append(plan.name).append(limitation);
  }
  // `cache.warm_from` stands for the other simulated node. It is not a real address.
  const bool uses_warming = std::ranges::any_of(
      scenario.overrides, [](const auto& setting) { return setting.first == "cache.warm_from"; });
  if (uses_warming) out.reason.append("\n  cache.warm_from: only in a simulation");
  const bool has_operator = !scenario.drills.empty() || discovery_load(scenario.load).visitors > 0;
  if (has_operator) out.reason.append("\n  drills and visitors: only in a simulation");
  out.mode = uses_warming || has_operator ? live_mode::unsupported
             : own_process                ? live_mode::own_process
             : child_process              ? live_mode::child_process
                                          : live_mode::unsupported;
  return out;
}

run_result run_live(const scenario& scenario, const run_options& options, live_mode mode) {
  const auto begin = std::chrono::steady_clock::now();
  auto settings = live_node_options(scenario);
  if (mode == live_mode::own_process) {
    auto world = std::make_unique<own_process_world>(options.seed, scenario.nodes, settings);
    clients load(*world, *world, scenario, options);
    scenario_runner runner(*world, scenario, options, load);
    runner.run();
    // Actors that are left may still record events.
    std::unique_lock hold(world->lock());
    auto out = finish(runner, *world, settings, begin, thread_tolerance);
    hold.unlock();
    out.played = "own";
    out.serving = world->serving().by_kind();
    // The world is not destroyed if there are actors left that still use it.
    if (world->actors_running() > 0) static_cast<void>(world.release());
    return out;
  }
  discovery_processes world(scenario, options.seed);
  clients load(world, world, scenario, options);
  scenario_runner runner(world, scenario, options, load);
  runner.run();
  auto out = finish(runner, world, settings, begin, socket_tolerance);
  out.played = "child";
  return out;
}

std::string attach_rejection(const scenario& scenario) {
  if (!is_of_discovery(scenario)) return "its workload is not discovery";
  if (scenario.nodes != 1) return "it has more than one node";
  if (!scenario.overrides.empty()) return "its `config` is for nodes that it starts itself";
  for (const auto& plan : scenario.faults) {
    const auto name = plan.family->name;
    const bool is_allowed = name == "pause" || name == "cpu_spike" || name == "memory_leak";
    if (!is_allowed)
      return "its fault '" + plan.name + "' is more than pause, cpu_spike or memory_leak";
  }
  return {};
}

run_result run_attached(const scenario& scenario, const run_options& options,
                        const attachment& attachment) {
  const auto begin = std::chrono::steady_clock::now();
  const auto settings = live_node_options(scenario);
  bypass_proxy();
  attached_world world(options.seed, attachment.url, attachment.key, attachment.token);
  clients load(world, world, scenario, options);
  scenario_runner runner(world, scenario, options, load);
  runner.run();
  auto out = finish(runner, world, settings, begin, socket_tolerance);
  out.played = "attached";
  return out;
}

}  // namespace troupe::chaos
