#pragma once

#include "chaos/check/service_profile.hpp"

namespace troupe::chaos {

/// One fault of `troupe-chaos check`, fitted to a service.
struct standard_fault {
  std::string about = {};
  std::string scenario_text = {};
  std::string obstacle = {};  // why it cannot be played with this service; empty if it can
  // Settings as KEY=VALUE that may help together. They are advice only once a run with them has passed.
  std::vector<std::string> remedy = {};
  std::string advice = {};  // for the case that no setting helps
};

/// Those for one node, and then those for a cluster.
[[nodiscard]] std::vector<std::string> standard_fault_names(bool has_cluster);
/// Throws std::out_of_range for another name.
[[nodiscard]] standard_fault plan_standard_fault(const std::string& name,
                                                 const service_profile& profile);

}  // namespace troupe::chaos
