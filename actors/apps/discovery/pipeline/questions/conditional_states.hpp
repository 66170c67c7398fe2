#pragma once

#include <vector>

#include "actors/apps/discovery/pipeline/questions/compare.hpp"

namespace troupe::questions {

/// Finds bytes that tell the states apart in only some messages of a type, such as a command among polls.
///
/// The size, or some bits of one of the first 16 bytes, divide the messages into classes. A byte among the
/// first 128 counts if it is steady within a class in each state, and has a value there that another state
/// never has. Of all divisions, the one that explains most bytes is taken.
[[nodiscard]] std::vector<state_difference> compare_classes(const joined_captures& captures,
                                                            const parsed_traffic& traffic,
                                                            const value_series& messages);

}  // namespace troupe::questions
