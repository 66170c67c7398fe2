#pragma once

#include <set>

#include "chaos/engine/verdict/verdict.hpp"

namespace troupe::chaos {

/// Why an advisory fault that has not passed does not count for the verdict of the check.
enum class fault_waiver : std::uint8_t { none, warning, skipped };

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
  fault_waiver waiver = fault_waiver::none;
};

}  // namespace troupe::chaos
