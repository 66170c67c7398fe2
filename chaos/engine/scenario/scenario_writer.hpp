#pragma once

#include <string>

#include "chaos/engine/scenario/scenario.hpp"

namespace troupe::chaos {

/// The scenario as YAML. The swarm uses it to save failures.
[[nodiscard]] std::string to_yaml(const scenario& scenario);

}  // namespace troupe::chaos
