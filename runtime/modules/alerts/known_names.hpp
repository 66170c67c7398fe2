#pragma once

#include <troupe/node.hpp>

#include <string>
#include <vector>

// Why the pattern of a rule seems to select nothing, ever. The text is empty if there is no such sign.

namespace troupe::alerts {

[[nodiscard]] std::string problem_of_event(const std::string& pattern);
[[nodiscard]] std::string problem_of_component(const std::string& pattern,
                                               const std::vector<component_health>& all);

}  // namespace troupe::alerts
