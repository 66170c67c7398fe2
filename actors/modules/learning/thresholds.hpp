#pragma once

#include "actors/modules/learning/knowledge.hpp"

namespace troupe::learning {

inline constexpr int max_threshold_step_percent = 5;

/// A finding whose calibrated confidence is below the threshold of its rule is held back: it stands
/// behind the others. A rule without an entry has the threshold 0, and none exceeds 50 %.
struct threshold {
  int percent = 0;
  unix_seconds changed = 0;
};
using threshold_table = std::map<std::string, threshold, std::less<>>;

struct threshold_step {
  std::string rule = {};
  int from_percent = 0;
  int to_percent = 0;
  std::string reason = {};  // for the audit log; it names no person and no address
};

/// Returns the steps towards the thresholds that the feedback calls for. A rule that has changed in
/// this week gets none, so a second run does no harm.
[[nodiscard]] std::vector<threshold_step> next_threshold_steps(const knowledge& learned,
                                                               const threshold_table& present,
                                                               unix_seconds now);

}  // namespace troupe::learning
