#include "actors/apps/discovery/coordinator/discovery_run.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace troupe::discovery {

namespace {

// The stages that build on each other, in order. The classifier runs beside them.
constexpr std::array chain{stage_id::statistics, stage_id::grammar, stage_id::parser,
                           stage_id::validator};

bool is_anytime(stage_id stage) noexcept {
  return stage == stage_id::grammar || stage == stage_id::classifier;
}

std::string milliseconds(duration d) {
  const auto tenths = std::chrono::duration_cast<std::chrono::microseconds>(d).count() / 100;
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " ms";
}

work_size size_of(const traffic_group_ptr& input) {
  if (!input) return {};
  return {input->messages.size(), input->bytes.size(), input->flows.size()};
}

bool has_result(const findings& found, stage_id stage) {
  switch (stage) {
    case stage_id::statistics: return found.stats != nullptr;
    case stage_id::grammar: return found.grammar != nullptr;
    case stage_id::parser: return found.parse != nullptr;
    case stage_id::classifier: return found.protocol != nullptr;
    case stage_id::validator: return found.validity != nullptr;
  }
  return false;
}

// Each job works on a copy of the findings at its start, while others run beside it. So only the
// results that it has are taken over, and no other result is cleared.
void merge(findings& into, const findings& from) {
  if (from.stats) into.stats = from.stats;
  if (from.grammar) into.grammar = from.grammar;
  if (from.parse) into.parse = from.parse;
  if (from.protocol) into.protocol = from.protocol;
  if (from.validity) into.validity = from.validity;
}

stage_report::outcome stage_outcome_of(const error& reason) noexcept {
  return reason.code == errc::deadline_exceeded ? stage_report::outcome::late
                                                : stage_report::outcome::failed;
}

// Whether the stage failed because of this work and may succeed with less of it. That is not so
// when, for example, no worker serves the stage.
bool may_succeed_with_less_work(errc code) {
  return code == errc::crashed || code == errc::poisoned || code == errc::deadline_exceeded;
}

}  // namespace

duration answer_reserve(duration budget) noexcept {
  return std::clamp<duration>(budget / 20, std::chrono::microseconds(200),
                              std::chrono::milliseconds(20));
}

std::optional<stage_id> prerequisite_of(stage_id stage) noexcept {
  switch (stage) {
    case stage_id::statistics:
    case stage_id::classifier: return std::nullopt;
    case stage_id::grammar: return stage_id::statistics;
    case stage_id::parser:
    case stage_id::validator: return stage_id::grammar;
  }
  return std::nullopt;
}

discovery_run::discovery_run(discovery_request request, const content_hash& input,
                             time_point accepted, time_point deadline, const cost_model& costs,
                             options settings)
    : request_(std::move(request)),
      input_(input),
      accepted_(accepted),
      deadline_(deadline),
      stop_time_(deadline),
      reserve_(answer_reserve(deadline - accepted)),
      settings_(settings),
      size_(size_of(request_.input)) {
  for (const auto stage : all_stages) {
    auto& plan = plan_of(stage);
    plan.mode = request_.mode;
    plan.cost = predict(stage, request_.mode, costs);
    plan.report.stage = stage;
    plan.report.predicted = plan.cost.p95;
  }
  fast_grammar_cost_ = predict(stage_id::grammar, quality_mode::fast, costs);
  select_wanted_stages();
  mark_expected_stages();
}

discovery_run::cost_estimate discovery_run::predict(stage_id stage, quality_mode mode,
                                                    const cost_model& costs) const {
  return {costs.predict(stage, mode, size_), costs.predict_p95(stage, mode, size_)};
}

// Estimates at the start which stages fit, as if they ran one after the other. Anytime stages fit
// as long as any time is left.
void discovery_run::mark_expected_stages() {
  auto left = deadline_ - accepted_ - reserve_;
  for (const auto stage : chain) {
    auto& plan = plan_of(stage);
    if (plan.state == stage_state::unwanted) continue;
    plan.report.expected = is_anytime(stage) ? left > duration{0} : plan.cost.p95 <= left;
    if (plan.report.expected) left -= std::min(left, plan.cost.p95);
  }
}

bool discovery_run::may_downgrade_to_fast(stage_id stage) const {
  if (stage != stage_id::grammar || plan_of(stage).mode == quality_mode::fast) return false;
  for (const auto candidate : request_.fallbacks) {
    if (candidate == fallback::fast) return true;
    if (candidate == fallback::partial) return false;
  }
  return false;
}

void discovery_run::downgrade_to_fast(std::string reason) {
  auto& plan = plan_of(stage_id::grammar);
  plan.state = stage_state::waiting;
  plan.mode = quality_mode::fast;
  plan.cost = fast_grammar_cost_;
  downgrade_reason_ = std::move(reason);
}

void discovery_run::select_wanted_stages() {
  if (request_.only_stages.empty()) return;
  for (auto& plan : plans_) plan.state = stage_state::unwanted;
  for (const auto wanted : request_.only_stages) {
    for (std::optional<stage_id> stage = wanted; stage; stage = prerequisite_of(*stage)) {
      plan_of(*stage).state = stage_state::waiting;
    }
  }
  for (auto& plan : plans_) {
    if (plan.state != stage_state::unwanted) continue;
    plan.report.wanted = false;
    plan.report.reason = "not asked for";
  }
}

bool discovery_run::startable(stage_id stage) const {
  if (plan_of(stage).state != stage_state::waiting) return false;
  const auto prerequisite = prerequisite_of(stage);
  return !prerequisite || has_result(found_, *prerequisite);
}

void discovery_run::give_up(stage_id stage, stage_report::outcome outcome, std::string reason) {
  plan_of(stage).state = stage_state::given_up;
  plan_of(stage).report.state = outcome;
  plan_of(stage).report.reason = std::move(reason);
}

void discovery_run::give_up_dependants() {
  for (const auto stage : chain) {
    const auto prerequisite = prerequisite_of(stage);
    if (plan_of(stage).state != stage_state::waiting || !prerequisite ||
        plan_of(*prerequisite).state != stage_state::given_up)
      continue;
    give_up(stage, stage_report::outcome::skipped,
            "needs " + std::string(to_string(*prerequisite)) + ", which has no result");
  }
}

bool discovery_run::fits(stage_id stage, time_point now) {
  const auto left = deadline_ - reserve_ - now;
  if (plan_of(stage).cost.p95 <= left) return true;
  auto reason = "predicted " + milliseconds(plan_of(stage).cost.p95) + ", " +
                milliseconds(std::max(left, duration{0})) + " left";
  if (may_downgrade_to_fast(stage) && fast_grammar_cost_.p95 <= left) {
    downgrade_to_fast(std::move(reason));
    return true;
  }
  if (is_anytime(stage) && left > duration{0}) return true;
  give_up(stage, stage_report::outcome::skipped, std::move(reason));
  return false;
}

discovery_run::planned_job discovery_run::chain_from(stage_id first, time_point now,
                                                     stage_set isolated) {
  planned_job job{{first}, plan_of(first).cost.typical, plan_of(first).mode};
  auto start = [&](stage_id stage) {
    plan_of(stage).state = stage_state::running;
    plan_of(stage).report.started = now - accepted_;
  };
  start(first);
  if (fusing_disabled_ || isolated[static_cast<std::size_t>(first)]) return job;
  for (const auto stage : all_stages) {
    if (stage == first || plan_of(stage).state != stage_state::waiting) continue;
    if (isolated[static_cast<std::size_t>(stage)]) continue;
    const auto prerequisite = prerequisite_of(stage);
    const bool follows =
        !prerequisite || has_result(found_, *prerequisite) ||
        std::find(job.stages.begin(), job.stages.end(), *prerequisite) != job.stages.end();
    if (!follows || plan_of(stage).mode != job.mode ||
        job.predicted_cost + plan_of(stage).cost.typical > settings_.fuse_below)
      continue;
    job.predicted_cost += plan_of(stage).cost.typical;
    job.stages.push_back(stage);
    start(stage);
  }
  return job;
}

std::vector<discovery_run::planned_job> discovery_run::next(time_point now, stage_set isolated) {
  std::vector<planned_job> jobs;
  give_up_dependants();
  for (const auto stage : all_stages) {
    if (!startable(stage)) continue;
    if (fits(stage, now)) {
      jobs.push_back(chain_from(stage, now, isolated));
    } else {
      give_up_dependants();
    }
  }
  update_stop_time();
  finished_ = std::none_of(plans_.begin(), plans_.end(), [](const stage_plan& plan) {
    return plan.state == stage_state::waiting || plan.state == stage_state::running;
  });
  return jobs;
}

duration discovery_run::cost_after(stage_id stage) const {
  duration sum{0};
  for (const auto later : {stage_id::parser, stage_id::validator}) {
    if (stage < later && plan_of(later).state == stage_state::waiting)
      sum += plan_of(later).cost.p95;
  }
  return sum;
}

void discovery_run::update_stop_time() {
  // At most a third of the budget is kept for the stages after a running one.
  const auto max_reserved = (deadline_ - accepted_) / 3;
  auto reserved = duration{0};
  for (const auto stage : chain) {
    if (plan_of(stage).state == stage_state::running)
      reserved = std::max(reserved, cost_after(stage));
  }
  stop_time_ = deadline_ - reserve_ - std::min<duration>(reserved, max_reserved);
}

void discovery_run::answered(const planned_job& job, const findings& found,
                             const std::vector<run_report>& reports) {
  merge(found_, found);
  auto started = plan_of(job.stages.front()).report.started;
  for (const auto& report : reports) {
    auto& plan = plan_of(report.stage);
    plan.report.started = started;
    plan.report.elapsed = report.elapsed;
    started += report.elapsed;
    if (report.error) {
      record_error(report.stage, report.error);
      give_up(report.stage, stage_outcome_of(report.error), report.error.text);
    } else {
      plan.state = stage_state::done;
      plan.report.state =
          report.cut_short ? stage_report::outcome::cut_short : stage_report::outcome::done;
      if (report.cut_short) plan.report.reason = "stopped to keep the deadline: the best so far";
    }
  }
  for (const auto stage : job.stages) {
    if (plan_of(stage).state == stage_state::running) {
      give_up(stage, stage_report::outcome::failed, "its worker did not report on it");
    }
  }
}

// Keeps the error of the first stage in the plan's order, not the first in time: that one depends
// on scheduling.
void discovery_run::record_error(stage_id stage, const error& error) {
  if (first_error_ && stage >= first_failed_stage_) return;
  first_failed_stage_ = stage;
  first_error_ = error;
}

void discovery_run::failed(const planned_job& job, const error& error) {
  record_error(job.stages.front(), error);
  const auto text = std::string(to_string(error.code)) + ": " + error.text;
  const bool retry = may_succeed_with_less_work(error.code) &&
                     std::ranges::any_of(job.stages, [this](stage_id stage) {
                       return may_downgrade_to_fast(stage);
                     });
  fusing_disabled_ =
      fusing_disabled_ || retry;  // so that the stage at fault does not fail the others again
  for (const auto stage : job.stages) {
    if (!retry) {
      give_up(stage, stage_outcome_of(error), text);
    } else if (may_downgrade_to_fast(stage)) {
      downgrade_to_fast(text);
    } else {
      plan_of(stage).state = stage_state::waiting;
    }
  }
}

discovery_result discovery_run::conclude(time_point now) const {
  discovery_result out;
  out.id = request_.id;
  out.trace = request_.trace;
  out.input = input_;
  if (request_.input) out.group = request_.input->name;
  out.mode = request_.mode;
  out.found = found_;
  out.budget = deadline_ - accepted_;
  out.elapsed = now - accepted_;
  out.in_time = now <= deadline_;
  for (const auto& plan : plans_) {
    auto report = plan.report;
    if (plan.state == stage_state::running) {
      report.state = stage_report::outcome::late;
      report.elapsed = now - accepted_ - report.started;
      report.reason = "still running when the deadline came";
    } else if (plan.state == stage_state::waiting) {
      report.reason = "not started when the deadline came";
    }
    const bool complete =
        plan.state == stage_state::done && report.state == stage_report::outcome::done;
    out.partial = out.partial || (plan.state != stage_state::unwanted && !complete);
    out.stages.push_back(std::move(report));
  }
  if (!downgrade_reason_.empty() && has_result(found_, stage_id::grammar)) {
    out.fallback_used = fallback::fast;
    out.fallback_why = "grammar in mode fast: " + downgrade_reason_;
  }
  out.confidence = confidence_of(out);
  return out;
}

double confidence_of(const discovery_result& result) {
  double sum = 0;
  int parts = 0;
  if (const auto& grammar = result.found.grammar) {
    const auto& parse = result.found.parse;
    const double fit = parse && parse->messages > 0 ? static_cast<double>(parse->parsed) /
                                                          static_cast<double>(parse->messages)
                                                    : 1;
    // The format was learned from these messages, so valid ones are no evidence for it.
    const auto& validity = result.found.validity;
    const double valid_ratio =
        validity && validity->messages > 0
            ? static_cast<double>(validity->valid) / static_cast<double>(validity->messages)
            : 1;
    sum += grammar->confidence * std::min(fit, valid_ratio);
    ++parts;
  }
  if (const auto& protocol = result.found.protocol; protocol && protocol->overall.label) {
    sum += protocol->overall.confidence;
    ++parts;
  }
  if (parts == 0) return 0;
  const auto planned = std::count_if(result.stages.begin(), result.stages.end(),
                                     [](const auto& report) { return report.wanted; });
  const auto finished = std::count_if(result.stages.begin(), result.stages.end(), [](auto& report) {
    return report.state == stage_report::outcome::done;
  });
  return sum / parts * static_cast<double>(finished) /
         static_cast<double>(std::max<std::ptrdiff_t>(planned, 1));
}

}  // namespace troupe::discovery
