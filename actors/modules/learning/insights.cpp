#include "actors/modules/learning/insights.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <bitset>
#include <cmath>
#include <tuple>

namespace troupe::learning {
namespace {

constexpr std::size_t max_insight_rules = 10;
constexpr std::int64_t min_recurrences = 3;

using delay_histogram = std::map<int, std::int64_t>;

struct rule_history {
  std::string category;
  tally counts;
  std::bitset<insight_weeks> weeks;
  std::int64_t limited_repeats = 0;
  std::int64_t open_below_critical = 0;

  void add(const tally_key& key, const tally& sum, std::size_t week, std::int64_t max_repeats) {
    category = key.category;
    counts.add(sum);
    if (sum.findings + sum.repeats > 0) weeks.set(week);
    limited_repeats += std::min(sum.repeats, max_repeats);
    if (key.level != severity::critical) open_below_critical += sum.open;
  }
};

precision precision_of_counts(const tally& counts) {
  return {static_cast<double>(counts.right), static_cast<double>(counts.rejected())};
}

std::optional<double> delay_percentile(const delay_histogram& delays, std::int64_t percent) {
  std::int64_t missing = 0;
  for (const auto& [bin, count] : delays) missing += count * percent;
  for (const auto& [bin, count] : delays) {
    missing -= count * 100;
    if (missing <= 0) return delay_of_bin(bin);
  }
  return std::nullopt;
}

void complete_period(period_figures& period, std::int64_t week, const delay_histogram& delays) {
  const precision counts = precision_of_counts(period.counts);
  period.start = start_of_week(week);
  if (counts.weight() > 0) period.acceptance = counts.accepted / counts.weight();
  period.median_seconds_to_judge = delay_percentile(delays, 50);
  period.p90_seconds_to_judge = delay_percentile(delays, 90);
}

// A trend is a difference that the intervals of both sides cannot explain.
const char* trend_between(double low, double high, const precision& later) {
  if (later.low() > high) return "rising";
  return later.high() < low ? "falling" : "steady";
}

void add_trends(insights& figures, unix_seconds now) {
  std::array<tally, 2> halves;
  for (std::size_t week = 0; week < insight_weeks; ++week)
    halves.at(2 * week / insight_weeks).add(figures.weeks[week].counts);
  const precision earlier = precision_of_counts(halves[0]);
  const precision later = precision_of_counts(halves[1]);
  figures.acceptance_trend = earlier.weight() == 0 || later.weight() == 0
                                 ? "unknown"
                                 : trend_between(earlier.low(), earlier.high(), later);
  const unix_seconds middle = figures.weeks[insight_weeks / 2].start;
  // The present week is not over, so the later half has less than half of the time.
  const double expected =
      static_cast<double>(now - middle) / static_cast<double>(now - figures.total.start);
  const precision arrivals{static_cast<double>(halves[1].findings),
                           static_cast<double>(halves[0].findings)};
  figures.findings_trend = halves[0].findings == 0
                               ? "unknown"
                               : trend_between(expected - 0.025, expected + 0.025, arrivals);
}

// A finding that several people accept is mended once.
double cost_in_minutes(const tally& counts, const time_assumptions& assumed) {
  const auto judgements = static_cast<double>(counts.judgements());
  if (judgements == 0) return 0;
  const double judged =
      std::clamp(static_cast<double>(counts.findings - counts.open), 1.0, judgements);
  return judgements * assumed.minutes_per_finding +
         judged * static_cast<double>(counts.right) / judgements * assumed.minutes_per_fix;
}

struct origin_reading {
  std::string_view origin;
  const char* if_accepted;
  const char* if_rejected;
};

constexpr std::array<origin_reading, 5> origin_readings{{
    {"detection", "troupe help detection: Statistics", "troupe help detection: Silence an alert"},
    {"assessment", "troupe help assessment: Checks", "troupe help assessment: How well it works"},
    {"anomalies", "troupe help tracing", "troupe help anomalies: The detector"},
    {"discovery", "troupe help formats", "troupe help explanations"},
    {"suricata", "the references in the text of the signature",
     "Suricata's user guide: Global-Thresholds"},
}};

const char* advice_for(const tally& counts) {
  if (counts.judgements() == 0) return "Judge a few, so that the ranking can learn.";
  if (2 * counts.right >= counts.judgements()) return "Often right: remove the common cause.";
  if (counts.duplicate > counts.rejected())
    return "Often duplicates: find the rule that it overlaps.";
  if (counts.not_worth_it > counts.wrong) return "Often not worth it: lower its severity.";
  return "Often wrong: narrow the rule, or silence what sets it off.";
}

void describe_rules(std::vector<rule_figures>& rules, const example_lookup& example_of) {
  rules.resize(std::min(rules.size(), max_insight_rules));
  for (rule_figures& each : rules) {
    const finding example = example_of(each.rule);
    const bool is_accepted = 2 * each.counts.right >= each.counts.judgements();
    each.summary = example.summary;
    each.advice = advice_for(each.counts);
    if (!example.help.empty()) each.reading.push_back(example.help);
    const auto* known = std::ranges::find(origin_readings, example.origin, &origin_reading::origin);
    if (known != origin_readings.end())
      each.reading.emplace_back(is_accepted ? known->if_accepted : known->if_rejected);
    if (each.reading.empty())
      each.reading.push_back(fmt::format("the manual of {} on {}",
                                         example.origin.empty() ? "its tool" : example.origin,
                                         each.rule));
  }
}

void add_rule_figures(insights& figures, const std::string& rule, const rule_history& history) {
  const rule_figures entry{.rule = rule,
                           .category = history.category,
                           .counts = history.counts,
                           .weeks = static_cast<int>(history.weeks.count()),
                           .cost_minutes = cost_in_minutes(history.counts, figures.assumptions)};
  if (entry.cost_minutes > 0) figures.paths.push_back(entry);
  if (entry.weeks >= min_recurrences || entry.counts.repeats >= min_recurrences)
    figures.recurring.push_back(entry);
}

}  // namespace

insights compute_insights(const tallies& sums, const knowledge& learned,
                          const time_assumptions& assumptions, const example_lookup& example_of,
                          unix_seconds now) {
  const std::int64_t first_week = week_of(now) - insight_weeks + 1;
  insights figures{.weeks = std::vector<period_figures>(insight_weeks), .assumptions = assumptions};
  std::map<std::string, rule_history> rules;
  delay_histogram all_delays;
  for (std::size_t index = 0; index < insight_weeks; ++index) {
    const std::int64_t week = first_week + static_cast<std::int64_t>(index);
    const auto visit = [&](tally_scope scope, const auto& visitor) {
      std::for_each(sums.lower_bound({scope, week}), sums.lower_bound({scope, week + 1}),
                    [&](const auto& entry) { visitor(entry.first, entry.second); });
    };
    visit(tally_scope::week, [&](const tally_key& key, const tally& sum) {
      figures.weeks[index].counts.add(sum);
      figures.total.counts.add(sum);
      rules[key.rule].add(key, sum, index, assumptions.max_repeats);
    });
    delay_histogram delays;
    visit(tally_scope::delay, [&](const tally_key& key, const tally& sum) {
      delays[bin_of(key)] += sum.findings;
      all_delays[bin_of(key)] += sum.findings;
    });
    complete_period(figures.weeks[index], week, delays);
  }
  complete_period(figures.total, first_week, all_delays);
  add_trends(figures, now);

  for (const auto& [rule, history] : rules) {
    add_rule_figures(figures, rule, history);
    figures.merged_repeats += history.limited_repeats;
    if (learned.of_rule(rule).high() < 0.5) figures.spared_findings += history.open_below_critical;
  }
  figures.minutes_saved =
      static_cast<double>(figures.merged_repeats) * assumptions.minutes_per_repeat +
      static_cast<double>(figures.spared_findings) * assumptions.minutes_per_finding;
  std::ranges::stable_sort(figures.paths, std::greater(), &rule_figures::cost_minutes);
  std::ranges::stable_sort(figures.recurring, std::greater(), [](const rule_figures& each) {
    return std::pair(each.weeks, each.counts.findings + each.counts.repeats);
  });
  describe_rules(figures.paths, example_of);
  describe_rules(figures.recurring, example_of);
  return figures;
}

}  // namespace troupe::learning
