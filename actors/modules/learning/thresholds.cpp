#include "actors/modules/learning/thresholds.hpp"

#include <fmt/core.h>

#include <algorithm>

namespace troupe::learning {

std::vector<threshold_step> next_threshold_steps(const knowledge& learned,
                                                 const threshold_table& present, unix_seconds now) {
  threshold_table all = present;
  for (const auto& [rule, counts] : learned.by_rule()) all.try_emplace(rule);
  std::vector<threshold_step> steps;
  for (const auto& [rule, current] : all) {
    const precision counts = learned.of_rule(rule);
    // The goal is the margin by which the rule is surely worse than a coin.
    const int goal = std::max(0, static_cast<int>(50 - 100 * counts.high()));
    const int next = std::clamp(goal, current.percent - max_threshold_step_percent,
                                current.percent + max_threshold_step_percent);
    if (next == current.percent || week_of(current.changed) >= week_of(now)) continue;
    steps.push_back(
        {.rule = rule,
         .from_percent = current.percent,
         .to_percent = next,
         .reason = fmt::format("a precision of {:.0f} to {:.0f} % in {:.1f} judged "
                               "findings calls for a threshold of {} %",
                               100 * counts.low(), 100 * counts.high(), counts.weight(), goal)});
  }
  return steps;
}

}  // namespace troupe::learning
