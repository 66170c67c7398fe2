#pragma once

#include <troupe/discovery/findings.hpp>

#include "actors/apps/assessment/checks.hpp"

namespace troupe::assessment {

/// Says in one paragraph what was found, from templates. It has no payload, no address and no name of a file.
[[nodiscard]] std::string paragraph_of(const traffic_group& group, const findings& found,
                                       const group_assessment& report);

/// "1 flow", "2 flows".
[[nodiscard]] std::string quantity(std::uint64_t count, std::string_view noun);

}  // namespace troupe::assessment
