#pragma once

#include <troupe/discovery/additions.hpp>

#include <array>
#include <string_view>

namespace troupe::wire {

using troupe::addition_kind;

// These are in the order of the kinds.
inline constexpr std::array<std::string_view, 3> addition_members{"assessment", "explanation",
                                                                  "summary"};
inline constexpr std::array<std::string_view, 3> addition_parameters{"assess", "explain",
                                                                     "summary"};

/// One further member of a GroupResult.
using addition = result_addition;

}  // namespace troupe::wire
