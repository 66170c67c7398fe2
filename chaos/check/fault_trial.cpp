#include "chaos/check/fault_trial.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "chaos/engine/history/sometimes.hpp"
#include "chaos/engine/runner/scenario_runner.hpp"
#include "chaos/engine/verdict/caller_view.hpp"
#include "chaos/kit/live_run.hpp"

namespace troupe::chaos {
namespace {

std::string failure_text(const result<http_response>& response) {
  if (!response)
    return response.error().code == errc::deadline_exceeded ? "their own timeout" : "no response";
  if (response->status < 400) return "a late response";
  const nlohmann::json body = nlohmann::json::parse(response->body, nullptr, false);
  const nlohmann::json::json_pointer code("/error/code");
  if (!body.contains(code) || !body.at(code).is_string())
    return fmt::format("status {}", response->status);
  return fmt::format("{} {}", response->status, body.at(code).get<std::string>().substr(0, 40));
}

/// Callers that send random samples to all nodes.
class sample_load final : public workload_run {
 public:
  sample_load(started_program& running, const service_profile& profile, const scenario& played,
              const caller_behavior& callers)
      : running_(running), profile_(profile), played_(played), callers_(callers) {}

  void install() override {
    if (callers_.times_out) running_.set_client_timeout(plan_.deadline);
    if (callers_.burst_calls > 0) running_.clients().at(played_.before, [this] { send_burst(); });
    for (const std::string& node : plan_.nodes) {
      running_.clients().load(node,
                              {.rate = plan_.rate / played_.nodes,
                               .deadline = plan_.deadline,
                               .request = std::bind_front(&sample_load::make_request, this),
                               .on_response = std::bind_front(&sample_load::note_response, this)});
    }
  }
  void start_load() override {
    running_.clients().start(plan_.time, 0);
    running_.clients().watch_readiness(played_);
  }
  void stop_load() override { running_.clients().stop(); }
  void measure(run_measurements& /*measurements*/) override {
    running_.clients().check_rules();
    if (!profile_.branch.empty() &&
        std::ranges::count(played_.callers.invariants, "full_recovery") > 0)
      await_workers();
  }

  /// The requests of the faults themselves are left out.
  [[nodiscard]] std::string callers_saw(const run_result& run) const {
    const run_phases& phases = run.report.phases;
    std::vector<duration> latencies;
    std::map<std::string, std::size_t> counts;
    std::size_t calls = 0;
    for (const request_record& request : run.history.requests) {
      if (request.impatient || request.poisoned || request.intended < phases.disturbed ||
          request.intended >= phases.healed)
        continue;
      ++calls;
      if (request.good()) {
        latencies.push_back(request.latency());
        continue;
      }
      ++counts[failures_.contains(request.number) ? failures_.at(request.number) : "no response"];
    }
    std::string text =
        fmt::format("{} of {} {}calls succeeded", latencies.size(), calls,
                    played_.has_fault({"impatient_caller", "poison_request"}) ? "other " : "");
    if (!latencies.empty())
      text +=
          fmt::format(" (p50 {:.0f} ms, p99 {:.0f} ms)", in_milliseconds(quantile(latencies, 0.5)),
                      in_milliseconds(quantile(latencies, 0.99)));
    for (const auto& [failure, count] : counts) text += fmt::format(", {} got {}", count, failure);
    if (callers_.burst_calls > 0)
      text +=
          fmt::format("; of the burst, {} of {} succeeded", burst_successes_, callers_.burst_calls);
    const request_list evaluated =
        caller_view(played_, run.history, phases).innocents({phases.disturbed, phases.healed});
    if (evaluated.size() < calls)
      text += fmt::format("; {} went to a node that was not ready, and do not count",
                          calls - evaluated.size());
    return run.report.restarts == 0 ? text
                                    : fmt::format("{}; restarts: {}", text, run.report.restarts);
  }

 private:
  void send_burst() {
    rng random(1);
    for (std::size_t index = 0; index < callers_.burst_calls; ++index) {
      running_.clients().request(plan_.nodes[index % plan_.nodes.size()], make_request(random),
                                 [this](const result<http_response>& response) {
                                   if (response && response->status < 400) ++burst_successes_;
                                 });
    }
  }

  [[nodiscard]] std::size_t count_workers() const {
    std::size_t count = 0;
    for (std::uint32_t node = 1; node <= played_.nodes; ++node) {
      for (const auto& [path, actor] : running_.world().agent(node).actors())
        count += path.starts_with(profile_.branch + "/workers/") && !actor.is_starting ? 1U : 0U;
    }
    return count;
  }

  // Under a light load, callers do not notice a worker that never comes back.
  void await_workers() {
    run_clock& clock = running_.world().clock();
    const time_point end =
        clock.now() + std::chrono::seconds(5 + std::lround(2 * profile_.start_time));
    while (count_workers() < profile_.all_workers() && clock.now() < end)
      clock.run_until(clock.now() + std::chrono::milliseconds(100));
    if (count_workers() >= profile_.all_workers()) return;
    running_.world().history().violations.push_back(
        {"full_recovery", fmt::format("only {} of {} workers run in the end; a worker must be able "
                                      "to start with whatever a crashed one has left behind",
                                      count_workers(), profile_.all_workers())});
  }

  [[nodiscard]] http_request make_request(rng& random) const {
    const std::size_t index = random.below(profile_.samples);
    http_request sent = running_.request_of(index, random());
    if (profile_.takes_deadline && !callers_.times_out)
      sent.parameters = {
          {"deadline_ms",
           std::to_string(std::chrono::ceil<std::chrono::milliseconds>(plan_.deadline).count())}};
    return sent;
  }

  void note_response(const http_request& /*sent*/, const result<http_response>& response) {
    const run_history& history = running_.world().history();
    if (!history.requests.at(history.current_request - 1).good())
      failures_[history.current_request] = failure_text(response);
  }

  started_program& running_;
  const service_profile& profile_;
  const scenario& played_;
  const caller_behavior callers_;
  std::size_t burst_successes_ = 0;
  const workload_plan plan_ = plan_of(played_);
  std::map<std::uint64_t, std::string> failures_;  // by the number of the request
};

void aim_faults(scenario& played, started_program& running) {
  for (fault_plan& plan : played.faults) {
    if (plan.targets.path != preferred_target) continue;
    if (const auto worker = preferred_worker(running)) plan.targets.path = worker->text();
  }
}

}  // namespace

std::string doubt_about(const scenario& played, const run_history& history,
                        const run_phases& phases) {
  std::vector<duration> delays;
  delays.reserve(history.requests.size());
  for (const request_record& request : history.requests)
    delays.push_back(request.sent - request.intended);
  if (const duration delay = quantile(delays, 0.99); delay > played.load.deadline / 2)
    return fmt::format(
        "the harness sent calls {:.0f} ms late: this machine is too busy for this load",
        in_milliseconds(delay));
  // A scenario with a steady state of its own says itself what may fail, and how much load it means.
  if (played.steady.good > 0) return {};
  const auto early = std::ranges::count_if(history.requests, [&](const request_record& request) {
    return !request.good() && request.answer_count > 0 && request.answered < phases.disturbed;
  });
  if (early > 0)
    return fmt::format(
        "{} calls failed before any fault: the service is flaky, or its deadline too short", early);
  const auto exceeds_capacity = [&](const fault_plan& plan) {
    return plan.family->name == "overload" &&
           plan.settings.number("factor") * played.load.rate > played.callers.capacity;
  };
  if (std::ranges::any_of(played.faults, exceeds_capacity) &&
      std::ranges::count(played.callers.invariants, "goodput") > 0 &&
      std::ranges::all_of(history.requests, &request_record::good))
    return "each call succeeded, so the harness has not overloaded the service; try fewer workers "
           "or heavier samples";
  return {};
}

fault_outcome play_on_program(const checked_program& program, const service_profile& profile,
                              scenario played, const caller_behavior& callers) {
  started_program running(program, played);
  warm_up(running, profile);
  aim_faults(played, running);
  sample_load load(running, profile, played, callers);
  const run_options seeded{.seed = program.seed};
  scenario_runner runner(running.world(), played, seeded, load);
  runner.play();
  const run_result run = runner.result(options());
  fault_outcome outcome{.name = played.name,
                        .about = played.about,
                        .report = run.report,
                        .callers_saw = load.callers_saw(run)};
  explain_idle_faults(played, outcome.report);
  for (const violation& found : run.report.violations) outcome.broken_rules.insert(found.invariant);
  for (const std::string& name : played.never) {
    if (find_sometimes(name)->reached(run.history)) outcome.broken_rules.insert("never_" + name);
  }
  if (const std::string doubt = doubt_about(played, run.history, run.report.phases);
      !doubt.empty()) {
    // No slow machine explains a node that has ended by itself.
    if (run.history.unexpected_ends.empty()) outcome.report.verdict = run_verdict::inconclusive;
    outcome.report.reasons.insert(outcome.report.reasons.begin(), doubt);
  }
  return outcome;
}

}  // namespace troupe::chaos
