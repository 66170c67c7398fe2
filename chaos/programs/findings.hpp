#pragma once

#include <troupe/simulation.hpp>

#include "chaos/known_failures/known_failures.hpp"
#include "chaos/programs/program.hpp"

namespace troupe::chaos::programs {

struct program_finding {
  violation broken;        // The rules of every simulation are named "simulation".
  std::string known_name;  // of the first line in the list that covers it; empty if it is new
};

[[nodiscard]] std::vector<program_finding> findings_of(const program& played,
                                                       const simulation_report& report,
                                                       const known_failure_list& known);

/// Removes and simplifies one part after another, as long as the program still fails. It tries 100 programs at most.
[[nodiscard]] program shrink_program(program failing,
                                     const std::function<bool(const program&)>& still_fails);

}  // namespace troupe::chaos::programs
