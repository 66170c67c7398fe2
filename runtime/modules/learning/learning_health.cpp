#include "runtime/modules/learning/learning_health.hpp"

namespace troupe::learning {
namespace {

constexpr std::int64_t max_thresholds_age_seconds = 691'200;  // A weekly job is a day late.

void add_problem(learning_health& report, learning_component& component, const std::string& text) {
  report.state = component.state = "degraded";
  report.problems.push_back(text);
  component.reason.append(component.reason.empty() ? "" : "; ").append(text);
}

void add_problem(learning_health& report, learning_part part, const std::string& text) {
  add_problem(report, report.components.at(static_cast<std::size_t>(part)), text);
}

void add_jobs(learning_health& report, const std::vector<job_status>& jobs) {
  for (const job_status& job : jobs) {
    const std::optional<learning_part> part =
        job.name == "retraining" ? learning_part::retraining : part_of_job(job.name);
    if (!part) continue;
    if (part != learning_part::retraining) report.jobs.push_back(job);
    if (job.failed_runs > 0) add_problem(report, *part, fmt::format("the job {} fails", job.name));
  }
}

}  // namespace

learning_health evaluate_health(const health_facts& facts) {
  learning_health report{.is_enabled = facts.settings.enabled, .backlog = facts.backlog};
  for (const std::string_view gate : part_gates)
    report.components.push_back({gate.substr(gate.find('_') + 1)});
  report.components.push_back({"store"});
  if (!facts.stored || !facts.jobs) {
    report.state = "unhealthy";
    report.problems = {facts.stored ? facts.jobs.error().text : facts.stored.error().text};
    for (learning_component& each : report.components)
      each = {each.name, "unhealthy", "it needs the store"};
    report.components.back().reason = report.problems.front();
    return report;
  }
  report.stored = *facts.stored;
  for (std::size_t part = 0; part < part_gates.size(); ++part) {
    learning_component& each = report.components[part];
    if (!report.stored.is_open.at(part)) each = {each.name, "off", "its gate is closed"};
  }
  add_jobs(report, *facts.jobs);
  if (!facts.store_problem.empty())
    add_problem(report, report.components.back(), facts.store_problem);
  if (facts.backlog * 2 > facts.settings.max_backlog)
    add_problem(report, learning_part::findings, "the backlog is over half full");
  if (report.stored.failed_checks > 0)
    add_problem(report, learning_part::ranking, "a check has found wrong figures");
  if (report.stored.thresholds_age_seconds > max_thresholds_age_seconds)
    add_problem(report, learning_part::thresholds, "thresholds were not reviewed for eight days");
  return report;
}

}  // namespace troupe::learning
