#pragma once

#include <troupe/error.hpp>
#include <troupe/node.hpp>

#include <optional>
#include <string>
#include <vector>

namespace troupe::detail {

/// What the health of the discovery module depends on, besides its actors.
struct discovery_condition {
  bool deadlines_met = true;
  bool overloaded = false;
  bool all_stages_reject = false;
  std::optional<error> warming_problem = {};  // `nullopt` if nothing warms the cache
  std::string model_note = {};                // why there is no classifier; empty if there is one
};

[[nodiscard]] std::vector<component_health> evaluate_discovery(
    const discovery_condition& condition);

}  // namespace troupe::detail
