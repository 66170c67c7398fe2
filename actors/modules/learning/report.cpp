#include "actors/modules/learning/report.hpp"

#include <fmt/core.h>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <chrono>
#include <cmath>

namespace troupe::learning {
namespace {

constexpr std::size_t max_report_rows = 10;
constexpr int report_bar_width = 20;

std::string counted_noun(std::int64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string rough_duration(std::optional<double> seconds) {
  if (!seconds) return "-";
  if (*seconds < 120) return fmt::format("{:.0f} s", *seconds);
  if (*seconds < 7200) return fmt::format("{:.0f} min", *seconds / 60);
  return fmt::format("{:.1f} h", *seconds / 3600);
}

std::string rough_percent(std::optional<double> fraction) {
  return fraction ? fmt::format("{:.0f} %", 100 * *fraction) : "-";
}

std::string report_date(unix_seconds time) {
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(day_of(time)))};
  return fmt::format("{}-{:02}-{:02}", int{date.year()}, unsigned{date.month()},
                     unsigned{date.day()});
}

std::string weeks_table(const std::vector<period_figures>& weeks) {
  std::int64_t max_findings = 1;
  for (const period_figures& week : weeks)
    max_findings = std::max(max_findings, week.counts.findings);
  std::string text = "\n  week of     judgements  accepted  time to judge  new findings\n";
  for (const period_figures& week : weeks) {
    const std::int64_t count = week.counts.findings;
    text += fmt::format("  {}  {:10}  {:>8}  {:>13}  {:12}{}{:█<{}}\n", report_date(week.start),
                        week.counts.judgements(), rough_percent(week.acceptance),
                        rough_duration(week.median_seconds_to_judge), count, count > 0 ? " " : "",
                        "", (count * report_bar_width + max_findings - 1) / max_findings);
  }
  return text;
}

std::string rule_lists(const insights& figures) {
  std::string text;
  if (!figures.recurring.empty()) text += "\nRecurring problems\n";
  for (const rule_figures& each : figures.recurring) {
    text += fmt::format(
        "  {}: {} and {} in {}\n", each.rule, counted_noun(each.counts.findings, "new finding"),
        counted_noun(each.counts.repeats, "repeat"), counted_noun(each.weeks, "week"));
    if (!each.summary.empty()) text += fmt::format("      such as: {:.100}\n", each.summary);
  }
  if (!figures.paths.empty())
    text +=
        fmt::format("\nLearning paths, at {} min for a judgement and {} min for a fix\n",
                    figures.assumptions.minutes_per_finding, figures.assumptions.minutes_per_fix);
  int number = 0;
  for (const rule_figures& each : figures.paths) {
    text += fmt::format("  {:2}. {} cost {}. {}\n", ++number, each.rule,
                        rough_duration(60 * each.cost_minutes), each.advice);
    if (!each.summary.empty()) text += fmt::format("      such as: {:.100}\n", each.summary);
    for (const std::string& title : each.reading) text += fmt::format("      read: {}\n", title);
  }
  return text;
}

std::string precision_rows(const precision_table& table, std::string_view heading) {
  if (table.empty()) return {};
  std::vector<std::pair<std::string_view, precision>> rows(table.begin(), table.end());
  std::ranges::stable_sort(rows, std::greater(),
                           [](const auto& row) { return row.second.weight(); });
  rows.resize(std::min(rows.size(), max_report_rows));
  std::string text = fmt::format("\n  precision  95 % interval    judged  {}\n", heading);
  for (const auto& [name, counts] : rows)
    text +=
        fmt::format("  {:>9}  {:4.0f} to {:>5}  {:8.1f}  {}\n", rough_percent(counts.estimate()),
                    100 * counts.low(), rough_percent(counts.high()), counts.weight(), name);
  if (table.size() > rows.size())
    text += fmt::format("  and {} more\n", table.size() - rows.size());
  return text;
}

}  // namespace

std::string insights_text(const insights& figures) {
  const period_figures& total = figures.total;
  const tally& counts = total.counts;
  const auto trend = [](const std::string& word) {
    return word == "unknown" ? std::string() : concat({"; ", word});
  };
  std::string text = fmt::format(
      "Twelve weeks since {}\n  findings       {} new, {} not judged{}\n", report_date(total.start),
      counts.findings, counts.open, trend(figures.findings_trend));
  text += counts.judgements() == 0
              ? "  acceptance     no judgements; give one with `troupe feedback ID right|wrong`\n"
              : fmt::format(
                    "  acceptance     {} ({} right, {} wrong, {} not worth it, {} duplicate){}\n",
                    rough_percent(total.acceptance), counts.right, counts.wrong,
                    counts.not_worth_it, counts.duplicate, trend(figures.acceptance_trend));
  if (total.median_seconds_to_judge)
    text += fmt::format("  time to judge  half within {}, nine in ten within {}\n",
                        rough_duration(total.median_seconds_to_judge),
                        rough_duration(total.p90_seconds_to_judge));
  text += fmt::format(
      "  time saved     {}, assuming {} x {} min and {} of rejected rules x {} min\n",
      rough_duration(60 * figures.minutes_saved),
      counted_noun(figures.merged_repeats, "merged repeat"), figures.assumptions.minutes_per_repeat,
      counted_noun(figures.spared_findings, "unread finding"),
      figures.assumptions.minutes_per_finding);
  return concat({text, weeks_table(figures.weeks), rule_lists(figures)});
}

std::string precision_text(const knowledge& learned) {
  if (learned.by_rule().empty()) return {};
  return fmt::format("\nEstimated precision; a judgement counts half after {} days{}{}{}",
                     half_life_days, precision_rows(learned.by_rule(), "rule"),
                     precision_rows(learned.by_category(), "category"),
                     precision_rows(learned.by_severity(), "severity"));
}

std::string patterns_text(std::span<const pattern> patterns) {
  std::string text = patterns.empty() ? "" : "\nPatterns\n";
  for (const pattern& each : patterns) {
    text += fmt::format(
        "  {}: {}\n      {} {} ({} with repeats): {} accepted, {} rejected; such as {}\n",
        each.is_accepted ? "accepted" : "rejected", each.conditions,
        each.is_accepted ? "covers" : "would have hidden", counted_noun(each.findings, "finding"),
        each.occurrences, each.accepted, each.rejected, join(each.examples, ", "));
    if (!each.offer.empty()) text += fmt::format("      offer: {}\n", each.offer);
    text += fmt::format("      {}\n", each.advice);
  }
  return text;
}

}  // namespace troupe::learning
