#include "runtime/apps/detection/feedback/alert_finding.hpp"

#include <fmt/core.h>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <cmath>

namespace troupe::detection {
namespace {

constexpr std::string_view example_head = "troupe flows 1";
constexpr std::size_t max_example_rows = 16;

std::optional<training_example> example_in(const incident& alert) {
  if (alert.kind != threat::flood && alert.kind != threat::beacon && alert.kind != threat::malware)
    return std::nullopt;
  std::vector<feature_row> rows;
  for (const example_flow& each : alert.examples)
    if (each.features) rows.push_back(*each.features);
  if (rows.empty()) return std::nullopt;
  return training_example{alert.kind == threat::flood ? "ddos" : "malware",
                          encode_example_rows(rows)};
}

// The baseline and rules quote the payload, which may be a secret.
std::string summary_without_payload(const evidence& reason) {
  if (reason.engine == engine_kind::baseline) return "messages deviate from the baseline";
  return reason.summary.substr(0, reason.summary.find(": \""));
}

// Only names and numbers, because the texts of evidence may quote the payload.
std::string measured_evidence(const evidence& reason) {
  const auto describe = [](const measurement& each) {
    std::string text = fmt::format("{} {:g}", each.name, each.value);
    if (!std::isnan(each.threshold)) text += fmt::format(", threshold {:g}", each.threshold);
    if (!std::isnan(each.usual)) text += fmt::format(", usual {:g}", each.usual);
    return text;
  };
  std::vector<std::string> figures;
  for (const measurement& each : reason.measurements)
    if (!std::isnan(each.value)) figures.push_back(describe(each));
  return figures.empty() ? reason.detector
                         : fmt::format("{} ({})", reason.detector, join(figures, "; "));
}

bool read_example_row(std::string_view line, feature_row& row) {
  while (!line.empty()) {
    const std::size_t sign = line.find('=');
    const std::size_t end = line.find(' ', sign);
    if (end == std::string_view::npos) return false;
    const auto value = parse_number<double>(line.substr(sign + 1, end - sign - 1));
    if (!value || !(std::abs(*value) < 1e38)) return false;
    if (const auto id = find_feature(line.substr(0, sign))) row[*id] = static_cast<float>(*value);
    line.remove_prefix(end + 1);
  }
  return true;
}

}  // namespace

finding finding_of(const incident& alert, std::string_view input) {
  constexpr std::array levels{finding_severity::low, finding_severity::medium,
                              finding_severity::high, finding_severity::critical};
  const evidence& first = alert.reasons.front();
  const std::uint16_t port = alert.examples.front().key.target_port;
  const bool has_one_port = std::ranges::all_of(
      alert.examples, [&](const example_flow& each) { return each.key.target_port == port; });
  // A live alert has only its first flow, whose other end is chance and would keep repeats apart.
  const bool scans_ports = first.detector == "port_scan";
  const bool scans_hosts = first.detector == "host_scan";
  return {
      .origin = "detection",
      .rule = first.detector,
      .category = std::string(name_of(alert.kind)),
      .severity = levels.at(static_cast<std::size_t>(alert.level)),
      .summary = summary_without_payload(first),
      .source = alert.has_more_sources || is_about_target(alert.kind) ? "" : alert.source.text(),
      .target = alert.has_more_targets || scans_hosts ? "" : alert.target.text(),
      .port = has_one_port && !scans_ports ? port : std::uint16_t{0},
      .help = "troupe help detection",
      .details = fmt::format("Incident {} in {}, found by {}", alert.id, input,
                             join(alert.reasons, ", ", measured_evidence)),
      .time_ms = std::max<std::int64_t>(0, alert.first_seen / std::chrono::milliseconds(1)),
      .example = example_in(alert)};
}

std::string encode_example_rows(std::span<const feature_row> rows) {
  std::string text = concat({example_head, "\n"});
  for (const feature_row& row : rows) {
    for (std::size_t index = 0; index < feature_count; ++index) {
      if (std::isfinite(row.values[index]))
        text += fmt::format("{}={} ", all_features[index].name, row.values[index]);
    }
    text += '\n';
  }
  return text;
}

std::vector<feature_row> decode_example_rows(std::string_view text) {
  if (!text.ends_with('\n') || tables::take_line(text) != example_head) return {};
  std::vector<feature_row> rows;
  while (!text.empty()) {
    if (rows.size() == max_example_rows ||
        !read_example_row(tables::take_line(text), rows.emplace_back()))
      return {};
  }
  return rows;
}

}  // namespace troupe::detection
