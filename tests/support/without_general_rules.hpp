#pragma once

#include <troupe/simulation.hpp>

namespace troupe {

/// For a test that breaks the general rules on purpose: it overloads a service, fails calls without a fault, drops
/// items, or looks at the work that a run has left.
[[nodiscard]] inline simulation_options without_general_rules(simulation_options options = {}) {
  options.checks_general_rules = false;
  return options;
}

}  // namespace troupe
