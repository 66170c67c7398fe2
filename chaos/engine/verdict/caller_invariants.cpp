#include "chaos/engine/verdict/caller_invariants.hpp"

#include <fmt/format.h>

#include <cmath>

#include "chaos/engine/verdict/caller_view.hpp"

namespace troupe::chaos {
namespace {

// Fewer requests say nothing about a fraction.
constexpr std::size_t min_evaluated = 5;
constexpr std::size_t min_recovered = 3;
// A probe of readiness needs some time to notice an outage.
constexpr duration min_outage = std::chrono::seconds(3);
// A node knows the clock of another only as well as their heartbeats tell it.
constexpr duration max_lateness = std::chrono::seconds(1);
constexpr std::size_t max_poisoned_nodes = 2;

double as_seconds(duration time) { return std::chrono::duration<double>(time).count(); }

std::size_t part_of_count(double fraction, double count) {
  return static_cast<std::size_t>(std::floor(fraction * count + 1e-9));
}

void report_failures(const caller_view& run, const request_list& requests, std::string_view subject,
                     caller_verdict& verdict) {
  request_list failed = requests;
  std::erase_if(failed, std::mem_fn(&request_record::good));
  if (failed.size() <=
      part_of_count(run.played.callers.tolerance, static_cast<double>(requests.size())))
    return;
  const request_record& first = *failed.front();
  verdict.violations.push_back(
      fmt::format("{} of {} {} failed, from second {:.1f} ({}) to {:.1f}", failed.size(),
                  requests.size(), subject, as_seconds(first.intended - run.phases.begin),
                  first.code == errc::none ? "no right response in time" : to_string(first.code),
                  as_seconds(failed.back()->intended - run.phases.begin)));
}

// One violation for each kind of item, which is its name up to a space, so that one kind does not hide another.
void report_items(const caller_view& run, std::string_view problem,
                  bool (*has_problem)(const item_record&), caller_verdict& verdict) {
  std::map<std::string, std::vector<std::string>> kinds;
  for (const auto& [name, item] : run.history.items) {
    if (has_problem(item)) kinds[name.substr(0, name.find(' ') + 1)].push_back(name);
  }
  for (const auto& [kind, names] : kinds) {
    const std::optional<std::string>& reason = run.history.items.at(names.front()).dead_letter;
    verdict.violations.push_back(fmt::format("{} {}items {}, such as '{}'{}{}", names.size(), kind,
                                             problem, names.front(), reason ? ": " : "",
                                             reason.value_or("")));
  }
}

bool is_owed(const item_record& item) { return item.accepted && !item.excused; }

bool has_owed_items(const caller_view& run) {
  return std::ranges::any_of(run.history.items,
                             [](const auto& entry) { return is_owed(entry.second); });
}

caller_verdict check_goodput(const caller_view& run) {
  const time_span span{run.fault_span().begin + run.played.callers.grace, run.fault_span().end};
  const request_list requests = run.innocents(span);
  const double possible = std::min(static_cast<double>(requests.size()), run.capacity_in(span));
  if (possible < min_evaluated)
    return {
        .missing_data =
            "fewer than 5 requests could succeed after the grace time; let the faults last longer"};
  const auto good =
      static_cast<std::size_t>(std::ranges::count_if(requests, &request_record::good));
  const std::size_t expected = part_of_count(run.played.callers.goodput, possible);
  if (good >= expected) return {};
  return {.violations = {fmt::format(
              "{} of {} requests succeeded in {:.1f} s; {:.0f} could, and {} must", good,
              requests.size(), as_seconds(span.end - span.begin), possible, expected)}};
}

// The calm phases are counted apart, so that they do not dilute the failures under a fault.
caller_verdict check_innocents(const caller_view& run) {
  request_list disturbed;
  request_list calm;
  for (const request_record* request : run.innocents()) {
    if (!run.is_in_grace(*request))
      (run.fault_span().overlaps(*request) ? disturbed : calm).push_back(request);
  }
  caller_verdict verdict;
  if (!run.lacks_capacity()) {
    report_failures(run, disturbed, "innocent requests", verdict);
    if (disturbed.empty() || disturbed.size() + calm.size() < min_evaluated)
      verdict.missing_data =
          "too few innocent requests came outside of the grace time; let the faults last longer";
  } else if (!has_owed_items(run) &&
             std::ranges::count(run.played.callers.invariants, "goodput") == 0) {
    verdict.missing_data = "any request may fail beyond the capacity that is left; add goodput";
  }
  report_failures(run, calm, "innocent requests before or after the faults", verdict);
  report_items(
      run, "are dead letters through no fault of their own",
      [](const item_record& item) { return is_owed(item) && item.dead_letter; }, verdict);
  return verdict;
}

caller_verdict check_effects(const caller_view& run) {
  caller_verdict verdict;
  report_items(
      run, "took effect more than once", [](const item_record& item) { return item.effects > 1; },
      verdict);
  report_items(
      run, "were accepted and have neither an effect nor a dead letter",
      [](const item_record& item) {
        return is_owed(item) && item.effects == 0 && !item.dead_letter;
      },
      verdict);
  if (!has_owed_items(run))
    verdict.missing_data = "the ledger of the workload has no accepted item that is not excused";
  return verdict;
}

caller_verdict check_ready_nodes(const caller_view& run) {
  const duration allowed =
      std::max({min_outage, run.played.callers.grace, run.played.load.deadline});
  std::map<std::uint32_t, request_list> streaks;  // of failures, by node
  std::map<std::uint32_t, std::string> outages;
  std::size_t evaluated = 0;
  for (const request_record* request : run.innocents()) {
    const bool was_ready = run.was_ready(request->node, *request);
    evaluated += was_ready ? 1U : 0U;
    request_list& streak = streaks[request->node];
    streak.push_back(request);
    if (!was_ready || request->good()) streak.clear();
    if (streak.size() < min_evaluated || request->intended - streak.front()->intended <= allowed)
      continue;
    outages[request->node] = fmt::format(
        "n{} said that it was ready while all its {} requests failed, from second {:.1f} to {:.1f}",
        request->node, streak.size(), as_seconds(streak.front()->intended - run.phases.begin),
        as_seconds(request->intended - run.phases.begin));
  }
  caller_verdict verdict;
  for (const auto& [node, text] : outages) verdict.violations.push_back(text);
  if (evaluated < min_evaluated)
    verdict.missing_data = "fewer than 5 innocent requests went to a node that was seen ready";
  return verdict;
}

std::optional<duration> median_latency(const request_list& requests) {
  std::vector<duration> latencies;
  for (const request_record* request : requests) {
    if (request->good()) latencies.push_back(request->latency());
  }
  if (latencies.size() < min_recovered) return std::nullopt;
  return quantile(latencies, 0.5);
}

caller_verdict check_recovery(const caller_view& run) {
  const request_list requests =
      run.innocents({run.phases.healed + run.played.recovery, run.phases.end});
  if (requests.size() < min_recovered)
    return {
        .missing_data =
            "fewer than 3 innocent requests came after expect.recovery; make time.after longer"};
  caller_verdict verdict;
  report_failures(run, requests, "requests after the recovery time", verdict);
  const std::optional<duration> before =
      median_latency(run.innocents({run.phases.begin, run.phases.disturbed}));
  const std::optional<duration> after = median_latency(requests);
  if (before && after && *after > 2 * *before + run.played.load.deadline / 4) {
    verdict.violations.push_back(
        fmt::format("the median latency is {:.3f} s in the end, and was {:.3f} s before the faults",
                    as_seconds(*after), as_seconds(*before)));
  }
  for (std::uint32_t node = 1; node <= run.played.nodes; ++node) {
    if (!run.ends_ready(node))
      verdict.violations.push_back(fmt::format("n{} is not ready in the end", node));
  }
  return verdict;
}

caller_verdict check_histories(const caller_view& run) {
  if (run.history.call_histories.empty())
    return {.missing_data = "the ledger of the workload has no history"};
  caller_verdict verdict;
  for (const auto& [model, calls] : run.history.call_histories) {
    history_report checked = calls->check(model);
    if (checked.verdict == history_verdict::inconclusive) verdict.missing_data = checked.summary;
    if (checked.verdict != history_verdict::violated) continue;
    const recorded_call last = std::ranges::max(checked.excerpt, {}, [](const recorded_call& call) {
      return call.is_optional ? 0 : call.ended;
    });
    verdict.violations.push_back(
        fmt::format("{}, up to {}({})", checked.summary, last.operation, last.argument));
    if (!verdict.violating_history ||
        checked.excerpt.size() < verdict.violating_history->excerpt.size())
      verdict.violating_history = std::move(checked);
  }
  return verdict;
}

caller_verdict check_lateness(const caller_view& run) {
  const std::map<std::string, duration>& lateness = run.history.lateness;
  if (lateness.empty())
    return {.missing_data = "the ledger of the workload does not say when work began"};
  if (run.played.has_fault({"clock_jump", "clock_skew"}))
    return {.missing_data = "a fault changes the clocks of the nodes"};
  const auto late =
      std::ranges::count_if(lateness, [](const auto& work) { return work.second > max_lateness; });
  if (late == 0) return {};
  const auto latest =
      std::ranges::max_element(lateness, {}, [](const auto& work) { return work.second; });
  return {.violations = {
              fmt::format("{} of {} requests were begun after their deadline, '{}' by {:.1f} s",
                          late, lateness.size(), latest->first, as_seconds(latest->second))}};
}

// Each begin of the fault poisons another request. A live node's end may be recorded before the effect that caused it.
std::size_t max_nodes_ended(const run_history& history, const std::string& fault_name) {
  using kind = event_record::event_kind;
  std::vector<const event_record*> effects;
  for (const event_record& event : history.events) {
    if (event.kind == kind::fault && event.text == fault_name) effects.push_back(&event);
  }
  std::size_t ended = 0;
  std::size_t max_ended = 0;
  for (const event_record& event : history.events) {
    if (event.kind == kind::fault_on && event.text == fault_name) ended = 0;
    const auto is_cause = [&](const event_record* effect) {
      return effect->node == event.node &&
             std::chrono::abs(event.time - effect->time) <= std::chrono::seconds(1);
    };
    if (event.kind == kind::node_down && std::ranges::any_of(effects, is_cause))
      max_ended = std::max(max_ended, ++ended);
  }
  return max_ended;
}

caller_verdict check_poison(const caller_view& run) {
  if (!run.played.has_fault({"poison_request"}))
    return {.missing_data = "the scenario has no fault poison_request"};
  caller_verdict verdict;
  for (const fault_plan& plan : run.played.faults) {
    if (plan.family->name != "poison_request") continue;
    const std::size_t ended = max_nodes_ended(run.history, plan.name);
    if (ended <= max_poisoned_nodes) continue;
    verdict.violations.push_back(
        fmt::format("the request of one {} ended a node {} times ({}); two are allowed",
                    plan.settings.word("of"), ended, plan.name));
  }
  return verdict;
}

}  // namespace

caller_verdict check_caller_invariant(std::string_view name, const scenario& played,
                                      const run_history& history, const run_phases& phases) {
  const std::map<std::string_view, caller_verdict (*)(const caller_view&)> checks{
      {"goodput", check_goodput},        {"innocents_succeed", check_innocents},
      {"one_effect", check_effects},     {"ready_can_serve", check_ready_nodes},
      {"full_recovery", check_recovery}, {"linearizable", check_histories},
      {"no_late_work", check_lateness},  {"poison_contained", check_poison}};
  caller_verdict verdict = checks.at(name)(caller_view(played, history, phases));
  if (!verdict.violations.empty()) verdict.missing_data.clear();
  return verdict;
}

}  // namespace troupe::chaos
