#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>
#include <vector>

#include "chaos/cluster/fault_rounds.hpp"

namespace troupe::chaos {

struct cluster_request {
  std::uint64_t seeds = 100;
  std::uint64_t first = 1;
  int rounds = 5;
  std::vector<std::string> scenarios{cluster_scenarios.begin(), cluster_scenarios.end()};
  bool shows_log = false;
  bool shows_progress = false;
  std::vector<std::size_t> scale;  // If it has sizes, these are measured instead.
};

/// Runs `troupe-chaos cluster`. Returns 0, or 1 if a rule was violated.
[[nodiscard]] int cluster_command(const cluster_request& request, std::ostream& out,
                                  std::ostream& err);

}  // namespace troupe::chaos
