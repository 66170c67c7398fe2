#pragma once

#include <set>
#include <string>
#include <vector>

#include "chaos/engine/verdict/verdict.hpp"

namespace troupe::chaos {

/// A line of chaos/known_failures.txt, which describes its format. The fields are the words after the first, in their
/// order, and are named after those of `simulate`.
struct known_failure {
  std::string scenario_name;
  std::string invariant;
  std::string text = {};                 // that its violations contain
  std::vector<std::string> faults = {};  // the names of those that cause it in a random scenario

  [[nodiscard]] bool matches(const violation& found) const {
    return found.invariant == invariant && found.text.find(text) != std::string::npos;
  }
};

using known_failure_list = std::vector<known_failure>;

/// Returns the lines whose first word is `suite`. Throws std::invalid_argument with the number of any wrong line.
[[nodiscard]] known_failure_list read_known_failures(std::string_view text,
                                                     std::string_view suite = "simulate");
/// Those of the file, which is compiled in.
[[nodiscard]] known_failure_list known_failures(std::string_view suite = "simulate");
/// The invariants that this shipped scenario is known to violate.
[[nodiscard]] std::set<std::string> known_failures_of(const std::string& scenario_name);

/// How the run of a shipped scenario differs from a pass with exactly its known failures. Empty if it does not.
[[nodiscard]] std::vector<std::string> surprises(const known_failure_list& known,
                                                 const std::string& scenario_name,
                                                 run_report report);
/// Takes the violations out of the report of a random scenario that look like a known failure. Returns the names of the
/// shipped scenarios that show these.
std::set<std::string> remove_known_failures(const known_failure_list& known, const scenario& drawn,
                                            run_report& report);

}  // namespace troupe::chaos
