#pragma once

#include <functional>
#include <string>

#include <troupe/options.hpp>
#include "chaos/engine/history/run_history.hpp"

namespace troupe::chaos {

/// Checks the lifecycle events of a run against the rules of supervision: restart intensity, start
/// order and incarnation numbers. It does not use the code of the supervisors. `report_violation`
/// gets the name of the invariant and a description.
void check_supervision(const run_history& history, const options& settings,
                       const std::function<void(const std::string& invariant,
                                                const std::string& text)>& report_violation);

}  // namespace troupe::chaos
