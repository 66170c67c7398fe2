#pragma once

#include "chaos/check/service_profile.hpp"

namespace troupe::chaos {

/// What the callers of a fault do that no scenario file can say.
struct caller_behavior {
  bool times_out = false;  // They name no deadline, and close the connection when it has passed.
  std::size_t burst_calls = 0;  // that come at once when the disturbed phase begins

  friend bool operator==(const caller_behavior&, const caller_behavior&) = default;
};

/// One fault of `troupe-chaos check`, fitted to a service.
struct standard_fault {
  std::string about = {};
  std::string scenario_text = {};
  std::string obstacle = {};  // why it cannot be played with this service; empty if it can
  // Settings as KEY=VALUE that may help together. They are advice only once a run with them has passed.
  std::vector<std::string> remedy = {};
  std::string advice = {};  // for the case that no setting helps
  caller_behavior callers = {};
  bool compares_state = false;  // in place of a load, see `compare_state_across_kill`
  bool is_advisory = false;     // It only warns, unless the check is strict.
};

/// Those for one node, those for a cluster, and then the advisory ones.
[[nodiscard]] std::vector<std::string> standard_fault_names(bool has_cluster);
/// Throws std::out_of_range for another name.
[[nodiscard]] standard_fault plan_standard_fault(const std::string& name,
                                                 const service_profile& profile);

}  // namespace troupe::chaos
