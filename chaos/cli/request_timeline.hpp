#pragma once

#include <string>

#include "chaos/engine/runner/run.hpp"

namespace troupe::chaos {

/// The timeline of one traced request as text: its steps, and the faults and other events that
/// happened in the meantime.
[[nodiscard]] std::string request_timeline(std::uint64_t request, const run_history& history);

}  // namespace troupe::chaos
