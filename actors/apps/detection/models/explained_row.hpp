#pragma once

#include <algorithm>

#include "actors/apps/detection/base/engine.hpp"

namespace troupe::detection {

/// `parts` has the contribution of each input, and then the expected output.
[[nodiscard]] inline model_explanation explained_row(std::string output,
                                                     std::span<const feature> inputs,
                                                     const feature_row& row,
                                                     std::span<const double> parts) {
  model_explanation out{
      .output = std::move(output), .expected = parts.back(), .value = parts.back()};
  for (std::size_t index = 0; index < inputs.size(); ++index) {
    if (parts[index] == 0) continue;
    out.features.push_back({std::string(name_of(inputs[index])), row[inputs[index]], parts[index]});
    out.value += parts[index];
  }
  std::ranges::stable_sort(out.features, {},
                           [](const auto& each) { return -std::abs(each.contribution); });
  return out;
}

}  // namespace troupe::detection
