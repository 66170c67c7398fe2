#include "runtime/modules/learning/documents.hpp"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <troupe/support/utc_time.hpp>

namespace troupe::learning {
namespace {

using json_value = nlohmann::ordered_json;

// Unlike a list in braces, this builds no array for each member.
json_value json_object(std::initializer_list<std::pair<const char*, json_value>> members) {
  json_value::object_t out;
  out.reserve(members.size());
  for (const auto& [name, value] : members) out.emplace_back(name, value);
  return out;
}

template <class Items, class Convert>
json_value json_array(const Items& items, Convert convert) {
  json_value out = json_value::array();
  for (const auto& item : items) out.push_back(convert(item));
  return out;
}

std::string dump_document(const json_value& value) {
  return value.dump(-1, ' ', false, json_value::error_handler_t::replace);
}

json_value json_figure(std::optional<double> value) {
  return value ? json_value(std::round(*value * 1e6) / 1e6) : json_value();
}

// The verdict of most people; `right` wins a tie.
json_value leading_verdict(const std::vector<judgement>& judgements) {
  if (judgements.empty()) return nullptr;
  return to_string(std::ranges::max(verdicts, {}, [&](verdict value) {
    return std::ranges::count(judgements, value, &judgement::value);
  }));
}

json_value finding_object(const shown_finding& shown) {
  const finding& item = shown.row.record.item;
  const std::string& key = shown.row.fingerprint;
  return json_object(
      {{"id", shown.row.id},
       {"project", shown.row.project},
       {"origin", item.origin},
       {"rule", item.rule},
       {"category", item.category},
       {"severity", to_string(item.level)},
       {"count", item.count},
       {"score", json_figure(shown.score)},
       {"reason", shown.reason},
       {"confidence", json_figure(item.confidence)},
       {"calibrated", json_figure(shown.confidence)},
       {"summary", item.summary},
       {"source", item.source},
       {"target", item.target},
       {"port", item.port},
       {"location", item.location},
       {"help", item.help},
       {"details", shown.row.details},
       {"first_seen_ms", item.first_seen * 1000},
       {"last_seen_ms", item.last_seen * 1000},
       {"repeat_key", key.substr(key.size() - std::min(key.size(), repeat_key_digits))},
       {"group", shown.row.record.group},
       {"group_size", shown.group_size},
       {"state", shown.state},
       {"verdict", leading_verdict(shown.row.record.judgements)}});
}

json_value feedback_object(const finding_feedback& entry) {
  return json_object({{"user", entry.user},
                      {"verdict", to_string(static_cast<verdict>(entry.verdict))},
                      {"name", entry.corrected_name},
                      {"field", entry.corrected_field},
                      {"comment", entry.comment},
                      {"time_ms", entry.time_ms}});
}

json_value counts_object(const tally& counts) {
  return json_object({{"findings", counts.findings},
                      {"open", counts.open},
                      {"repeats", counts.repeats},
                      {"right", counts.right},
                      {"wrong", counts.wrong},
                      {"duplicate", counts.duplicate},
                      {"not_worth_it", counts.not_worth_it}});
}

json_value period_object(const period_figures& period) {
  return json_object({{"start_ms", period.start * 1000},
                      {"counts", counts_object(period.counts)},
                      {"acceptance", json_figure(period.acceptance)},
                      {"median_seconds_to_judge", json_figure(period.median_seconds_to_judge)},
                      {"p90_seconds_to_judge", json_figure(period.p90_seconds_to_judge)}});
}

json_value rule_object(const rule_figures& rule) {
  return json_object({{"rule", rule.rule},
                      {"category", rule.category},
                      {"summary", rule.summary},
                      {"counts", counts_object(rule.counts)},
                      {"weeks", rule.weeks},
                      {"cost_minutes", json_figure(rule.cost_minutes)},
                      {"advice", rule.advice},
                      {"reading", rule.reading}});
}

json_value precision_object(const precision_table::value_type& entry) {
  const precision& sums = entry.second;
  return json_object({{"name", entry.first},
                      {"accepted", json_figure(sums.accepted)},
                      {"rejected", json_figure(sums.rejected)},
                      {"precision", json_figure(sums.estimate())},
                      {"low", json_figure(sums.low())},
                      {"high", json_figure(sums.high())}});
}

json_value component_object(const learning_component& component) {
  return json_object(
      {{"name", component.name}, {"status", component.state}, {"why", component.reason}});
}

json_value job_object(const job_status& job) {
  return json_object({{"name", job.name},
                      {"state", job.state},
                      {"last_success_ms", job.last_success_ms},
                      {"failed_runs", job.failed_runs}});
}

}  // namespace

std::string json_text(const shown_finding& shown) { return dump_document(finding_object(shown)); }

std::string json_text(const finding_page& page, const std::string& project) {
  json_value out = json_object(
      {{"project", project},
       {"total", page.total},
       {"next_offset", page.next_offset ? json_value(*page.next_offset) : json_value()}});
  out["findings"] = json_array(page.findings, finding_object);
  return dump_document(out);
}

std::string json_text(const finding_details& details) {
  json_value out = finding_object(details.shown);
  out["feedback"] = json_array(details.feedback, feedback_object);
  return dump_document(out);
}

std::string feedback_json_text(const finding_details& details) {
  return dump_document(
      json_object({{"verdict", leading_verdict(details.shown.row.record.judgements)},
                   {"feedback", json_array(details.feedback, feedback_object)}}));
}

std::string json_text(const finding_feedback& feedback, std::string_view action) {
  return dump_document(
      json_object({{"id", feedback.finding_id}, {"user", feedback.user}, {"verdict", action}}));
}

std::string json_text(const std::vector<project_row>& projects, const learning_settings& settings) {
  return dump_document(
      json_object({{"enabled", settings.enabled},
                   {"default", settings.project},
                   {"projects", json_array(projects, std::mem_fn(&project_row::name))}}));
}

std::string json_text(const insights& figures) {
  const time_assumptions& assumed = figures.assumptions;
  return dump_document(json_object(
      {{"total", period_object(figures.total)},
       {"weeks", json_array(figures.weeks, period_object)},
       {"acceptance_trend", figures.acceptance_trend},
       {"findings_trend", figures.findings_trend},
       {"assumptions", json_object({{"minutes_per_finding", assumed.minutes_per_finding},
                                    {"minutes_per_repeat", assumed.minutes_per_repeat},
                                    {"minutes_per_fix", assumed.minutes_per_fix},
                                    {"max_repeats", assumed.max_repeats}})},
       {"merged_repeats", figures.merged_repeats},
       {"spared_findings", figures.spared_findings},
       {"minutes_saved", json_figure(figures.minutes_saved)},
       {"recurring", json_array(figures.recurring, rule_object)},
       {"paths", json_array(figures.paths, rule_object)}}));
}

std::string json_text(const learning_health& report) {
  return dump_document(
      json_object({{"status", report.state},
                   {"problems", report.problems},
                   {"enabled", report.is_enabled},
                   {"backlog", report.backlog},
                   {"projects", report.stored.projects},
                   {"findings", report.stored.findings},
                   {"open_findings", report.stored.open_findings},
                   {"thresholds_age_seconds", report.stored.thresholds_age_seconds},
                   {"components", json_array(report.components, component_object)},
                   {"jobs", json_array(report.jobs, job_object)}}));
}

std::string states_json_text(const learning_health& report) {
  return dump_document(
      json_object({{"status", report.state},
                   {"problems", report.problems},
                   {"enabled", report.is_enabled},
                   {"components", json_array(report.components, component_object)}}));
}

std::string json_text(const knowledge& learned,
                      const std::map<std::string, threshold_table>& thresholds) {
  json_value levels = json_value::array();
  for (const auto& [project, rules] : thresholds) {
    for (const auto& [rule, level] : rules) {
      levels.push_back(json_object({{"project", project},
                                    {"rule", rule},
                                    {"percent", level.percent},
                                    {"changed_ms", level.changed * 1000}}));
    }
  }
  return dump_document(
      json_object({{"by_rule", json_array(learned.by_rule(), precision_object)},
                   {"by_category", json_array(learned.by_category(), precision_object)},
                   {"by_severity", json_array(learned.by_severity(), precision_object)},
                   {"thresholds", levels}}));
}

std::string json_text(const std::map<std::string, std::vector<pattern>>& patterns) {
  json_value all = json_value::array();
  for (const auto& [project, found] : patterns) {
    for (const pattern& each : found) {
      all.push_back(json_object({{"project", project},
                                 {"is_accepted", each.is_accepted},
                                 {"origin", each.origin},
                                 {"conditions", each.conditions},
                                 {"offer", each.offer},
                                 {"advice", each.advice},
                                 {"findings", each.findings},
                                 {"occurrences", each.occurrences},
                                 {"accepted", each.accepted},
                                 {"rejected", each.rejected},
                                 {"examples", json_array(each.examples, whole_number)}}));
    }
  }
  return dump_document(json_object({{"patterns", all}}));
}

std::string utc_text(unix_seconds time) { return format_utc(time, "%FT%TZ"); }

}  // namespace troupe::learning
