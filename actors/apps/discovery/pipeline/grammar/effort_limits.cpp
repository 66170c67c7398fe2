#include "actors/apps/discovery/pipeline/grammar/effort_limits.hpp"

#include <array>

namespace troupe::grammar {

effort_limits limits_of(quality_mode effort) {
  // In the order of the members. Those of FAST were chosen on the labelled collections.
  constexpr std::array<effort_limits, 3> by_effort{{
      {128, 1U << 15U, 12, 24, 16, 32, 2, 12, 12, 288},
      {1024, 1U << 18U, 48, 128, 48, 96, 3, 1024, 128, 1280},
      {4096, 1U << 22U, 48, 128, 48, 256, 3, 4096, 512, 8192},
  }};
  return by_effort.at(static_cast<std::size_t>(effort));
}

}  // namespace troupe::grammar
