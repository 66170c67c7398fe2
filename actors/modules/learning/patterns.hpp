#pragma once

#include <span>

#include "actors/modules/learning/finding.hpp"

namespace troupe::learning {

inline constexpr std::size_t max_patterns = 50;

/// Something that accepted or rejected findings have in common. It is an offer, which nothing
/// applies by itself. `conditions` and `offer` may contain addresses.
struct pattern {
  bool is_accepted = false;
  std::string origin = {};
  std::string conditions = {};  // "kind=scan source=10.0.0.1"
  std::string offer = {};       // a silence or a rule; empty if the tool's syntax is not known
  std::string advice = {};      // where to put it, or what else to do
  // What it covers among the stored findings. For a silence, this is what it would have hidden.
  std::int64_t findings = 0;
  std::int64_t occurrences = 0;  // with repeats
  std::int64_t accepted = 0;
  std::int64_t rejected = 0;
  std::vector<std::string> examples = {};  // up to 5 ids: accepted ones, then those not judged
};

/// Takes all findings of a project, judged or not, in any order. The largest pattern comes first.
[[nodiscard]] std::vector<pattern> find_patterns(std::span<const judged_finding> records,
                                                 unix_seconds now);

}  // namespace troupe::learning
