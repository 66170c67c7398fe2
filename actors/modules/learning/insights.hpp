#pragma once

#include <functional>

#include "actors/modules/learning/knowledge.hpp"

namespace troupe::learning {

inline constexpr int insight_weeks = 12;

/// Nobody's time is measured: cost and time saved are counts multiplied by these.
struct time_assumptions {
  double minutes_per_finding = 5;   // to look into a finding
  double minutes_per_repeat = 0.5;  // to recognize a repeat
  double minutes_per_fix = 30;      // to act on a finding that is right
  std::int64_t max_repeats = 50;    // of one kind in a week; nobody would have read more
};

struct period_figures {
  unix_seconds start = 0;
  tally counts = {};
  std::optional<double> acceptance = {};  // `nullopt` without judgements
  std::optional<double> median_seconds_to_judge = {};
  std::optional<double> p90_seconds_to_judge = {};
};

struct rule_figures {
  std::string rule = {};
  std::string category = {};
  std::string summary = {};  // of one of its findings
  tally counts = {};
  int weeks = 0;  // in which it had new findings or repeats
  double cost_minutes = 0;
  std::string advice = {};
  std::vector<std::string> reading = {};
};

struct insights {
  period_figures total = {};               // of all twelve weeks
  std::vector<period_figures> weeks = {};  // always twelve, the present one last
  // The last six weeks against the six before: "rising", "falling", "steady" or "unknown".
  std::string acceptance_trend = {};
  std::string findings_trend = {};
  time_assumptions assumptions = {};
  std::int64_t merged_repeats = 0;   // within `max_repeats`
  std::int64_t spared_findings = 0;  // not judged, and of rules that the team rejects
  double minutes_saved = 0;
  std::vector<rule_figures> recurring = {};  // at most 10
  std::vector<rule_figures> paths = {};      // at most 10, the most costly first
};

/// Returns a finding of the rule, for its `origin`, `summary` and `help`. It is called at most 20 times.
using example_lookup = std::function<finding(const std::string& rule)>;

/// Reads the scopes `week` and `delay` with periods above `week_of(now) - insight_weeks`. `learned`
/// needs only the scope `kind`.
[[nodiscard]] insights compute_insights(const tallies& sums, const knowledge& learned,
                                        const time_assumptions& assumptions,
                                        const example_lookup& example_of, unix_seconds now);

}  // namespace troupe::learning
