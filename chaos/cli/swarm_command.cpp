#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <atomic>
#include <fstream>
#include <mutex>
#include <ostream>
#include <thread>
#include <vector>

#include "chaos/cli/commands.hpp"
#include "chaos/cli/request_timeline.hpp"
#include "chaos/engine/runner/simulate.hpp"
#include "chaos/engine/scenario/scenario_writer.hpp"
#include "chaos/engine/swarm/coverage.hpp"
#include "chaos/engine/swarm/swarm.hpp"
#include "chaos/known_failures/known_failures.hpp"

namespace troupe::chaos {

namespace {

constexpr std::size_t shrinking_runs = 60;
// Further failures are only listed: most have the same causes, and each takes seconds to shrink.
constexpr std::uint64_t max_saved_failures = 3;

std::string reason_of(const run_report& report) {
  if (!report.violations.empty()) {
    return report.violations.front().invariant + ": " + report.violations.front().text;
  }
  for (const auto& reason : report.reasons) {
    // A random fault that never fired is not a failure.
    if (!reason.starts_with("the fault '")) return reason;
  }
  return report.reasons.empty() ? "" : report.reasons.front();
}

// A new failure must not shrink to a known one.
scenario without_known_failures(scenario drawn) {
  workload filtered = *drawn.workload;
  filtered.simulate = [play = filtered.simulate](const scenario& played,
                                                 const run_options& options) {
    run_result result = play(played, options);
    remove_known_failures(known_failures(), played, result.report);
    return result;
  };
  drawn.workload = std::make_shared<const workload>(std::move(filtered));
  return drawn;
}

struct planned_run {
  scenario played;
  run_options options;
  bool had_deaths = false;
};

/// Runs one swarm. Each job is a thread that takes one seed after another. Results are counted and
/// printed under one lock.
class swarm {
 public:
  swarm(const swarm_request& request, terminal& terminal)
      : request_(request),
        terminal_(terminal),
        workload_(find_workload(terminal.workloads, request.workload)) {}

  exit_status run() {
    std::vector<std::thread> jobs;
    for (std::uint32_t i = 0; i < request_.jobs; ++i)
      jobs.emplace_back([this] { run_scenarios(); });
    for (auto& job : jobs) job.join();
    if (terminal_.progress) terminal_.err << '\r';
    terminal_.out << finished_ << " scenarios, " << events_ << " events, " << requests_
                  << " requests, " << faults_ << " faults fired, " << restarts_
                  << " restarts: " << failures_ << " failed\n";
    for (const auto& [name, seeds] : known_seeds_) {
      terminal_.out << "  like the known failure " << name << ": " << seeds.size()
                    << ", such as seed " << seeds.front() << '\n';
    }
    for (const auto& [name, times] : undecided_)
      terminal_.out << "  " << name << " was undecided: " << times << '\n';
    print_coverage();
    return failures_ == 0 && written_ ? 0 : 1;
  }

 private:
  void run_scenarios() {
    while (true) {
      const auto index = next_.fetch_add(1);
      if (index >= request_.seeds || stopped_) return;
      const auto seed = request_.first + index;
      const auto next = next_run(seed);
      auto result = simulate(next.played, next.options);
      const std::lock_guard hold(lock_);
      for (const auto& name : remove_known_failures(known_failures(), next.played, result.report))
        known_seeds_[name].push_back(seed);
      for (const auto& name : result.report.undecided) ++undecided_[name];
      count(result);
      if (coverage_.add(next.played, result) > 0)
        interesting_.push_back({next.played, next.options, result.report.restarts > 0});
      if (is_failure(result)) save_failure(seed, next.played, next.options, result);
    }
  }

  // Half of the runs of a guided swarm are variations. The latest ones are varied most, because what is
  // close to them was not played yet. A variation keeps the seed of its original, so it is the same run up
  // to the fault that differs, or up to the first death if the order of the actors differs.
  [[nodiscard]] planned_run next_run(std::uint64_t seed) {
    const std::lock_guard hold(lock_);
    if (!request_.guided || seed % 2 != 0 || interesting_.empty())
      return {random_scenario(workload_, seed),
              {.seed = seed, .with_faults = request_.with_faults}};
    seeded_rng rng(seed, "guidance");
    const auto age = rng.uniform() * rng.uniform();
    auto out =
        interesting_[interesting_.size() - 1 -
                     static_cast<std::size_t>(age * static_cast<double>(interesting_.size()))];
    if (out.had_deaths && rng.chance(0.2)) {
      out.played.name = "swarm-" + std::to_string(seed);
      out.options.interleaving = seed;
    } else {
      out.played = varied(std::move(out.played), seed);
    }
    return out;
  }

  void print_coverage() const {
    auto& out = terminal_.out;
    out << coverage_.pairs()
        << " pairs of a kind of fault and a transition or a counter were reached\n";
    if (!request_.guided && !request_.shows_coverage) return;
    for (const auto& [name, reached, missing] : coverage_.machines()) {
      out << "  " << name << ": " << reached << " of " << reached + missing.size() << " transitions"
          << (missing.empty() ? "" : "; never " + join(missing, ", ")) << '\n';
    }
    for (const auto& counter : coverage_.missing_counters())
      out << "  never above 0: " << counter << '\n';
  }

  void count(const run_result& result) {
    ++finished_;
    events_ += result.events;
    requests_ += result.report.accepted;
    restarts_ += result.report.restarts;
    for (const auto& [name, times] : result.report.faults) faults_ += times;
    if (terminal_.progress && finished_ % 10 == 0) {
      terminal_.err << '\r' << finished_ << " of " << request_.seeds << ", " << failures_
                    << " failed   " << std::flush;
    }
  }

  void save_failure(std::uint64_t seed, const scenario& scenario, const run_options& options,
                    const run_result& result) {
    ++failures_;
    terminal_.out << "FAIL seed " << seed << ": " << reason_of(result.report) << std::endl;
    if (request_.stop_at_failure) {
      stopped_ = true;
      return;
    }
    if (failures_ > max_saved_failures) return;
    auto shrunk = shrink(without_known_failures(scenario), options, shrinking_runs,
                         [](const std::string&) {});
    shrunk.reproducer.replay = replay_info{options.seed, shrunk.last_request, options.interleaving};
    std::error_code error;
    std::filesystem::create_directories(request_.folder, error);
    const auto file = std::filesystem::path(request_.folder) / (scenario.name + ".yaml");
    std::ofstream stream(file);
    stream << to_yaml(shrunk.reproducer);
    stream.flush();
    if (!stream) {
      written_ = false;
      terminal_.err << "troupe-chaos: " << clean_text(file.string()) << ": cannot be written\n";
      return;
    }
    terminal_.out << "  shrunk to " << shrunk.reproducer.faults.size() << " faults and "
                  << shrunk.result.history.requests.size() << " requests: troupe-chaos simulate "
                  << clean_text(file.string()) << '\n';
  }

  const swarm_request& request_;
  terminal& terminal_;
  const workload_ptr workload_;
  coverage coverage_;
  std::map<std::string, std::vector<std::uint64_t>> known_seeds_;  // by shipped scenario
  std::map<std::string, std::uint64_t> undecided_;                 // runs, by invariant
  std::vector<planned_run> interesting_;                           // that reached something new
  std::atomic<std::uint64_t> next_ = 0;
  std::atomic<bool> stopped_ = false;
  std::mutex lock_;
  std::uint64_t finished_ = 0;
  std::uint64_t events_ = 0;
  std::uint64_t requests_ = 0;
  std::uint64_t restarts_ = 0;
  std::uint64_t faults_ = 0;
  std::uint64_t failures_ = 0;
  bool written_ = true;
};

}  // namespace

exit_status swarm_command(const swarm_request& request, terminal& terminal) {
  return swarm(request, terminal).run();
}

}  // namespace troupe::chaos
