#include "chaos/engine/verdict/verdict.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "chaos/engine/history/sometimes.hpp"
#include "chaos/engine/verdict/caller_invariants.hpp"

namespace troupe::chaos {

namespace {

constexpr duration one_second = std::chrono::seconds(1);
constexpr std::size_t violations_per_invariant = 5;

std::string percent(double ratio) { return percent_text(ratio, 1); }

std::string milliseconds(duration value) {
  return std::to_string(std::chrono::duration_cast<std::chrono::microseconds>(value).count() /
                        1000) +
         " ms";
}

std::vector<second_stats> stats_by_second(const run_history& history, const run_phases& phases) {
  const auto count = static_cast<std::size_t>((phases.end - phases.begin) / one_second) + 1;
  std::vector<second_stats> out(count);
  std::vector<std::vector<duration>> latencies(count);
  for (const auto& request : history.requests) {
    const auto index = static_cast<std::size_t>((request.intended - phases.begin) / one_second);
    if (request.intended < phases.begin || index >= count) continue;
    auto& stats = out[index];
    ++stats.requests;
    if (request.good()) ++stats.good;
    if (request.good() && request.partial && !request.quarantined) ++stats.partial;
    if (request.code != errc::none) ++stats.errors;
    if (request.answer_count > 0) latencies[index].push_back(request.latency());
  }
  for (std::size_t i = 0; i < count; ++i) {
    out[i].p50 = quantile(latencies[i], 0.5);
    out[i].p99 = quantile(latencies[i], 0.99);
  }
  return out;
}

bool is_steady(const second_stats& stats, const steady_state& expected) {
  return stats.good_ratio() >= expected.good && stats.p99 <= expected.p99;
}

std::size_t second_index(time_point time, const run_phases& phases) {
  return static_cast<std::size_t>(std::max(time - phases.begin, duration{0}) / one_second);
}

void count_outcomes(const run_history& history, run_report& report) {
  for (const auto& request : history.requests) {
    ++report.accepted;
    report.answered_once += request.answer_count == 1 ? 1U : 0U;
    report.unanswered += request.answer_count == 0 ? 1U : 0U;
    report.answered_twice += request.answer_count > 1 ? 1U : 0U;
    report.late += request.answer_count > 0 && request.answered > request.deadline ? 1U : 0U;
    report.good += request.good() ? 1U : 0U;
    if (request.answer_count == 0) continue;
    const auto name = request.code != errc::none ? std::string(to_string(request.code))
                      : request.cached           ? "cached"
                      : request.partial          ? "partial"
                                                 : "whole";
    ++report.outcomes[name];
  }
  for (const auto& event : history.events) {
    if (event.kind == event_record::event_kind::started && event.incarnation > 1) ++report.restarts;
  }
}

// Measures the time from each death to the first good answer of that node to a later request.
void measure_recovery(const run_history& history, run_report& report) {
  // For each node the intended time of each good request and the time of its answer.
  std::map<std::uint32_t, std::vector<std::pair<time_point, time_point>>> good;
  for (const auto& request : history.requests) {
    if (request.good()) good[request.node].emplace_back(request.intended, request.answered);
  }
  for (auto& [node, answers] : good) {
    std::sort(answers.begin(), answers.end());
    // Makes `second` the earliest answer to this or a later request.
    for (auto i = answers.size(); i > 1; --i) {
      answers[i - 2].second = std::min(answers[i - 2].second, answers[i - 1].second);
    }
  }
  std::vector<duration> recovery_times;
  for (const auto& event : history.events) {
    const bool is_death = (event.kind == event_record::event_kind::ended ||
                           event.kind == event_record::event_kind::node_down) &&
                          !event.orderly;
    if (!is_death) continue;
    const auto& answers = good[event.node];
    const auto next =
        std::lower_bound(answers.begin(), answers.end(), std::pair(event.time, time_point::min()));
    if (next != answers.end()) recovery_times.push_back(next->second - event.time);
  }
  report.recovery_p50 = quantile(recovery_times, 0.5);
  report.recovery_p99 = quantile(recovery_times, 0.99);
  report.recovery_max = quantile(recovery_times, 1);
}

class steady_state_check {
 public:
  steady_state_check(const scenario& scenario, const run_phases& phases, run_report& report)
      : scenario_(scenario), phases_(phases), report_(report) {}

  void before() {
    // The first second is for warming up.
    const auto from = second_index(phases_.begin, phases_) + 1;
    // Requests from just before the faults may be answered after the first fault.
    const auto to = second_index(phases_.disturbed - scenario_.load.deadline, phases_);
    for (auto i = from; i < std::min(to, report_.seconds.size()); ++i) {
      if (is_steady(report_.seconds[i], scenario_.steady)) continue;
      fail(concat({"not steady before any fault: in second ", std::to_string(i), " ",
                   percent(report_.seconds[i].good_ratio()), " good, p99 ",
                   milliseconds(report_.seconds[i].p99)}));
      return;
    }
  }

  void during() {
    std::size_t requests = 0;
    std::size_t good = 0;
    const auto to = std::min(second_index(phases_.healed, phases_), report_.seconds.size());
    for (auto i = second_index(phases_.disturbed, phases_); i < to; ++i) {
      requests += report_.seconds[i].requests;
      good += report_.seconds[i].good;
    }
    if (requests > 0)
      report_.good_during = static_cast<double>(good) / static_cast<double>(requests);
    if (report_.good_during < scenario_.good_during) {
      fail(concat({"the blast radius is too large: ", percent(report_.good_during),
                   " good while disturbed, at least ", percent(scenario_.good_during),
                   " expected"}));
    }
  }

  void after() {
    const auto first = second_index(phases_.healed, phases_);
    const auto last = second_index(phases_.end, phases_);  // the last second is incomplete
    auto steady_from = first;
    for (auto i = first; i < std::min(last, report_.seconds.size()); ++i) {
      if (!is_steady(report_.seconds[i], scenario_.steady)) steady_from = i + 1;
    }
    const auto steady_at = phases_.begin + steady_from * one_second;
    report_.steady_after = std::max<duration>(steady_at - phases_.healed, duration{0});
    if (steady_from >= last) {
      fail("never steady again after the faults had ended");
    } else if (report_.steady_after > scenario_.recovery + one_second) {  // whole seconds only
      fail(concat({"steady again only after ", milliseconds(report_.steady_after),
                   ", expected within ", milliseconds(scenario_.recovery)}));
    }
    check_partial_answers(std::min(last, report_.seconds.size()));
  }

 private:
  // If a breaker or bulkhead never admits calls again, answers are still good, but partial.
  // Therefore the fraction of partial answers in the last 3 seconds must not exceed the one before
  // the faults by more than 0.1.
  void check_partial_answers(std::size_t last) {
    const auto partial_ratio = [&](std::size_t from, std::size_t to) {
      std::size_t good = 0;
      std::size_t partial = 0;
      for (auto i = from; i < to; ++i) {
        good += report_.seconds[i].good;
        partial += report_.seconds[i].partial;
      }
      return good == 0 ? 0 : static_cast<double>(partial) / static_cast<double>(good);
    };
    constexpr std::size_t seconds_compared = 3;
    const auto disturbed = second_index(phases_.disturbed - scenario_.load.deadline, phases_);
    const auto before = partial_ratio(1, disturbed);
    const auto after = partial_ratio(last - std::min(last, seconds_compared), last);
    if (after <= before + 0.1) return;
    std::string reason("answers are not whole again: ");
    reason.append(percent(after)).append(" are partial in the end, ");
    reason.append(percent(before)).append(" before the faults");
    fail(reason);
  }

  void fail(std::string_view reason) {
    report_.verdict = run_verdict::fail;
    report_.reasons.emplace_back(reason);
  }

  const scenario& scenario_;
  const run_phases& phases_;
  run_report& report_;
};

void check_callers(const scenario& scenario, const run_history& history, run_report& report,
                   violation_list& violations) {
  for (const auto& [name, item] : history.items) {
    report.items += item.accepted ? 1U : 0U;
    report.items_once += item.accepted && item.effects == 1 ? 1U : 0U;
  }
  for (const std::string& name : scenario.callers.invariants) {
    caller_verdict verdict = check_caller_invariant(name, scenario, history, report.phases);
    for (const std::string& text : verdict.violations) violations.add(name, clean_text(text));
    if (verdict.violating_history) report.violating_history = std::move(verdict.violating_history);
    if (verdict.missing_data.empty()) continue;
    if (report.verdict == run_verdict::pass) report.verdict = run_verdict::inconclusive;
    report.undecided.push_back(name);
    report.reasons.push_back(concat({name, " is undecided: ", clean_text(verdict.missing_data)}));
  }
}

}  // namespace

std::string_view to_string(run_verdict verdict) noexcept {
  switch (verdict) {
    case run_verdict::pass: return "PASS";
    case run_verdict::fail: return "FAIL";
    case run_verdict::inconclusive: return "INCONCLUSIVE";
  }
  return "unknown";
}

duration quantile(std::vector<duration>& values, double fraction) {
  if (values.empty()) return duration{0};
  const auto rank = std::min(
      values.size() - 1, static_cast<std::size_t>(fraction * static_cast<double>(values.size())));
  std::nth_element(values.begin(), values.begin() + static_cast<std::ptrdiff_t>(rank),
                   values.end());
  return values[rank];
}

run_report evaluate(const scenario& scenario, const run_history& history,
                    const run_measurements& measurements, const run_phases& phases,
                    const std::map<std::string, std::uint64_t>& fired) {
  run_report report;
  report.verdict = run_verdict::pass;
  report.faults = fired;
  report.phases = phases;
  report.seconds = stats_by_second(history, phases);
  count_outcomes(history, report);
  measure_recovery(history, report);
  const auto add_doubt = [&](std::string reason) {
    if (report.verdict == run_verdict::pass) report.verdict = run_verdict::inconclusive;
    report.reasons.push_back(std::move(reason));
  };
  for (const auto& [name, fired_count] : fired) {
    if (fired_count == 0) add_doubt(concat({"the fault '", name, "' never fired"}));
  }
  for (const auto& name : scenario.sometimes) {
    const bool reached = find_sometimes(name)->reached(history);
    report.sometimes[name] = reached;
    if (!reached) add_doubt(concat({"the case '", name, "' was never reached"}));
  }
  for (const auto& name : scenario.never) {
    if (!find_sometimes(name)->reached(history)) continue;
    report.verdict = run_verdict::fail;
    report.reasons.push_back(concat({"the case '", name, "' came up, and must not"}));
  }
  steady_state_check check(scenario, phases, report);
  check.before();
  check.during();
  if (phases.aborted) {
    report.verdict = run_verdict::fail;
    report.reasons.emplace_back("aborted: the share of good answers fell below abort_below");
  } else {
    check.after();
  }
  violation_list violations(violations_per_invariant);
  check_invariants(history, measurements, violations);
  if (scenario.workload && scenario.workload->invariants)
    scenario.workload->invariants(history, measurements, violations);
  check_callers(scenario, history, report, violations);
  report.verdict_without_violations = report.verdict;
  report.violations = violations.take();
  if (!report.violations.empty()) {
    report.verdict = run_verdict::fail;
    for (const auto& violation : report.violations)
      report.reasons.push_back(concat({violation.invariant, ": ", violation.text}));
  }
  return report;
}

}  // namespace troupe::chaos
