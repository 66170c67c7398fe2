#pragma once

#include <troupe/simulation.hpp>

#include "chaos/programs/program.hpp"

namespace troupe::chaos::programs {

/// Simulates the program under the general rules. The same program gives the same run.
[[nodiscard]] simulation_report play_program(const program& played);

}  // namespace troupe::chaos::programs
