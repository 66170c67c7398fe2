#include "actors/modules/rollouts/judge.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <set>

namespace troupe::rollouts {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t max_course_points = 120;
// Each copy that hangs costs a thread, and 32 of those make a node report itself as dead.
constexpr std::uint64_t max_unanswered_copies = 8;
constexpr store_time max_report_age = 10s;  // of a node that lives
constexpr store_time max_absence = 5min;  // of a node, before a person must decide about the canary

/// Calls `visit(node, report)` for each node that has the service.
template <class Visit>
void for_each_report(const node_reports& nodes, const std::string& service, const Visit& visit) {
  for (const auto& [id, node] : nodes) {
    if (const auto found = node.services.find(service); found != node.services.end())
      visit(node, found->second);
  }
}

void add_readiness(readiness& out, const node_reports& nodes, const std::string& service,
                   const std::string& version, bool as_shadow) {
  bool is_ready_somewhere = false;
  for_each_report(nodes, service, [&](const node_report& node, const service_report& report) {
    const auto found = report.versions.find(version);
    if (found == report.versions.end()) {
      out.missing = node.name;  // It has yet to read the registry, or to reach a node that has it.
      return;
    }
    const version_report& own = found->second;
    if (own.state == version_state::ready && (!as_shadow || own.has_shadow)) {
      is_ready_somewhere = true;
    } else if (own.state == version_state::failed) {
      out.failure = concat({version, " cannot run on ", node.name, ": ", own.problem});
    } else if (own.state != version_state::remote) {
      out.missing = node.name;
    }
  });
  out.is_anywhere &= is_ready_somewhere;
}

// The points thin out as the rollout gets older, so that their number stays bounded.
void note_course(rollout& running, const assessment& current, store_time now, bool is_turning) {
  std::vector<course_point>& course = running.course;
  const store_time gap = std::max<store_time>(1s, (now - running.started) / 100);
  if (!is_turning && !course.empty() && now - course.back().time < gap) return;
  if (course.size() >= max_course_points) {
    for (std::size_t index = 1; index < course.size(); ++index)
      course.erase(course.begin() + static_cast<std::ptrdiff_t>(index));
  }
  course.push_back(
      {now, running.is_paused ? 0 : running.total_percent(), current.fail, current.pass});
}

change enter(rollout& running, rollout_phase phase, std::string reason) {
  if (running.phase == phase) return {};
  running.phase = phase;
  running.reason = std::move(reason);
  return {std::string(to_string(phase)),
          concat({join(running.versions, ", "), ": ", running.reason})};
}

void only_report_latency(rollout_options& options) {
  options.criteria.latency.only_reports = true;
  for (rollout_step& step : options.steps) {
    if (step.criteria) step.criteria->latency.only_reports = true;
  }
}

error check_answer_readers(const node_reports& nodes, const std::string& service,
                           rollout_options options) {
  // Each service that has a shadow compares pairs of responses.
  if (options.kind == rollout_kind::shadow) options.criteria.values.reset();
  error problem;
  for_each_report(nodes, service, [&](const node_report& node, const service_report& report) {
    if (report.compares_answers || !has_answer_options(options)) return;
    problem = {errc::bad_input, concat({node.name, " cannot compare the answers of ", service,
                                        ": that needs a served model or another service that "
                                        "responds with a payload"})};
  });
  return problem;
}

change fail(plan& target, std::string reason, store_time now) {
  return target.latest.options.holds
             ? enter(target.latest, rollout_phase::held, std::move(reason))
             : conclude(target, rollout_phase::rolled_back, std::move(reason), now);
}

change begin_step(rollout& running, store_time now) {
  running.phase = rollout_phase::running;
  running.since = now;
  return {"step", concat({join(running.versions, ", "), " at ",
                          short_number(running.total_percent(), 4), " %"})};
}

change finish_loading(plan& target, const readiness& nodes, store_time now, duration ready_time) {
  rollout& running = target.latest;
  // A way back must not wait for a node in trouble. That node follows when it can.
  if (running.is_rollback && nodes.is_anywhere)
    return commit(target, running.versions.front(), "as a rollback", now);
  if (!nodes.failure.empty())
    return conclude(target, rollout_phase::rolled_back, nodes.failure, now);
  if (nodes.is_anywhere && nodes.missing.empty()) {
    return running.is_activation() ? commit(target, running.versions.front(), "by order", now)
                                   : begin_step(running, now);
  }
  if (now - running.since < ready_time) return {};
  return conclude(
      target, rollout_phase::rolled_back,
      concat({"it did not get ready on ", nodes.missing.empty() ? "any node" : nodes.missing,
              " within rollouts.ready_time"}),
      now);
}

change win(plan& target, const std::string& version, const std::string& reason, store_time now) {
  if (!target.latest.options.needs_approval) return commit(target, version, reason, now);
  return enter(target.latest, rollout_phase::waiting, concat({"it needs approval, ", reason}));
}

change wait_for_person(rollout& running, const std::string& finding) {
  running.is_paused = true;
  running.phase = rollout_phase::waiting;
  running.reason = concat({finding, "; abort it, or promote it if that is intended"});
  return {"waiting", concat({join(running.versions, ", "), ": ", running.reason})};
}

// An earlier start of a node stays listed for some seconds.
participant_map first_participants(const node_reports& nodes, const std::string& service,
                                   store_time now) {
  std::map<std::string, store_time> newest;
  for (const auto& [id, node] : nodes)
    newest[node.name] = std::max(newest[node.name], node.started);
  participant_map out;
  for (const auto& [id, node] : nodes) {
    if (node.services.contains(service) && node.started == newest[node.name])
      out[id] = {node.name, node.started, now};
  }
  return out;
}

node_losses losses_in(const rollout& running, const step_tally& tally, store_time since) {
  participant_map all = running.participants;
  merge_participants(all, tally.participants);
  return losses_among(all, since);
}

// A node that has restarted must survive the time of a step, since a kill or a lack of memory leaves no note.
change finish_canary(plan& target, const step_tally& tally, store_time now) {
  rollout& running = target.latest;
  if (running.passed == 0ms) running.passed = now;
  const node_losses losses = losses_in(running, tally, running.passed);
  if (!losses.twice_lost.empty() ||
      (!losses.unresponsive.empty() && now - running.passed >= max_absence)) {
    return wait_for_person(
        running, concat({losses.twice_lost.empty() ? losses.unresponsive : losses.twice_lost,
                         " has died during the canary"}));
  }
  if (!losses.unresponsive.empty()) {
    running.reason = concat({"it has passed, and waits for a report of ", losses.unresponsive});
    return {};
  }
  if (now - losses.last_restart < running.options.steps[running.step].min_time) {
    running.reason = "it has passed, and repeats the step for a node that has died and restarted";
    return {};
  }
  return win(target, running.versions.front(), "as it has passed all steps", now);
}

change advance_canary(plan& target, const assessment& current, const step_tally& tally,
                      store_time now) {
  rollout& running = target.latest;
  if (!current.concern.empty()) return wait_for_person(running, current.concern);
  if (const std::string node = losses_in(running, tally, now - max_report_age).twice_lost;
      !node.empty())
    return wait_for_person(running, concat({node, " has died twice during the canary"}));
  if (running.phase == rollout_phase::waiting) return {};
  const std::vector<rollout_step>& steps = running.options.steps;
  if (current.verdict != rollout_verdict::pass || running.step + 1 == steps.size() ||
      now - running.since < steps[running.step].min_time) {
    running.passed = {};
    running.reason.clear();
    return {};
  }
  if (steps[running.step + 1].percent == 100) return finish_canary(target, tally, now);
  ++running.step;
  return begin_step(running, now);
}

change advance_experiment(plan& target, const assessment& current, const step_tally& tally,
                          store_time now) {
  if (target.latest.phase == rollout_phase::waiting ||
      now - target.latest.since < target.latest.options.lasts)
    return {};
  if (!current.concern.empty()) return wait_for_person(target.latest, current.concern);
  if (!current.winner.empty() && current.winner != target.primary)
    return win(target, current.winner, concat({"as ", current.winner, " has the highest rewards"}),
               now);
  std::string reason = "no variant has clearly the highest rewards";
  if (current.has_ratio_mismatch) reason = current.reason;
  if (!current.winner.empty())
    reason = concat({target.primary, " has the highest rewards, and stays"});
  const auto has_rewards = [](const arm_tally& arm) { return arm.reported_rewards > 0; };
  if (std::ranges::none_of(tally.arms, has_rewards)) reason = "no reward was reported";
  return conclude(target, rollout_phase::ended, reason, now);
}

change advance_trial(plan& target, const assessment& current, const step_tally& tally,
                     store_time now) {
  rollout& running = target.latest;
  if (running.phase == rollout_phase::held) return {};
  if (current.verdict == rollout_verdict::fail) return fail(target, current.reason, now);
  if (running.is_paused) return {};
  return running.options.kind == rollout_kind::canary
             ? advance_canary(target, current, tally, now)
             : advance_experiment(target, current, tally, now);
}

change advance_shadow(plan& target, const assessment& current, store_time now) {
  rollout& running = target.latest;
  const bool is_judged = running.is_judged_shadow();
  if (is_judged &&
      (current.verdict == rollout_verdict::fail || running.phase == rollout_phase::held))
    return fail(target, current.reason, now);
  const bool has_passed = is_judged && current.verdict == rollout_verdict::pass;
  const bool is_over =
      running.options.lasts > 0s ? now - running.since >= running.options.lasts : has_passed;
  if (!is_over) return {};
  if (has_passed) running.passed = now;
  return conclude(target, rollout_phase::ended, current.reason, now);
}

}  // namespace

std::string_view to_string(version_state state) noexcept {
  constexpr std::array names{"stored", "loading", "ready", "failed", "remote"};
  return names.at(static_cast<std::size_t>(state));
}

plan first_plan(const node_reports& nodes, const std::string& service) {
  plan out;
  store_time oldest = store_time::max();
  for_each_report(nodes, service, [&](const node_report& node, const service_report& report) {
    if (node.started >= oldest) return;
    oldest = node.started;
    out.primary = report.first_version;
  });
  return out;
}

readiness readiness_of(const node_reports& nodes, const std::string& service,
                       const rollout& running) {
  readiness out{.is_anywhere = true};
  for (const std::string& version : running.versions)
    add_readiness(out, nodes, service, version, running.options.kind == rollout_kind::shadow);
  for (const auto& [id, node] : nodes) {
    if (const auto found = node.objections.find(std::to_string(running.id));
        found != node.objections.end())
      out.failure = concat({"on ", node.name, ", ", found->second});
  }
  return out;
}

error fit_to_nodes(const node_reports& nodes, const std::string& service, rollout& started) {
  std::set<std::string> known;
  bool is_safe_to_shadow = true;
  bool has_unequal_times = false;
  for_each_report(nodes, service, [&](const node_report&, const service_report& report) {
    for (const auto& [version, own] : report.versions) {
      if (own.state != version_state::remote) known.insert(version);
      has_unequal_times |= own.state == version_state::remote && started.options.slow == 0s;
    }
    is_safe_to_shadow &= report.is_safe_to_shadow;
    has_unequal_times |= report.has_cache;
  });
  for (const std::string& version : started.versions) {
    if (known.contains(version)) continue;
    return {errc::bad_input, concat({"no node has the version ", version, " of ", service,
                                     "; they have ", join(known, ", ")})};
  }
  if (started.options.kind == rollout_kind::shadow && !is_safe_to_shadow) {
    return {errc::bad_input, concat({service,
                                     " does not say on all nodes that it is safe to "
                                     "shadow; see service_options::shadow, or `serve --shadow`"})};
  }
  const readiness ready = readiness_of(nodes, service, started);
  if (!ready.failure.empty() && !(started.is_rollback && ready.is_anywhere))
    return {errc::bad_input, ready.failure};
  if (has_unequal_times) only_report_latency(started.options);
  started.participants = first_participants(nodes, service, started.started);
  return check_answer_readers(nodes, service, started.options);
}

change advance(plan& target, const readiness& nodes, const step_tally& tally, store_time now,
               duration ready_time) {
  rollout& running = target.latest;
  if (running.phase == rollout_phase::loading)
    return finish_loading(target, nodes, now, ready_time);
  if (!running.splits()) return {};
  if (!tally.failed_trace.empty()) running.failed_trace = tally.failed_trace;
  if (!nodes.failure.empty()) return fail(target, nodes.failure, now);
  if (tally.shadow.unanswered >= max_unanswered_copies)
    return conclude(target, rollout_phase::rolled_back, "it does not answer its copies in time",
                    now);
  if (nodes.is_anywhere) running.missing_since = {};
  if (!nodes.is_anywhere && running.missing_since == 0ms) running.missing_since = now;
  if (!nodes.is_anywhere && now - running.missing_since >= ready_time)
    return fail(target, "no node runs it any more", now);
  const assessment current = assess(running, target.primary, tally);
  if (running.options.kind == rollout_kind::shadow) return advance_shadow(target, current, now);
  const double percent = running.total_percent();
  change outcome = advance_trial(target, current, tally, now);
  note_course(running, current, now, !outcome.action.empty());
  if (!outcome.action.empty()) running.course.back().percent = percent;
  return outcome;
}

assessment assess_opening(const rollout& opening, const step_tally& tally) {
  assessment out = assess(opening, closed_side, tally);
  const rollout_criteria& criteria = opening.criteria();
  const bool has_outcomes = tally.arms.back().requests > 0;
  if (criteria.errors.only_reports && criteria.latency.only_reports) {
    out.verdict = rollout_verdict::pass;
    out.reason = "no criterion needs outcomes";
  } else if (!has_outcomes) {
    out.reason = "the program has reported no outcome of the open side yet";
  }
  return out;
}

change advance_gate(gate_rule& rule, const std::string& objection, const step_tally& tally,
                    store_time now) {
  plan trial{.primary = closed_side, .latest = rule.opening.value()};
  change outcome = objection.empty()
                       ? advance_trial(trial, assess_opening(trial.latest, tally), tally, now)
                       : fail(trial, objection, now);
  if (outcome.action.empty()) return outcome;
  rollout& opening = rule.opening.emplace(std::move(trial.latest));
  const bool has_failed = opening.phase == rollout_phase::rolled_back;
  rule.percent = has_failed ? 0 : opening.total_percent();
  if (has_failed) rule.reason = "it was closed again after a trial";  // Callers see it.
  if (opening.phase == rollout_phase::promoted) {
    rule.percent = 100;
    opening.reason = "it has passed all steps";
  }
  outcome.detail = concat({rule.summary(), opening.reason.empty() ? "" : ": ", opening.reason});
  return outcome;
}

result<change> promote(plan& target, std::string version, const step_tally& tally,
                       order_moment moment) {
  const rollout& running = target.latest;
  if (!running.is_open()) return error{errc::bad_input, "no rollout runs"};
  const assessment current = assess(running, target.primary, tally);
  const bool is_judged = running.options.kind != rollout_kind::shadow || running.is_judged_shadow();
  if (running.phase == rollout_phase::held ||
      (is_judged && current.verdict == rollout_verdict::fail)) {
    return error{
        errc::bad_input,
        concat({"it has failed: ", running.reason.empty() ? current.reason : running.reason,
                "; abort it, or activate the version by its name in spite of that"})};
  }
  if (version.empty())
    version = running.versions.size() == 1 ? running.versions[0] : current.winner;
  if (std::ranges::count(running.versions, version) == 0) {
    return error{errc::bad_input,
                 concat({"name the version to promote: ", join(running.versions, " or ")})};
  }
  if (!running.splits() || running.options.kind == rollout_kind::shadow)
    return activate(target, version, moment);
  return commit(target, version, concat({"by order, at the verdict ", to_string(current.verdict)}),
                moment.now);
}

}  // namespace troupe::rollouts
