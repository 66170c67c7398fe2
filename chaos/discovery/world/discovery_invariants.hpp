#pragma once

#include "chaos/engine/verdict/invariants.hpp"

namespace troupe::chaos {

// Keys of `run_history::breaches`, which a simulation counts.
inline constexpr const char* no_work_past_deadline = "no_work_past_deadline";
inline constexpr const char* open_breaker_is_left_alone = "open_breaker_is_left_alone";
inline constexpr const char* age_is_true = "age_is_true";

/// Checks these, the rules of supervision in the tree of discovery, and not_too_old, poison_stops,
/// invalidated_for_good, as_predicted and bounded_queues. docs/reference/chaos.md describes them.
void check_discovery(const run_history& history, const run_measurements& measurements,
                     violation_list& violations);

}  // namespace troupe::chaos
