#pragma once

#include <optional>
#include <string_view>

namespace troupe::learning {

/// Returns the member of a plain finding that was probably meant, or `nullopt` if the name is that of a
/// member or far from all. Near are other cases and separators, a plural, two swapped letters, and from
/// five letters on one letter that is wrong, missing or added.
[[nodiscard]] std::optional<std::string_view> near_member_of(std::string_view name);

}  // namespace troupe::learning
