#include "runtime/modules/anomalies/incident_forms.hpp"

#include <fmt/core.h>

#include <nlohmann/json.hpp>

namespace troupe::anomalies {
namespace {

using nlohmann::json;

std::chrono::system_clock::time_point clock_time(moment time) {
  return std::chrono::time_point_cast<std::chrono::system_clock::duration>(time);
}

double seconds_of(std::chrono::system_clock::time_point time) {
  const auto rounded = std::chrono::round<std::chrono::milliseconds>(time.time_since_epoch());
  return std::chrono::duration<double>(rounded).count();
}

json anomaly_json(const series_anomaly& found) {
  return {{"series", found.series},
          {"signal", found.signal},
          {"service", found.service},
          {"labels", found.labels},
          {"value", found.value},
          {"expected_low", found.expected_low},
          {"expected_high", found.expected_high},
          {"since", seconds_of(found.since)},
          {"severity", found.severity},
          {"confidence", found.confidence},
          {"summary", found.summary},
          {"members", found.members}};
}

json incident_json(const node_incident& found) {
  json anomalies = json::array();
  for (const series_anomaly& each : found.anomalies) anomalies.push_back(anomaly_json(each));
  return {{"id", found.id},
          {"open", found.is_open},
          {"severity", found.severity},
          {"confidence", found.confidence},
          {"service", found.service},
          {"summary", found.summary},
          {"since", seconds_of(found.since)},
          {"until", seconds_of(found.until)},
          {"root_cause", found.root_cause},
          {"changes", found.changes},
          {"anomalies", std::move(anomalies)}};
}

}  // namespace

std::string summary_of(const incident& found, const anomaly& leading) {
  const std::size_t others = found.anomalies.size() - 1 + found.omitted;
  return others == 0 ? describe(leading)
                     : fmt::format("{}, with {} more", describe(leading), others);
}

node_incident public_form(const incident& found) {
  node_incident out{.id = std::to_string(found.id),
                    .is_open = found.is_open,
                    .severity = std::string(to_string(found.level)),
                    .summary = summary_of(found, found.anomalies.front()),
                    .since = clock_time(found.since),
                    .until = clock_time(found.until)};
  for (const anomaly& each : found.anomalies) {
    out.anomalies.push_back({.series = each.series,
                             .signal = {},
                             .service = {},
                             .value = each.value,
                             .expected_low = each.range.low,
                             .expected_high = each.range.high,
                             .since = clock_time(each.since),
                             .severity = std::string(to_string(each.level)),
                             .confidence = each.confidence,
                             .summary = describe(each)});
    for (const member voter : each.members)
      out.anomalies.back().members.emplace_back(to_string(voter));
    out.confidence = std::max(out.confidence, each.confidence);
  }
  return out;
}

troupe::finding finding_of(const node_incident& found) {
  constexpr std::array<std::string_view, 5> levels{"info", "low", "medium", "high", "critical"};
  auto leading = std::ranges::find_if(found.anomalies, [&](const series_anomaly& each) {
    return found.summary.starts_with(each.summary);
  });
  if (leading == found.anomalies.end()) leading = found.anomalies.begin();
  const std::string metric = leading->series.substr(0, leading->series.find('{'));
  return {.origin = "anomalies",
          .rule = fmt::format("unusual_{}", metric),
          .category = "anomaly",
          .severity = static_cast<finding_severity>(std::ranges::find(levels, found.severity) -
                                                    levels.begin()),
          .confidence = found.confidence,
          .summary = found.summary,
          .location = leading->series,
          .identity = leading->series,
          .help = "troupe help anomalies",
          .details = found.root_cause,
          .time_ms = std::max<std::int64_t>(
              0, found.since.time_since_epoch() / std::chrono::milliseconds(1))};
}

json incidents_json(const std::vector<node_incident>& incidents) {
  json out = json::array();
  for (const node_incident& each : incidents) out.push_back(incident_json(each));
  return out;
}

}  // namespace troupe::anomalies
