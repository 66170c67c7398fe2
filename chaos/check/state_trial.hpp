#pragma once

#include "chaos/check/fault_outcome.hpp"
#include "chaos/check/service_profile.hpp"
#include "chaos/check/started_program.hpp"

namespace troupe::chaos {

/// Writes samples to new keys, kills all nodes, and compares the responses to `checked_program::read` before and
/// afterwards. It is inconclusive if these cannot show a loss. Of the scenario, only the name, the nodes and their
/// settings count. Throws as `started_program` does.
[[nodiscard]] fault_outcome compare_state_across_kill(const checked_program& program,
                                                      const service_profile& profile,
                                                      const scenario& played);

}  // namespace troupe::chaos
