#include "runtime/modules/rollouts/status_json.hpp"

#include <troupe/support/text.hpp>

namespace troupe::rollouts {
namespace {

struct version_total {
  version_report sum = {.state = version_state::remote};
  std::vector<std::string> nodes = {};  // that have it ready
  std::map<std::string, std::map<std::string, std::vector<std::string>>> contents =
      {};  // nodes by label and text

  // Where the nodes disagree, it says which has what.
  [[nodiscard]] json contents_json() const {
    json out = json::object();
    const auto with_nodes = [](const auto& entry) {
      return concat({entry.first, " (on ", join(entry.second, ", "), ")"});
    };
    for (const auto& [label, lines] : contents)
      out[label] = lines.size() == 1 ? lines.begin()->first : join(lines, "; ", with_nodes);
    const auto differs = [this](const char* label) {
      return contents.contains(label) && contents.at(label).size() > 1;
    };
    if (differs("id") || differs("sample")) {
      out["warning"] = concat({"the nodes have different contents under this name",
                               out.contains("warning") ? "; " : "", out.value("warning", "")});
    }
    return out;
  }

  // The state that most needs attention stands for all nodes.
  void add(const std::string& node, const version_report& part) {
    constexpr std::array urgency{1, 3, 2, 4, 0};  // by state
    sum.requests += part.requests;
    sum.errors += part.errors;
    for (const auto& [label, text] : part.contents) contents[label][text].push_back(node);
    if (part.state == version_state::ready) nodes.push_back(node);
    if (urgency.at(static_cast<std::size_t>(part.state)) <=
        urgency.at(static_cast<std::size_t>(sum.state)))
      return;
    sum.state = part.state;
    if (!part.problem.empty()) sum.problem = concat({node, ": ", part.problem});
  }
};

void add_figures(json& out, const assessment& result) {
  out["sample_ratio_mismatch"] = result.has_ratio_mismatch;
  out["criteria"] = out["variants"] = json::array();
  for (const criterion_result& each : result.criteria) {
    out["criteria"].push_back({{"name", each.name},
                               {"version", each.version},
                               {"only_reports", each.only_reports},
                               {"verdict", to_string(each.verdict)},
                               {"fail", each.fail},
                               {"pass", each.pass},
                               {"units", each.units},
                               {"value", each.value},
                               {"active_value", each.active_value}});
  }
  for (const variant_result& each : result.variants) {
    out["variants"].push_back({{"version", each.version},
                               {"share", each.percent},
                               {"requests", each.requests},
                               {"units", each.units},
                               {"reward", each.reward},
                               {"interval", {each.low, each.high}},
                               {"confidence", each.confidence ? json(*each.confidence) : json()}});
  }
}

json answers_json(const assessment& result, const answer_tally& tally) {
  json out = json::array();
  for (const answer_comparison& compared : result.answers) {
    if (compared.answers == 0) continue;
    json changes = json::array();
    for (const answer_change& each : compared.changes) {
      changes.push_back({{"kind", answer_aspects.at(each.aspect).name},
                         {"field", each.field},
                         {"statement", each.statement},
                         {"value", each.fraction},
                         {"active_value", each.active_fraction}});
    }
    out.push_back({{"version", compared.version},
                   {"compared", compared.answers},
                   {"active_compared", compared.active_answers},
                   {"has_more_fields", tally.has_more_fields},
                   {"changes", changes}});
  }
  return out;
}

// It is empty unless a version has had processes during the canary.
json workers_json(const assessment& result) {
  const worker_findings& found = result.workers;
  json out = json::array();
  if (found.active.process_seconds + found.canary.process_seconds <= 0) return out;
  for (const arm_workers& arm : {found.active, found.canary}) {
    out.push_back({{"version", result.variants.at(out.size()).version},
                   {"calls", arm.calls},
                   {"crashes", arm.crashes},
                   {"resident_bytes", arm.resident_bytes},
                   {"max_growth_bytes", arm.max_growth_bytes}});
  }
  return out;
}

json rollout_json(const service_view& service) {
  const plan& current = service.current;
  const rollout& latest = current.latest;
  if (latest.phase == rollout_phase::none) return {};
  const bool is_promoted = latest.phase == rollout_phase::promoted;
  const assessment result =
      assess(latest, is_promoted ? current.previous : current.primary, service.tally);
  json out{{"id", latest.id},
           {"kind", latest.is_rollback       ? "rollback"
                    : latest.is_activation() ? "activation"
                                             : to_string(latest.options.kind)},
           {"versions", latest.versions},
           {"phase", to_string(latest.phase)},
           {"share", latest.is_paused ? 0 : latest.total_percent()},
           {"step", latest.step + 1},
           {"steps", json::array()},
           {"started_ms", latest.started.count()},
           {"since_ms", latest.since.count()},
           {"verdict", to_string(result.verdict)},
           {"reason", latest.reason.empty() ? result.reason : latest.reason},
           {"has_rewards", latest.options.rewards.has_value()},
           {"objectives", latest.options.objectives},
           {"alerts", latest.options.alerts},
           {"leader", result.winner},
           {"course", json::array()}};
  for (const rollout_step& step : latest.options.steps) out["steps"].push_back(step.percent);
  for (const course_point& point : latest.course) {
    out["course"].push_back({{"time_ms", point.time.count()},
                             {"share", point.percent},
                             {"fail", point.fail},
                             {"pass", point.pass}});
  }
  add_figures(out, result);
  out["answers"] = answers_json(result, service.tally.answers);
  out["workers"] = workers_json(result);
  out["warning"] = result.workers.warning;
  if (latest.options.kind != rollout_kind::shadow) return out;
  out["has_passed"] = latest.passed != store_time{0};
  const shadow_tally& copies = service.tally.shadow;
  out["copies"] = {{"same", copies.same},
                   {"different", copies.different},
                   {"failed", copies.failed},
                   {"dropped", copies.dropped}};
  return out;
}

}  // namespace

json versions_json(const std::string& service, const node_view& view) {
  const service_view& seen = view.services.at(service);
  std::map<std::string, version_total> totals{{seen.current.primary, {}}};
  for (const auto& [id, node] : view.nodes) {
    const auto found = node.services.find(service);
    if (found == node.services.end()) continue;
    for (const auto& [version, part] : found->second.versions) totals[version].add(node.name, part);
  }
  json out{{"name", service}, {"versions", json::array()}, {"problem", seen.problem}};
  // With a problem, this node does not split its calls as the plan says.
  const plan routed = seen.problem.empty() ? seen.current : plan{seen.serving};
  for (const auto& [version, total] : totals) {
    const bool is_missing = total.sum.state == version_state::remote;
    out["versions"].push_back({{"version", version},
                               {"role", role_of(seen.current, version)},
                               {"share", percent_of(routed, version)},
                               {"requests", total.sum.requests},
                               {"errors", total.sum.errors},
                               {"state", is_missing ? "missing" : to_string(total.sum.state)},
                               {"nodes", total.nodes},
                               {"contents", total.contents_json()},
                               {"problem", total.sum.problem}});
  }
  return out;
}

json service_json(const std::string& service, const node_view& view) {
  json out = versions_json(service, view);
  const service_view& seen = view.services.at(service);
  out["active"] = seen.current.primary;
  out["previous"] = seen.current.previous;
  out["rollout"] = rollout_json(seen);
  if (!seen.local_progress.empty()) out["local_rollback"] = seen.local_progress;
  return out;
}

}  // namespace troupe::rollouts
