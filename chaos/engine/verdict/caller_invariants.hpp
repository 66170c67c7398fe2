#pragma once

#include "chaos/engine/verdict/verdict.hpp"

namespace troupe::chaos {

/// What one invariant on callers says about a run. It holds if all members are empty.
struct caller_verdict {
  std::vector<std::string> violations = {};
  std::string missing_data = {};  // why it cannot be decided
  std::optional<history_report> violating_history = {};
};

/// Checks one of `caller_invariant_names`, which docs/guides/general-rules.md describes. Throws
/// std::out_of_range for another name.
[[nodiscard]] caller_verdict check_caller_invariant(std::string_view name, const scenario& played,
                                                    const run_history& history,
                                                    const run_phases& phases);

}  // namespace troupe::chaos
