#include "runtime/apps/assessment/json_report.hpp"

#include <fmt/core.h>
#include <nlohmann/json.hpp>
#include <troupe/support/text.hpp>
#include <troupe/version.hpp>

#include <xxhash.h>

#include <cctype>
#include <map>

namespace troupe::assessment {
namespace {

using nlohmann::json;

std::string indented(const json& value) {
  return value.dump(2, ' ', true, json::error_handler_t::replace) + '\n';
}

json control_json(const control& each) {
  return {{"standard", each.standard},
          {"number", each.number},
          {"topic", each.topic},
          {"verified", each.verified}};
}

json controls_json(check_id check, const control_list& controls) {
  json touched = json::array();
  for (const control& each : controls) {
    if (each.checks.contains(check)) touched.push_back(control_json(each));
  }
  return touched;
}

json assessment_json(const group_assessment& report, const control_list& controls) {
  json points = json::array();
  for (const point& each : report.points) {
    const check_definition& check = definition_of(each.check);
    points.push_back({{"check", check.name},
                      {"title", check.title},
                      {"severity", to_string(each.level)},
                      {"cwe", check.cwe},
                      {"field", each.field},
                      {"evidence", each.evidence},
                      {"occurrences", each.occurrences},
                      {"packets", each.packets},
                      {"remedy", check.remedy},
                      {"controls", controls_json(each.check, controls)}});
  }
  json checks;
  for (const check_id check : all_checks)
    checks[std::string(to_string(check))] = {{"status", to_string(report.outcome(check).status)},
                                             {"reason", report.outcome(check).reason}};
  return {
      {"points", points}, {"checks", checks}, {"gaps", report.gaps}, {"notice", evidence_notice}};
}

json summary_json(const summary& written) {
  json object{{"source", written.of_model ? "language model" : "template"},
              {"text", written.text()}};
  if (!written.fallback_reason.empty()) object["fallback_reason"] = written.fallback_reason;
  if (!written.prompt.empty()) object["prompt"] = written.prompt;
  if (!written.of_model) return object;
  object["rejected_proposals"] = written.of_model->rejected_proposals;
  json& proposals = object["proposals"] = json::array();
  for (const name_proposal& each : written.of_model->proposals)
    proposals.push_back({{"target", each.target}, {"name", each.name}});
  return object;
}

/// In a message of SARIF, brackets make a link and braces a placeholder.
json sarif_message(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    if (c == '[' || c == ']' || c == '\\') escaped += '\\';
    escaped.append(c == '{' || c == '}' ? 2 : 1, c);
  }
  return {{"text", escaped}};
}

std::string uri_of(std::string_view path) {
  std::string uri = path.starts_with('/') ? "file://" : "";
  for (const char c : path) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_plain =
        std::isalnum(byte) != 0 || std::string_view("/._-").find(c) != std::string_view::npos;
    uri += is_plain ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return uri;
}

// GitHub's code scanning has the scale of CVSS, on which these are low, medium and high.
const char* security_severity(severity level) {
  return std::array{"2.0", "5.5", "8.0"}.at(static_cast<std::size_t>(level));
}

// GitHub takes the severity of all results from their rule.
severity gravest_of(check_id check, const full_report& report) {
  for (const severity level : {severity::high, severity::medium, severity::low}) {
    if (report.count(
            [&](const point& each) { return each.check == check && each.level == level; }) > 0)
      return level;
  }
  return severity::medium;
}

json sarif_rule(check_id check, const full_report& report) {
  const check_definition& rule = definition_of(check);
  return {{"id", rule.name},
          {"shortDescription", sarif_message(rule.title)},
          {"fullDescription",
           sarif_message(fmt::format("The traffic has {} (CWE-{}).", rule.title, rule.cwe))},
          {"help", sarif_message(rule.remedy)},
          {"properties",
           {{"tags", json::array({"security", fmt::format("external/cwe/cwe-{}", rule.cwe)})},
            {"security-severity", security_severity(gravest_of(check, report))},
            {"controls", controls_json(check, report.controls)}}}};
}

/// Packets and evidence differ in the next capture of the same system, so they are no part of it. `counts`
/// numbers the points of an input that are equal in the rest.
std::string sarif_fingerprint(const assessed_group& group, const point& each,
                              std::map<std::string, int>& counts) {
  const std::string identity = concat(
      {group.name, "\n", to_string(each.check), "\n", to_string(each.level), "\n", each.field});
  return fmt::format("{:016x}:{}", XXH3_64bits(identity.data(), identity.size()),
                     ++counts[concat({group.input, "\n", identity})]);
}

// GitHub needs a region, also in a capture, which has no lines. Of the fingerprints it reads only this one.
json sarif_result(const assessed_group& group, const point& each, const std::string& fingerprint) {
  const std::uint64_t line = group.is_log ? std::max<std::uint64_t>(each.packets.front(), 1) : 1;
  json location;
  location["physicalLocation"]["artifactLocation"]["uri"] = uri_of(group.input);
  location["physicalLocation"]["region"] = {
      {"startLine", line}, {"startColumn", 1}, {"endLine", line}, {"endColumn", 2}};
  return {
      {"ruleId", to_string(each.check)},
      {"level", std::array{"note", "warning", "error"}.at(static_cast<std::size_t>(each.level))},
      {"message",
       sarif_message(fmt::format("{} has {} ({}). {}", group.name, definition_of(each.check).title,
                                 each.field, each.evidence))},
      {"locations", json::array({location})},
      {"partialFingerprints", {{"primaryLocationLineHash", fingerprint}}},
      {"properties",
       {{"packets", each.packets},
        {"security-severity", security_severity(each.level)},
        {"group", group.name},
        {"server", group.server},
        {"server_port", group.server_port},
        {"title", definition_of(each.check).title},
        {"cwe", definition_of(each.check).cwe},
        {"field", each.field}}}};
}

json sarif_invocation(const full_report& report) {
  json notes = json::array();
  const auto notify = [&](const char* level, const std::string& text) {
    notes.push_back({{"level", level}, {"message", sarif_message(text)}});
  };
  for (const std::string& gap : report.gaps) notify("warning", gap);
  for (const assessed_group& group : report.groups) {
    const std::string subject = concat({group.input, ": ", group.name, ": "});
    for (const std::string& gap : group.assessment.gaps)
      notify("warning", concat({subject, "not read: ", gap}));
    for (const check_id check : all_checks) {
      const check_outcome& outcome = group.assessment.outcome(check);
      if (outcome.status == check_status::not_assessed)
        notify("note", concat({subject, to_string(check), " was not assessed: ", outcome.reason}));
    }
  }
  return {{"executionSuccessful", report.gaps.empty()}, {"toolExecutionNotifications", notes}};
}

}  // namespace

std::string json_text(const group_assessment& report, const control_list& controls) {
  return indented(assessment_json(report, controls));
}

std::string json_text(const summary& written) { return indented(summary_json(written)); }

std::string json_text(const full_report& report) {
  json groups = json::array();
  for (const assessed_group& each : report.groups) {
    groups.push_back({{"input", each.input},
                      {"name", each.name},
                      {"server", each.server},
                      {"server_port", each.server_port},
                      {"protocol", each.protocol},
                      {"assessment", assessment_json(each.assessment, report.controls)}});
    if (each.in_words) groups.back()["summary"] = summary_json(*each.in_words);
  }
  json controls = json::array();
  for (const control& each : report.controls)
    controls.emplace_back(control_json(each))["points"] = report.points_at(each);
  return indented({{"version", 1},
                   {"notice", evidence_notice},
                   {"groups", groups},
                   {"controls", controls},
                   {"gaps", report.gaps}});
}

std::string sarif_text(const full_report& report) {
  json run{{"results", json::array()}, {"invocations", json::array({sarif_invocation(report)})}};
  run["properties"]["notice"] = evidence_notice;
  json& driver = run["tool"]["driver"];
  driver["name"] = "troupe";
  driver["version"] = driver["semanticVersion"] =
      fmt::format("{}.{}.{}", TROUPE_VERSION_MAJOR, TROUPE_VERSION_MINOR, TROUPE_VERSION_PATCH);
  for (const check_id check : all_checks) driver["rules"].push_back(sarif_rule(check, report));
  std::map<std::string, int> counts;
  for (const assessed_group& group : report.groups) {
    for (const point& each : group.assessment.points)
      run["results"].push_back(sarif_result(group, each, sarif_fingerprint(group, each, counts)));
    if (group.in_words)
      run["properties"]["summaries"][group.input][group.name] = summary_json(*group.in_words);
  }
  return indented({{"$schema", "https://json.schemastore.org/sarif-2.1.0.json"},
                   {"version", "2.1.0"},
                   {"runs", json::array({run})}});
}

}  // namespace troupe::assessment
