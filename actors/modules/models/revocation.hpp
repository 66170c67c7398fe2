#pragma once

#include <string_view>

namespace troupe::models {

/// How `trust::admit` ends its error for a revoked key. Rollouts get only the text of a rejection, since a further
/// member of `stored_version` would break the structured bindings of programs.
inline constexpr std::string_view revocation_ending = ", which is revoked";

[[nodiscard]] constexpr bool is_revocation(std::string_view rejection) noexcept {
  return rejection.ends_with(revocation_ending);
}

}  // namespace troupe::models
