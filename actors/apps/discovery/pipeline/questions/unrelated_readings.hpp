#pragma once

#include <optional>
#include <random>
#include <vector>

#include "actors/apps/discovery/pipeline/questions/readings.hpp"

namespace troupe::questions {

/// Returns how often the readings jump if they mostly rest in between, and `nullopt` if they keep moving.
[[nodiscard]] std::optional<std::size_t> step_count(const readings& measured);

/// Makes up readings at the same times that look like these, but have nothing to do with any message (surrogate data;
/// J. Theiler et al., "Testing for nonlinearity in time series", 1992). Steps come at other times, and a curve keeps
/// its trend and its smoothness. Their level and range are other numbers of as many digits, so 0 and 1 stay, but
/// 15.4 does not. It takes at least three readings.
[[nodiscard]] std::vector<readings> unrelated_readings(const readings& measured, std::size_t count,
                                                       std::mt19937_64& random);

}  // namespace troupe::questions
