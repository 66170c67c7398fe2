#pragma once

#include "chaos/check/calibration.hpp"
#include "chaos/check/fault_outcome.hpp"
#include "chaos/check/standard_faults.hpp"

namespace troupe::chaos {

/// Plays a scenario on new nodes of the program, so that no fault spoils the next. Throws as `started_program` does.
[[nodiscard]] fault_outcome play_on_program(const checked_program& program,
                                            const service_profile& profile, scenario played,
                                            const caller_behavior& callers);

/// Returns why the verdict of this run says nothing about its faults, or an empty text.
[[nodiscard]] std::string doubt_about(const scenario& played, const run_history& history,
                                      const run_phases& phases);

}  // namespace troupe::chaos
