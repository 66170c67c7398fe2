#include "runtime/apps/detection/cli/story_report.hpp"

#include <fmt/core.h>

#include <troupe/support/clean_text.hpp>
#include "runtime/apps/detection/cli/incident_report.hpp"
#include "runtime/apps/detection/input/incident_json.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/cli/table.hpp"

namespace troupe::detection {
namespace {

// The other kinds say what a host has done. This one is a verdict, which only an alert gives.
std::string_view kind_text(const sign& each) {
  return each.reason.kind == threat::malware && !each.is_in_incident() ? "traffic"
                                                                       : name_of(each.reason.kind);
}

std::string target_text(const sign& each) {
  std::string target = each.flow.key.target.text();
  if (each.target_name.empty()) return target;
  return fmt::format("{} ({})", target, clean_text(each.target_name));
}

std::string sign_heading(const sign& each, const address& host) {
  const flow_key& key = each.flow.key;
  const bool is_source = key.source == host;
  const bool has_more = each.has_more_peers && each.host() == host;
  std::string text =
      fmt::format("{} {} {}{}", kind_text(each), is_source ? "to" : "from",
                  is_source ? target_text(each) : key.source.text(), has_more ? " and others" : "");
  if (each.last_seen - each.first_seen >= std::chrono::seconds(1))
    text += ", for " + long_span(each.last_seen - each.first_seen);
  if (!each.incident_id.empty()) text += each.is_alert() ? ", alert" : ", in an alert";
  return text;
}

std::string sign_details(const sign& each) {
  const evidence& reason = each.reason;
  std::string text = fmt::format("{} {}", name_of(reason.engine), reason.detector);
  if (!reason.facts.empty()) {
    for (const measurement& shown : reason.measurements)
      if (shown.name != reason.detector && !(shown.threshold > 0))
        text.append(", ").append(shown.name);
  } else if (!reason.measurements.empty()) {
    text += ": " + measurement_text(reason.measurements.front());
  }
  if (each.points > 0) text += fmt::format("; adds {:.2f}", each.points);
  return text;
}

std::string story_text(const story& host_story, const cli::style& style, bool has_details) {
  std::string text =
      fmt::format("\n{}  {}\n", paint(style, cli::ink::strong, host_story.host.text()),
                  paint(style, host_story.has_alert ? cli::ink::bad : cli::ink::doubtful,
                        fmt::format("score {:.2f}, {}", host_story.score,
                                    host_story.has_alert ? "alert" : "no alert")));
  const auto add = [&](cli::ink meaning, const std::string& content) {
    for (const std::string& line : cli::wrapped(clean_text(content), style.width - 6))
      text += fmt::format("      {}\n", paint(style, meaning, line));
  };
  for (const sign& each : host_story.signs) {
    std::string time = utc_text(each.first_seen);
    for (const std::string& line :
         cli::wrapped(sign_heading(each, host_story.host), style.width - 23))
      text += fmt::format("  {:19}  {}\n", std::exchange(time, ""), line);
    add(cli::ink::plain, each.reason.summary);
    if (has_details) add(cli::ink::dim, sign_details(each));
  }
  return text;
}

std::string pairs_text(const std::vector<story>& pairs, const cli::style& style) {
  if (pairs.empty()) return {};
  cli::table rows({{"score", true}, {"alert"}, {"pair"}, {"reasons", false, true}});
  for (const story& pair : pairs) {
    const flow_key& key = pair.signs.front().flow.key;
    rows.add({{fmt::format("{:.2f}", pair.score)},
              {pair.has_alert ? "yes" : "no"},
              {fmt::format("{} > {}", key.source.text(), key.target.text())},
              {clean_text(summary_of(pair))}});
  }
  return "\n" + rows.text(style, 0);
}

}  // namespace

std::string hunt_text(const hunt_result& found, const hunt_query& query, std::uint64_t records,
                      const cli::style& style) {
  const std::string input = cli::counted(records, "flow record");
  if (query.host && found.hosts.empty())
    return fmt::format("No sign of {} in {}\n", query.host->text(), input);
  std::string text = fmt::format("{} with signs{} in {}", cli::counted(found.host_count, "host"),
                                 query.is_below_alert ? " and no alert" : "", input);
  if (query.host) text = fmt::format("The story of {} in {}", query.host->text(), input);
  if (found.host_count > found.hosts.size())
    text += fmt::format("\nThe first {} follow; --top N shows more", found.hosts.size());
  text += found.hosts.empty() ? "\n" : "; times are UTC\n";
  for (const story& host_story : found.hosts) text += story_text(host_story, style, true);
  return text + pairs_text(found.pairs, style);
}

std::string alerted_stories_text(const story_book& stories, const cli::style& style) {
  const hunt_result found = stories.hunt({.limit = 10});
  const std::size_t below = stories.hunt({.limit = 0, .is_below_alert = true}).host_count;
  std::string text;
  std::size_t untold = found.host_count - below;
  for (const story& host_story : found.hosts) {
    if (!host_story.has_alert) continue;
    text += story_text(host_story, style, false);
    --untold;
  }
  if (!text.empty())
    text = fmt::format("\n{}\n{}", paint(style, cli::ink::heading, "The story of each host"), text);
  if (untold > 0)
    text += fmt::format("\n`troupe hunt` tells of {} with an alert.\n",
                        cli::counted(untold, "further host"));
  if (below > 0)
    text += fmt::format("\n`troupe hunt --below-alert` ranks {} with signs and no alert.\n",
                        cli::counted(below, "host"));
  return text;
}

}  // namespace troupe::detection
