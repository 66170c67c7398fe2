#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::wire {

/// What a request may have added to its results, in the order in which it is made.
enum class addition_kind : std::uint8_t { assessment, explanation, summary };

// These are in the order of the kinds.
inline constexpr std::array<std::string_view, 3> addition_members{"assessment", "explanation",
                                                                  "summary"};
inline constexpr std::array<std::string_view, 3> addition_parameters{"assess", "explain",
                                                                     "summary"};

/// One further member of a GroupResult.
struct addition {
  std::string json = {};  // an object
  std::string text = {};  // whole lines that follow the group's report; safe for a terminal
};

}  // namespace troupe::wire
