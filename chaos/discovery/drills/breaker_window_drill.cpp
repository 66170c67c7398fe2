// What docs/design/resilience.md promises about the calls that a breaker counts, and the states that follow.

#include <algorithm>
#include <cmath>
#include <deque>

#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/drills/metric_ledger.hpp"

namespace troupe::chaos {

namespace {

/// Makes random calls to the first stage, and compares its breaker with a model after each.
class window_history {
 public:
  explicit window_history(node_session& node)
      : node_(node), rules_(node.settings.breaker), ledger_(node) {
    for (const auto* outcome : {"succeeded", "failed", "silent", "ignored"})
      ledger_.watch("troupe_breaker_calls_total", {labels("outcome", outcome)});
    for (const auto* state : {"closed", "open", "half_open", "forced_open", "forced_closed"})
      ledger_.watch("troupe_breaker_changes_total", {labels("to", state)});
    for (const auto* name : {"troupe_breaker_permits_refused_total", "troupe_breaker_state",
                             "troupe_breaker_probes_lost_total"})
      ledger_.watch(name);
  }

  void play() {
    constexpr int steps = 90;
    const auto kill_step = node_.rng.between(0, steps - 1);
    for (int step = 0; step < steps; ++step) {
      if (step % 15 == 0) failure_chance_ = 0.2 + 0.6 * node_.rng.uniform();
      if (step == kill_step) {
        node_.world().actors().kill({node_.number(), "resilience/statistics", actor_kind::breaker});
      } else if (state_ != "open" && node_.rng.chance(step < 10 ? 0.3 : 0.02)) {
        reset_during_calls();
      } else {
        call();
      }
      // The coordinators report their calls, and forget that the stage has answered lately.
      node_.wait(110ms);
      compare_page();
    }
    ledger_.add("troupe_breaker_state", "", state_ == "open" ? 1 : state_ == "half_open" ? 2 : 0);
    ledger_.compare("after random calls");
  }

 private:
  struct counted_call {
    std::string outcome;
    bool is_slow = false;
  };

  static std::string labels(std::string_view name, std::string_view value) {
    return concat({"dependency=\"statistics\",", name, "=\"", value, "\""});
  }

  [[nodiscard]] double fraction(bool (*counts)(const counted_call&)) const {
    if (calls_.empty()) return 0;
    return static_cast<double>(std::ranges::count_if(calls_, counts)) /
           static_cast<double>(calls_.size());
  }
  [[nodiscard]] double failure_rate() const {
    return fraction([](const counted_call& call) { return call.outcome != "succeeded"; });
  }
  [[nodiscard]] double slow_rate() const {
    return fraction([](const counted_call& call) { return call.is_slow; });
  }

  void move_to(const std::string& state) {
    if (state != state_) ledger_.add("troupe_breaker_changes_total", labels("to", state));
    state_ = state;
    calls_.clear();
    silent_calls_ = 0;
  }

  void count(const counted_call& call) {
    ledger_.add("troupe_breaker_calls_total", labels("outcome", call.outcome));
    calls_.push_back(call);
    if (state_ == "closed" && calls_.size() > rules_.calls) calls_.pop_front();
    silent_calls_ = call.outcome == "silent" ? silent_calls_ + 1 : 0;
    const bool is_bad =
        failure_rate() >= rules_.failure_threshold || slow_rate() >= rules_.slow_threshold;
    if (state_ == "half_open") {
      if (calls_.size() == rules_.probes) move_to(is_bad ? "open" : "closed");
    } else if ((rules_.silent_calls > 0 && silent_calls_ >= rules_.silent_calls) ||
               (is_bad && calls_.size() >= std::min(rules_.minimum_calls, rules_.calls))) {
      move_to("open");
    }
  }

  // The breakers of the other stages are forced open.
  void expect_readiness(int status) const {
    node_.expect_equal(node_.call("GET /health/ready").status, status,
                       "the status of readiness, which depends on the last breaker,");
  }

  // Calls from before a reset do not enter the new window, whether they have ended or not.
  void reset_during_calls() {
    const bool has_ended = state_ == "closed" && node_.rng.chance(0.5);
    if (!has_ended) node_.hang_workers();
    auto request = node_.new_strict_request();
    request.budget = rules_.slow_call / 2;
    const auto sent = node_.send(request);
    node_.wait(2 * node_.stage_cost);
    node_.order_breaker("statistics", "reset");
    node_.count_answers({sent});
    node_.world().actors().end_hangs();
    // The breaker gets these reports all the same.
    if (has_ended || state_ == "half_open")
      ledger_.add("troupe_breaker_calls_total",
                  labels("outcome", has_ended ? "succeeded" : "failed"));
    move_to("closed");
  }

  void call() {
    if (state_ == "open") {
      const auto rejected = node_.ask(node_.new_strict_request());
      node_.expect_equal(rejected.kind(), "unavailable", "the answer behind an open breaker");
      expect_readiness(503);
      node_.wait(rejected.outcome->error().retry_after);
      expect_readiness(200);
      move_to("half_open");
    }
    const auto state_before = state_;
    if (!node_.rng.chance(failure_chance_)) {
      call_successfully();
      const bool has_heard = node_.settings.discovery.coordinators == 1 && state_ == state_before;
      if (has_heard && node_.rng.chance(0.3)) call_in_vain("ignored");
      return;
    }
    const auto choice = node_.rng.below(3);
    choice == 0 ? call_in_vain("failed") : call_patiently(choice == 1);
  }

  // An error about the input shows that the stage works.
  void call_successfully() {
    auto& stage = node_.stage(stage_id::statistics);
    const bool has_bad_input = node_.rng.chance(0.3);
    if (has_bad_input) stage.fixed_error = {errc::statistics_failed, "as drilled"};
    const bool is_last_trial = state_ == "half_open" && calls_.size() + 1 == rules_.probes;
    const auto sent = node_.send(node_.new_strict_request());
    if (is_last_trial) {
      node_.wait(node_.stage_cost / 2);
      const auto surplus = node_.ask(node_.new_strict_request());
      node_.expect(surplus.kind() == "unavailable" &&
                       surplus.outcome->error().retry_after == rules_.open_time,
                   "a call beyond the trial calls is rejected with a time to come back");
      ledger_.add("troupe_breaker_permits_refused_total");
    }
    node_.count_answers({sent});
    node_.expect_equal(sent->kind(), has_bad_input ? "statistics_failed" : "whole",
                       "the answer of a stage that works");
    stage.fixed_error = {};
    count({"succeeded"});
  }

  // The deadline comes before the stage counts as unresponsive. That is no failure of a stage that has
  // just answered another call.
  void call_in_vain(const std::string& outcome) {
    auto request = node_.new_strict_request();
    request.budget = rules_.slow_call / 2;
    node_.hang_workers();
    node_.expect_equal(node_.ask(request).kind(), "deadline_exceeded",
                       "the answer of a stage that hangs");
    node_.world().actors().end_hangs();
    if (outcome != "ignored") return count({outcome});
    if (state_ == "half_open")
      ledger_.add("troupe_breaker_calls_total", labels("outcome", outcome));
  }

  // The stage counts as unresponsive, and then answers after all or never.
  void call_patiently(bool is_answered) {
    auto request = node_.new_strict_request();
    request.budget = 3 * rules_.slow_call;
    if (is_answered) {
      node_.stage(stage_id::statistics).fixed_cost = 2 * rules_.slow_call;
    } else {
      node_.hang_workers();
    }
    const auto answer = node_.ask(request);
    node_.world().actors().end_hangs();
    node_.stage(stage_id::statistics).fixed_cost = node_.stage_cost;
    const bool was_closed = state_ == "closed";
    count({"silent"});
    if (was_closed && state_ == "closed") {
      node_.expect_equal(answer.kind(), is_answered ? "whole" : "deadline_exceeded",
                         "the answer of an unresponsive stage behind a closed breaker");
      if (is_answered) count({"succeeded", true});
      return;
    }
    node_.expect_equal(answer.kind(), "unavailable",
                       "the answer of an unresponsive stage whose breaker is not closed");
    expect_time(answer.answered - answer.sent, rules_.slow_call, 1ms,
                "the time after which an unresponsive stage is given up");
  }

  void compare_page() const {
    const auto page = node_.page("GET /v1/breakers").at("breakers").at(0);
    node_.expect_equal(page.at("state").get<std::string>(), state_,
                       "the state of a breaker after random calls");
    const bool has_window = state_ == "closed";
    const std::map<std::string, double> expected{
        {"calls", has_window ? static_cast<double>(calls_.size()) : 0},
        {"failure_rate", has_window ? failure_rate() : 0},
        {"slow_rate", has_window ? slow_rate() : 0},
        {"failure_threshold", rules_.failure_threshold},
        {"slow_threshold", rules_.slow_threshold}};
    for (const auto& [field, value] : expected)
      node_.expect_equal(page.at(field).get<double>(), value, field + " of /v1/breakers");
  }

  node_session& node_;
  const breaker_section& rules_;
  metric_ledger ledger_;
  double failure_chance_ = 0;
  std::string state_ = "closed";
  std::deque<counted_call> calls_;  // the window, or the trial calls
  std::uint32_t silent_calls_ = 0;  // in a row
};

/// After ten batches of a hundred calls, the thresholds are those of resilience/failure_baseline.hpp.
void check_adaptive_thresholds(node_session& node) {
  node.node().restart();
  node.wait_until([&] { return node.node().is_up(); }, 10s, "a node starts again");
  node.stage(stage_id::statistics).fixed_cost = node.stage_cost;
  const auto request = node.new_strict_request();
  const auto call = [&](int successes, int failures) {
    for (; successes > 0; --successes) node.ask(request);
    auto hasty = request;
    hasty.budget = node.settings.breaker.slow_call / 2;
    node.wait(110ms);
    for (; failures > 0; --failures) {
      node.hang_workers();
      node.ask(hasty);
      node.world().actors().end_hangs();
      node.wait(1ms);
    }
  };
  const auto expect_thresholds = [&](double failure, double slow) {
    const auto page = node.page("GET /v1/breakers").at("breakers").at(0);
    node.expect_equal(page.at("failure_threshold").get<double>(), failure, "the failure threshold");
    node.expect_equal(page.at("slow_threshold").get<double>(), slow, "the slow threshold");
  };
  call(5, 3);
  node.order_breaker("statistics", "reset");  // It discards the batch that has begun.
  double mean = 0;
  double variance = 0;
  const auto learn = [&](int failures, double weight) {
    const auto difference = failures / 100.0 - mean;
    mean += weight * difference;
    variance = (1 - weight) * (variance + weight * difference * difference);
  };
  const auto threshold = [&] { return std::max(mean + 3 * std::sqrt(variance), 0.1); };
  for (int batch = 0; batch < 10; ++batch) {
    const auto failures = node.rng.between(4, 16);
    call(99 - failures, failures);
    expect_thresholds(node.settings.breaker.failure_threshold,
                      node.settings.breaker.slow_threshold);
    call(1, 0);
    learn(failures, batch == 0 ? 1 : 0.1);
  }
  expect_thresholds(threshold(), 0.1);

  // What happens while it is forced closed is not normal, and a reset keeps what it has learned.
  node.order_breaker("statistics", "force_closed");
  call(70, 40);
  node.order_breaker("statistics", "reset");
  expect_thresholds(threshold(), 0.1);
  call(100, 0);
  learn(0, 0.1);
  expect_thresholds(threshold(), 0.1);

  // The learned threshold decides about the window and about the trial calls.
  const auto& rules = node.settings.breaker;
  const auto failures_among = [&](std::uint32_t calls) {
    return static_cast<int>(std::ceil(threshold() * calls));
  };
  const auto expect_state = [&](const char* state) {
    node.expect_equal(node.breaker_state_of("statistics"), state,
                      "the state of an adaptive breaker");
  };
  call(0, failures_among(std::min(rules.calls, 100U)) - 1);
  expect_state("closed");
  call(0, 1);
  expect_state("open");
  node.wait(rules.open_time);
  call(static_cast<int>(rules.probes) - failures_among(rules.probes), failures_among(rules.probes));
  expect_state("open");
  expect_thresholds(threshold(), 0.1);
  node.order_breaker("statistics", "reset");
}

}  // namespace

void drill_breaker_window(node_session& node) {
  const auto& rules = node.settings.breaker;
  if (!rules.enabled) return;
  if (rules.adaptive) return check_adaptive_thresholds(node);
  // A stage can only count as unresponsive for a coordinator that it has answered once.
  node.order_breaker("statistics", "force_closed");
  std::vector<sent_request_ptr> first_calls(node.settings.discovery.coordinators);
  for (auto& sent : first_calls) sent = node.send(node.new_strict_request());
  node.count_answers(first_calls);
  order_stage_breakers(node, "force_open");
  node.order_breaker("statistics", "reset");
  window_history(node).play();
  order_stage_breakers(node, "reset");
  node.wait(node.settings.supervision.period + 1s);
}

}  // namespace troupe::chaos
