#pragma once

#include <set>

#include "chaos/engine/verdict/verdict.hpp"

namespace troupe::chaos {

/// What `check` reports of one fault.
struct fault_outcome {
  std::string name;
  std::string about = {};
  run_report report = {};                   // without `seconds` if the fault was not played
  std::set<std::string> broken_rules = {};  // invariants, and never_CASE
  std::string callers_saw = {};
  std::string advice = {};
  std::vector<second_stats> with_remedy = {};
  std::string scenario_text = {};
};

}  // namespace troupe::chaos
