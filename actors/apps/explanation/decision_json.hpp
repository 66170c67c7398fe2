#pragma once

#include "actors/apps/explanation/decision.hpp"

namespace troupe::explanation {

/// These return one line of JSON; docs/guides/explanations.md describes its members.
[[nodiscard]] std::string to_json(const decision& explained);
[[nodiscard]] std::string to_json(const group_explanation& explained);

}  // namespace troupe::explanation
