#pragma once

#include <functional>
#include <span>
#include <string_view>

#include "chaos/engine/history/run_history.hpp"

namespace troupe::chaos {

/// A case that must occur in a run if the scenario says so. A test that never reaches its case
/// proves nothing.
struct sometimes_case {
  std::string_view name;
  std::string_view meaning;
  std::function<bool(const run_history&)> reached;
};

[[nodiscard]] std::span<const sometimes_case> sometimes_cases();
[[nodiscard]] const sometimes_case* find_sometimes(std::string_view name);

}  // namespace troupe::chaos
