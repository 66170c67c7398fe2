// What docs/design/resilience.md and resilience/circuit_breaker.hpp promise about trial calls that do not come, do
// not end, or lose their caller.

#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/drills/metric_ledger.hpp"

namespace troupe::chaos {

namespace {

class trial_calls {
 public:
  explicit trial_calls(node_session& node) : node_(node), rules_(node.settings.breaker) {}

  /// A breaker that gets too few trial calls opens again after 30 s.
  void check_idle_breaker() {
    open_and_wait();
    const auto trial = node_.ask(node_.new_strict_request());
    if (node_.rng.chance(0.5)) kill_breaker();
    node_.wait(trial.sent + 30s - 1ms - node_.now());
    expect_state("half_open", "that waits for further trial calls");
    node_.wait(2ms);
    expect_state("open", "that has waited too long for trial calls");
  }

  /// A trial call without a report counts as failed and slow after 10 s, and its late report is ignored.
  void check_lost_trial() {
    open_and_wait();
    const auto lost_before = lost_trials();
    const auto trial = send_hanging_trial();
    node_.node().pause();  // Its coordinator would give the call up.
    node_.wait(trial->sent + 10s - 2ms - node_.now());
    node_.node().resume();
    node_.wait(1ms);
    node_.expect_equal(lost_trials(), lost_before, "the number of trial calls that are lost early");
    node_.wait(2ms);
    node_.expect_equal(lost_trials(), lost_before + 1, "the number of lost trial calls");
    node_.world().actors().end_hangs();
    node_.count_answers({trial});
    for (std::uint32_t call = 1; call < rules_.probes; ++call) {
      expect_state("half_open", "before its last trial call");
      node_.ask(node_.new_strict_request());
    }
    const auto page = node_.page("GET /v1/breakers").at("breakers").at(0);
    const auto threshold = std::min(page.at("failure_threshold").get<double>(),
                                    page.at("slow_threshold").get<double>());
    expect_state(1.0 / rules_.probes >= threshold ? "open" : "closed", "after a lost trial call");
  }

  /// The permit of a coordinator that dies is granted again, also by the heir of the breaker.
  void check_dying_caller() {
    open_and_wait();
    const auto trial = send_hanging_trial();
    if (node_.rng.chance(0.5)) kill_breaker();
    node_.world().actors().kill(
        {node_.number(), "gateway/coordinators/coordinator-1", actor_kind::coordinator});
    node_.wait(1ms);
    node_.world().actors().end_hangs();
    node_.count_answers({trial});
    for (std::uint32_t call = 0; call < rules_.probes; ++call) {
      node_.expect_equal(node_.ask(node_.new_strict_request()).kind(), "whole",
                         "the answer of a trial call after another one has lost its caller");
    }
    expect_state("closed", "after a trial call has lost its caller");
  }

  /// A failure does not wait for the next batch of reports, even if the coordinator has other work.
  void check_prompt_report() {
    node_.order_breaker("statistics", "reset");
    node_.wait(2 * rules_.slow_call + 100ms);
    node_.hang_workers();
    auto request = node_.new_strict_request();
    request.budget = rules_.slow_call / 4;
    const auto failing = node_.send(request);
    request.budget *= 2;
    request.only_stages = {stage_id::classifier};
    const auto other = node_.send(request);
    node_.count_answers({failing});
    const auto page = node_.page("GET /v1/breakers").at("breakers").at(0);
    node_.expect(page.at("failure_rate") == 1 || page.at("state") == "open",
                 "a breaker learns of a failure at once");
    node_.world().actors().end_hangs();
    node_.count_answers({other});
  }

 private:
  void expect_state(std::string_view state, std::string_view subject) const {
    node_.expect_equal(node_.breaker_state_of("statistics"), state,
                       concat({"the state of a breaker ", subject}));
  }

  [[nodiscard]] double lost_trials() const {
    return node_.metrics().sum("troupe_breaker_probes_lost_total", "statistics");
  }

  void kill_breaker() {
    node_.world().actors().kill({node_.number(), "resilience/statistics", actor_kind::breaker});
    node_.wait(5ms);
  }

  void open_and_wait() {
    node_.order_breaker("statistics", "reset");
    node_.ask(node_.new_strict_request());
    auto request = node_.new_strict_request();
    request.budget = 2 * rules_.slow_call;
    for (std::uint32_t call = 0; node_.breaker_state_of("statistics") != "open"; ++call) {
      node_.expect(call <= 2 * rules_.calls, "a stage that hangs opens its breaker");
      node_.hang_workers();
      node_.ask(request);
      node_.world().actors().end_hangs();
    }
    node_.wait(rules_.open_time);
  }

  sent_request_ptr send_hanging_trial() {
    auto request = node_.new_strict_request();
    request.budget = 15s;
    node_.hang_workers();
    auto trial = node_.send(request);
    node_.wait(2ms);
    return trial;
  }

  node_session& node_;
  const breaker_section& rules_;
};

}  // namespace

void drill_trial_calls(node_session& node) {
  const auto& settings = node.settings;
  if (!settings.breaker.enabled || settings.breaker.probes < 2) return;
  trial_calls trials(node);
  trials.check_idle_breaker();
  trials.check_lost_trial();
  if (settings.discovery.coordinators == 1) trials.check_dying_caller();
  trials.check_prompt_report();
  order_stage_breakers(node, "reset");
  send_calm_requests(node);
  node.wait(settings.supervision.period + 1s);
}

}  // namespace troupe::chaos
