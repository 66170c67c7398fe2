#include "runtime/apps/detection/cli/incident_report.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>
#include "actors/apps/detection/base/direction.hpp"
#include "runtime/apps/detection/input/incident_explainer.hpp"
#include "runtime/apps/detection/input/incident_json.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/cli/table.hpp"
#include "runtime/cli/text_width.hpp"

namespace troupe::detection {
namespace {

cli::ink severity_ink(severity level) {
  return level >= severity::high ? cli::ink::bad : cli::ink::doubtful;
}

std::string measured_number(float value) {
  return std::abs(value) >= 100 ? fmt::format("{:.0f}", value) : fmt::format("{:.3g}", value);
}

using line_adder = std::function<void(std::string_view label, const std::string& content)>;

void add_decision(const explanation::decision& explained, const line_adder& add) {
  constexpr std::size_t max_shown_features = 5;
  add(explained.model, join(explained.reasons, " "));
  double rest = explained.value - explained.expected;
  for (std::size_t i = 0; i < std::min(max_shown_features, explained.features.size()); ++i) {
    const explanation::contribution& part = explained.features[i];
    add("", fmt::format(
                "{:+.2f} {}", part.value,
                measurement_text({part.name, static_cast<float>(part.input.value_or(missing))})));
    rest -= part.value;
  }
  if (explained.features.size() > max_shown_features)
    add("", fmt::format("{:+.2f} all other features", rest));
  add("", fmt::format("{:+.2f} expected", explained.expected));
  add("",
      fmt::format("{:+.2f} {} in all, by {}", explained.value, explained.output, explained.method));
  std::vector<std::string> parts;
  parts.reserve(explained.confidence_parts.size());
  for (const explanation::contribution& part : explained.confidence_parts)
    parts.push_back(fmt::format("{} {:+.1f}", part.name, 100 * part.value));
  add("", fmt::format("Confidence {:.1f} %: {}", 100 * explained.confidence, join(parts, ", ")));
}

void add_explanation(const incident& alert, const line_adder& add) {
  const explanation::vote_explanation voted = explanation::explain_vote(alert);
  add("vote", join(voted.reasons, " "));
  for (const explanation::path_step& step : std::span(voted.path).first(alert.reasons.size()))
    add("", fmt::format("- {}: {}", step.name, step.passed));
  for (const evidence& reason : alert.reasons)
    if (reason.explain) add_decision(explanation::explain_suspicion(alert, reason), add);
}

std::string hosts_text(const incident& alert) {
  return fmt::format(": {}{} > {}{}", alert.source.text(),
                     alert.has_more_sources ? " and others" : "", alert.target.text(),
                     alert.has_more_targets ? " and others" : "");
}

std::string example_text(const example_flow& flow) {
  const flow_key& key = flow.key;
  const auto endpoint = [&](const address& host, std::uint16_t port) {
    if (is_icmp_flow(key)) return host.text();
    return host.is_v4() ? fmt::format("{}:{}", host.text(), port)
                        : fmt::format("[{}]:{}", host.text(), port);
  };
  return fmt::format("{} {} > {}{}{}", transport_name(key.transport),
                     endpoint(key.source, key.source_port), endpoint(key.target, key.target_port),
                     flow.protocol.empty() ? "" : " ", flow.protocol);
}

}  // namespace

std::string long_span(traffic_time span) {
  const float hours = in_seconds(span) / 3600;
  return hours < 1 ? cli::time_span(span) : fmt::format("{:.1f} h", hours);
}

std::string measurement_text(const measurement& each) {
  std::string text = fmt::format("{} {}", each.name,
                                 std::isnan(each.value) ? "unknown" : measured_number(each.value));
  if (!std::isnan(each.threshold)) text += ", limit " + measured_number(each.threshold);
  if (!std::isnan(each.usual)) text += ", usually " + measured_number(each.usual);
  return text;
}

std::string time_line_text(std::span<const incident> alerts, const pipeline_counts& counts,
                           const cli::style& style) {
  if (alerts.empty()) return {};
  traffic_time begin =
      counts.first_seen.count() > 0 ? counts.first_seen : alerts.front().first_seen;
  traffic_time end = counts.last_seen;
  for (const incident& alert : alerts) {
    begin = std::min(begin, alert.first_seen);
    end = std::max(end, alert.last_seen);
  }
  constexpr std::size_t label_columns = 30;
  const std::size_t columns = std::clamp<std::size_t>(style.width, 60, 120) - label_columns - 1;
  const auto column_of = [&](traffic_time time) {
    const float fraction = in_seconds(time - begin) / std::max(in_seconds(end - begin), 1e-9F);
    return std::min(static_cast<std::size_t>(fraction * static_cast<float>(columns)), columns - 1);
  };
  const auto repeated = [](std::string_view mark, std::size_t count) {
    std::string marks;
    while (count-- > 0) marks += mark;
    return marks;
  };
  std::string text = fmt::format("\n{:{}}{}{:>{}}\n", "  UTC", label_columns, utc_text(begin),
                                 "+" + long_span(end - begin), columns - 19);
  const std::string_view dot = cli::symbol(style, "·", ".");
  for (const incident& alert : alerts) {
    const std::size_t first = column_of(alert.first_seen);
    const std::size_t last = std::max(first, column_of(alert.last_seen));
    const address& host = is_about_target(alert.kind) ? alert.target : alert.source;
    text += fmt::format("  {:12}{} {}{}{}\n", name_of(alert.kind), cli::fitted(host.text(), 15),
                        repeated(dot, first),
                        paint(style, severity_ink(alert.level),
                              repeated(cli::symbol(style, "█", "#"), last - first + 1)),
                        repeated(dot, columns - last - 1));
  }
  return text;
}

std::string incident_text(const incident& alert, const cli::style& style, bool explains) {
  const bool has_hosts = alert.source != address{};  // Logs and buses have none.
  std::string text =
      "\n" + paint(style, severity_ink(alert.level),
                   fmt::format("{} ({})", name_of(alert.kind), name_of(alert.level)));
  if (has_hosts) text += hosts_text(alert);
  text += '\n';
  const auto add = [&](std::string_view label, const std::string& content) {
    for (const std::string& line : cli::wrapped(clean_text(content), style.width - 14))
      text += fmt::format(
          "  {}{}\n", paint(style, cli::ink::dim, cli::fitted(std::exchange(label, ""), 12)), line);
  };
  add("when", fmt::format("{} UTC, for {}, {}", utc_text(alert.first_seen),
                          long_span(alert.last_seen - alert.first_seen),
                          cli::counted(alert.flows, "record")));
  for (const evidence& reason : alert.reasons) {
    add(name_of(reason.engine), fmt::format("{}: {}", reason.detector, reason.summary));
    for (const measurement& each : reason.measurements) add("", "- " + measurement_text(each));
  }
  const auto has_usual = [](const evidence& reason) {
    return reason.engine == engine_kind::baseline ||
           std::ranges::any_of(reason.measurements,
                               [](const measurement& each) { return !std::isnan(each.usual); });
  };
  if (std::ranges::none_of(alert.reasons, has_usual))
    add("usual", "not known from this traffic, so fixed limits apply");
  std::string_view label = "examples";
  for (const example_flow& flow : alert.examples)
    if (has_hosts) add(std::exchange(label, ""), example_text(flow));
  if (explains) add_explanation(alert, add);
  add("to silence", fmt::format("detection: {{silences: [\"{}\"]}}", alert.silence));
  return text;
}

std::string engines_text(const pipeline_counts& counts, const cli::style& style) {
  if (counts.engines.empty()) return {};
  cli::table engines({{"engine"}, {"suspicions", true}, {"abstentions", true}});
  for (const auto& [name, tally] : counts.engines) {
    engines.add({{name}, {std::to_string(tally.suspicions)}, {std::to_string(tally.abstentions)}});
    if (!tally.last_error.empty()) engines.note(clean_text(tally.last_error), 0);
  }
  return "\n" + engines.text(style, 2);
}

}  // namespace troupe::detection
