#pragma once

#include "actors/modules/learning/insights.hpp"
#include "actors/modules/learning/patterns.hpp"

// Insights as text for a terminal or the weekly report.

namespace troupe::learning {

[[nodiscard]] std::string insights_text(const insights& figures);
[[nodiscard]] std::string precision_text(const knowledge& learned);
[[nodiscard]] std::string patterns_text(std::span<const pattern> patterns);

}  // namespace troupe::learning
