// What docs/design/resilience.md promises about the plan of one request: which stages run when, what is reported
// about each, and which answer follows from that.

#include <algorithm>

#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/drills/metric_ledger.hpp"
#include "chaos/discovery/drills/plan_model.hpp"

namespace troupe::chaos {

namespace {

by_stage<duration> predictions_in(const discovery_result& result) {
  by_stage<duration> out{};
  for (const auto& report : result.stages) out.of(report.stage) = report.predicted;
  return out;
}

/// Repeats the request until all coordinators predict what its stages cost, and returns the predictions.
by_stage<duration> teach_costs(node_session& node, const discovery_request& request,
                               const by_stage<duration>& costs, double max_factor) {
  for (const auto stage : all_stages) node.stage(stage).fixed_cost = costs.of(stage);
  const auto coordinators = node.settings.discovery.coordinators;
  std::uint32_t good_in_a_row = 0;
  for (std::uint32_t round = 0; round < 200 * coordinators; ++round) {
    const auto predicted = predictions_in(node.ask(request).result());
    const bool is_good = std::ranges::all_of(all_stages, [&](stage_id stage) {
      return !is_requested(stage, request) || (predicted.of(stage) >= costs.of(stage) * 0.99 &&
                                               predicted.of(stage) <= costs.of(stage) * max_factor);
    });
    good_in_a_row = is_good ? good_in_a_row + 1 : 0;
    if (good_in_a_row == 4 * coordinators) return predicted;
  }
  throw std::runtime_error("the coordinators do not learn what the stages cost");
}

/// Follows the details that simulated stages add to their findings in a drill.
void compare_findings(const plan_case& played, const plan_model& model,
                      const discovery_result& result) {
  const auto& found = result.found;
  std::vector<double> parts;
  const double fit = std::min(found.parse ? 0.75 : 1, found.validity ? 0.4 : 1);
  if (found.grammar) parts.push_back((model.is_in_fast() ? 0.5 : 0.9) * fit);
  if (found.protocol) parts.push_back(0.7);
  double mean = 0;
  for (const auto part : parts) mean += part / static_cast<double>(parts.size());
  const auto done = std::ranges::count(model.reports, stage_outcome::done, &stage_report::state);
  const auto wanted = std::ranges::count(model.reports, true, &stage_report::wanted);
  node_session::expect_equal(result.confidence,
                             mean * static_cast<double>(done) / static_cast<double>(wanted),
                             "the confidence");
  node_session::expect((!found.parse || found.parse->fields == played.request.seed) &&
                           (!found.validity || found.validity->level == played.request.level),
                       "stages get the seed and the level of their request");
}

void compare_reports(const plan_case& played, const plan_model& model,
                     const discovery_result& result) {
  auto left = played.request.budget - played.reserve();
  for (const auto& report : result.stages) {
    const auto& expected = model.reports.of(report.stage);
    const auto subject = concat({" of ", to_string(report.stage)});
    node_session::expect_equal(to_string(report.state), to_string(expected.state),
                               "the outcome" + subject);
    node_session::expect_equal(report.reason.substr(0, expected.reason.size()), expected.reason,
                               "the reason" + subject);
    expect_time(report.started, expected.started, timer_precision, "the start" + subject);
    // A stage that is stopped may report the time of its hedge, which began later.
    const auto min_time = report.state == stage_outcome::cut_short ? 1ns : expected.elapsed;
    expect_time(report.elapsed, min_time, expected.elapsed - min_time + timer_precision,
                "the time" + subject);
    // As if the stages ran one after another, and the classifier beside them.
    const bool counts = expected.wanted && report.stage != stage_id::classifier;
    const bool fits = report.stage == stage_id::grammar ? left > 0ns : report.predicted <= left;
    node_session::expect(report.expected == (fits || !counts),
                         "a stage is expected exactly if its predicted cost fits");
    if (counts && fits) left -= std::min(left, report.predicted);
  }
}

void compare_fallback(const plan_model& model, const discovery_result& result) {
  const auto* missing = model.first_missing();
  node_session::expect_equal(to_string(result.fallback_used),
                             missing != nullptr   ? "partial"
                             : model.is_in_fast() ? "fast"
                                                  : "none",
                             "the fallback");
  const auto& reason = result.fallback_why;
  node_session::expect(
      missing == nullptr ||
          reason.starts_with(concat(
              {to_string(missing->stage), " ", to_string(missing->state), ": ", missing->reason})),
      "a partial answer names the first stage that is missing");
  node_session::expect(
      (reason.find("in mode fast: predicted") != reason.npos) == model.is_in_fast(),
      "an answer says so exactly if its grammar ran in mode fast");
}

/// Sends random requests to stages that have random troubles, and compares each answer with the model.
class plan_history {
 public:
  plan_history(node_session& node, quality_mode mode) : node_(node) {
    base_.request = node.new_request();
    // The cost model can learn milliseconds for an input of this size.
    base_.request.input = random_input(node.rng, 100);
    base_.request.use_cache = false;
    base_.request.mode = mode;
    for (auto& cost : base_.costs) cost = node.rng.between(600us, 1500us);
    auto fast = base_.request;
    fast.mode = quality_mode::fast;
    fast.only_stages = {stage_id::grammar};
    fast_grammar_cost_ = base_.costs.of(stage_id::grammar);
    teach_costs(node, fast, base_.costs, 2);
    base_.costs.of(stage_id::grammar) = 10ms;
    predicted_ = teach_costs(node, base_.request, base_.costs, 1.5);
  }

  void play() {
    metric_ledger ledger(node_);
    ledger.watch_answers();
    ledger.watch("troupe_request_seconds_count");
    ledger.watch("troupe_request_seconds_sum");
    ledger.watch("troupe_request_seconds_bucket", {"le=\"0.015\""});
    ledger.watch("troupe_queue_wait_seconds_count");
    for (int step = 0; step < 50; ++step) {
      const auto played = random_case();
      const auto response = execute(played);
      compare(played, response);
      const auto elapsed = response.answered - response.sent;
      ledger.add_answer(response);
      ledger.add("troupe_request_seconds_count");
      ledger.add("troupe_request_seconds_sum", "", std::chrono::duration<double>(elapsed).count());
      if (elapsed <= 15ms) ledger.add("troupe_request_seconds_bucket", "le=\"0.015\"");
      ledger.add("troupe_queue_wait_seconds_count");
    }
    ledger.compare("after random plans");
  }

 private:
  plan_case random_case() {
    auto& rng = node_.rng;
    auto out = base_;
    auto& request = out.request;
    request.seed = rng.below(100);
    request.level = static_cast<validation_level>(rng.below(4));
    for (auto& accepted : request.fallbacks) accepted = static_cast<fallback>(rng.below(4));
    if (rng.chance(0.5)) request.fallbacks.back() = fallback::partial;
    if (rng.chance(0.4)) {
      request.only_stages.resize(1 + rng.below(2));
      for (auto& stage : request.only_stages) stage = all_stages[rng.below(all_stages.size())];
    }
    out.is_hasty = rng.chance(0.35);
    // Both are too short for a stage to count as unresponsive.
    request.budget = out.is_hasty ? rng.between(7ms, 9ms) : rng.between(35ms, 45ms);
    if (out.is_downgraded()) out.costs.of(stage_id::grammar) = fast_grammar_cost_;
    for (auto& trouble : out.troubles) {
      if (rng.chance(0.12))
        trouble =
            static_cast<stage_trouble>(rng.between(1, node_.settings.breaker.enabled ? 3 : 2));
    }
    if (out.is_hasty) {
      // A grammar that is stopped and fails would be two troubles at once.
      if (!out.is_downgraded()) out.troubles.of(stage_id::grammar) = stage_trouble::none;
    } else if (rng.chance(0.5)) {
      const auto stage = all_stages[rng.below(all_stages.size())];
      const bool is_slow = stage != stage_id::statistics && rng.chance(0.5);
      out.troubles.of(stage) = is_slow ? stage_trouble::slow : stage_trouble::hangs;
      if (is_slow) out.costs.of(stage) = 100ms;
    }
    return out;
  }

  sent_request execute(const plan_case& played) {
    for (const auto stage : all_stages) {
      auto& record = node_.stage(stage);
      const auto trouble = played.troubles.of(stage);
      record.fixed_cost = played.costs.of(stage);
      if (trouble == stage_trouble::bad_input)
        record.fixed_error = {input_errors.of(stage), "as drilled"};
      if (trouble == stage_trouble::timeout)
        record.fixed_error = {errc::deadline_exceeded, "as drilled"};
      if (trouble == stage_trouble::open_breaker)
        node_.order_breaker(to_string(stage), "force_open");
      if (trouble == stage_trouble::hangs) hang(stage);
    }
    auto response = node_.ask(played.request);
    node_.world().actors().end_hangs();
    node_.wait(1ms);
    for (const auto stage : all_stages) {
      node_.stage(stage).fixed_error = {};
      if (played.troubles.of(stage) == stage_trouble::open_breaker)
        node_.order_breaker(to_string(stage), "force_closed");
    }
    return response;
  }

  void hang(stage_id stage) {
    const auto workers = concat({"compute/", to_string(stage), "/workers/"});
    for (const auto& target : node_.world().existing_targets()) {
      if (target.node == node_.number() && target.path.starts_with(workers))
        node_.world().actors().hang(target);
    }
  }

  void compare(const plan_case& played, const sent_request& response) {
    if (*response.outcome) predicted_ = predictions_in(response.result());
    const plan_model model(played, predicted_);
    // An error does not show the predictions, on which it depends what follows a grammar that is stopped.
    const auto& grammar = model.reports.of(stage_id::grammar);
    if (!*response.outcome && grammar.state == stage_outcome::cut_short) {
      return node_.expect(model.kind() != "partial", "a request gets the fallback that it accepts");
    }
    node_.expect_equal(response.kind(), model.kind(), "the answer to a random plan");
    expect_time(response.answered - response.sent, model.end, timer_precision,
                "the time of a plan");
    if (!*response.outcome) return;
    const auto& result = response.result();
    node_.expect(result.in_time && result.elapsed == response.answered - response.sent,
                 "an answer says how long it took");
    compare_reports(played, model, result);
    compare_fallback(model, result);
    compare_findings(played, model, result);
    for (const auto stage : all_stages) {
      const auto cost = base_.costs.of(stage);
      node_.expect(predicted_.of(stage) >= cost * 0.98 && predicted_.of(stage) <= cost * 1.6,
                   "stages that fail or are stopped do not change the predicted costs");
    }
  }

  node_session& node_;
  plan_case base_;
  duration fast_grammar_cost_{0};
  by_stage<duration> predicted_ = {};
};

/// Cheap stages share one job, in which they run one after another.
void check_fused_stages(node_session& node) {
  auto request = node.new_request();
  request.input = random_input(node.rng, 2);
  request.mode = quality_mode::fast;
  request.use_cache = false;
  // Four stages fit into one job, and the fifth does not.
  const duration cost = node.settings.compute.pool_cost * 2 / 9;
  by_stage<duration> costs{};
  costs.fill(cost);
  teach_costs(node, request, costs, 1.2);
  const auto expect_starts = [&](const by_stage<int>& positions, std::string_view subject) {
    const auto response = node.ask(request);
    for (const auto& report : response.result().stages) {
      expect_time(report.started, positions.of(report.stage) * cost, 0ns,
                  concat({"the start of ", to_string(report.stage), " ", subject}));
    }
  };
  expect_starts({{0, 1, 2, 3, 4}}, "in a shared job");
  request.only_stages = {stage_id::validator, stage_id::classifier};
  expect_starts({{0, 1, 0, 2, 3}}, "in a shared job without the parser");
  if (!node.settings.breaker.enabled) return;
  request.only_stages = {};
  const auto executions = node.stage(stage_id::parser).executions;
  node.order_breaker("parser", "force_open");
  expect_starts({{0, 1, 4, 2, 3}}, "beside an open breaker");
  node.expect(node.stage(stage_id::parser).executions == executions,
              "a stage behind an open breaker is not a part of another job");
}

/// A grammar that kills its workers is tried once more in mode FAST, if the caller prefers that.
void check_second_attempt(node_session& node, quality_mode mode) {
  auto request = node.new_request();
  request.use_cache = false;
  request.only_stages = {stage_id::parser};
  request.input =
      random_input(node.rng, 100);  // Its stages are known to be too expensive to share a job.
  request.mode = mode;
  if (node.rng.chance(0.3)) request.fallbacks = {fallback::partial, fallback::fast};
  for (const auto stage : all_stages) node.stage(stage).fixed_cost = node.stage_cost;
  auto& grammar = node.stage(stage_id::grammar);
  grammar.poisonous_input = request.input.get();
  // Each of the two jobs has to be poisoned twice before it is quarantined.
  for (int round = 0; round < 2; ++round) {
    const auto executions = grammar.executions;
    const auto response = node.ask(request);
    node.expect_equal(static_cast<double>(grammar.executions - executions),
                      (prefers_fast(request) ? 2 : 1) * node.settings.compute.kills_limit,
                      "the number of workers that a poisonous grammar kills");
    node.expect(response.result().fallback_why.starts_with("grammar failed: poisoned"),
                "a partial answer names the stage that was poisoned");
    // The supervisors forget the restarts, and the router its retries of the last 10 s.
    node.wait(std::max<duration>(node.settings.supervision.period, 10s) + 1s);
  }
}

}  // namespace

void drill_plans(node_session& node) {
  order_stage_breakers(node, "force_closed");
  const auto mode = node.rng.chance(0.5) ? quality_mode::balanced : quality_mode::accurate;
  plan_history(node, mode).play();
  check_fused_stages(node);
  order_stage_breakers(node, "reset");
  check_second_attempt(node, mode);
}

}  // namespace troupe::chaos
